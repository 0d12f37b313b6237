/** The subscription to Mesos, its agents and their offers. */
import { containerizerFix } from '../mesos/missing-containerizer.ts';
import { defineEvent, defineFailure, task } from './define.ts';

const agent = { agent: 'string' } as const;

export const mesosEvents = {
  'mesos.subscribed': defineEvent('info', { frameworkId: 'string' }, (f) => `subscribed to Mesos as ${f.frameworkId}`),
  'mesos.disconnected': defineFailure('warning', 'the Mesos master is unreachable, so launches are on hold'),
  'mesos.refused': defineFailure('error', 'Mesos refuses this daemon, so launches are on hold'),
  'mesos.superseded': defineFailure('error', 'another scheduler took over the framework, exiting'),
  'mesos.framework_removed': defineFailure('error', 'Mesos removed the framework and its tasks, registering a new one'),
  'mesos.teardown_failed': defineFailure('warning', 'cannot tear down the framework, retrying'),
  'mesos.teardown_abandoned': defineEvent('error', {}, () => 'the framework teardown timed out, exiting'),
  'mesos.orphan_killed': defineEvent('info', task, (f) => `killing the orphaned task ${f.taskId}`),
  'mesos.resources_insufficient': defineFailure('error', 'insufficient resources'),
  'mesos.agents_unsafe': defineFailure('error', 'no offered agent is safe for a container'),
  'agent.lost': defineEvent(
    'warning',
    { ...agent, taskIds: 'strings' },
    (f) => `Mesos lost the agent ${f.agent}, reconciling ${f.taskIds.join(', ')}`,
  ),
  'agent.avoided': defineEvent(
    'warning',
    { ...agent, failures: 'number', reason: 'string' },
    (f) =>
      `avoiding ${f.agent} after ${f.failures} failed ${f.failures === 1 ? 'launch' : 'launches'}${f.reason === '' ? '' : `: ${f.reason}`}`,
  ),
  'agent.containerizer_missing': defineEvent(
    'error',
    { ...agent, containerizer: ['docker', 'mesos'] },
    (f) => `${f.agent} lacks the ${f.containerizer} containerizer, so no container starts there. ${containerizerFix(f.containerizer)}`,
  ),
  'agent.readmitted': defineEvent('info', { agents: 'strings' }, (f) => `no longer avoiding ${f.agents.join(', ')}`),
  'agent.draining': defineEvent('info', agent, (f) => `draining ${f.agent}, one container at a time`),
  'agent.undrained': defineEvent('info', agent, (f) => `${f.agent} is schedulable again`),
  'agent.maintenance': defineEvent('info', agent, (f) => `draining ${f.agent} for Mesos maintenance`),
  'agent.maintenance_blocked': defineEvent(
    'error',
    {},
    () => 'all agents in use are due for maintenance, so containers cannot move. Schedule one machine at a time',
  ),
};
