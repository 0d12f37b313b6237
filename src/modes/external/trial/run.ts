/** Runs the trial statechart against the site's Mesos and Calico, under a framework of its own. */
import { randomBytes } from 'node:crypto';
import { createActor, fromCallback, fromPromise, toPromise, type Actor, type AnyEventObject, type SnapshotFrom } from 'xstate';
import { readEndpoints } from '../../../adapters/calico/inventory.ts';
import { createEtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { readMesosAccess } from '../../../adapters/mesos/access.ts';
import { registeredAgents } from '../../../adapters/mesos/operator.ts';
import { createMesosScheduler } from '../../../adapters/mesos/scheduler.ts';
import { makeKeyPair } from '../../../adapters/ssh/key-ring.ts';
import { infraEtcdFrom } from '../../../adapters/store/infra-etcd.ts';
import { frameworkOf, taskTemplateOf } from '../../../daemon/framework.ts';
import type { DaemonSettings } from '../../../daemon/settings.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import { isFrameworkGone, type SubscriptionCommand } from '../../../domain/mesos/observations.ts';
import { nodeTaskInfo, storagePathOf } from '../../../domain/mesos/task-info.ts';
import { trialPrefix, type TrialAgent, type TrialLaunch } from '../../../domain/mesos/trial.ts';
import { trialMachine } from '../../../machines/mesos/trial.machine.ts';
import type { MesosScheduler } from '../../../ports/mesos.ts';
import type { Finding } from '../../../host/checks/result.ts';
import { Progress, type Output } from '../../../util/output.ts';
import { poll, retry } from '../../../util/wait.ts';
import { TrialContainers } from './containers.ts';
import { trialFindings } from './findings.ts';
import { trialPolicies } from './policies.ts';
import { readStderr } from './sandbox.ts';

/** Mesos removes the framework this long after the command is killed. The containers use the time to remove their files from the share. */
const failoverTimeoutSeconds = 10;
const removalMs = 30_000;
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** The first signal takes effect once the trial is removed, and a second one at once. */
export async function runTrial(settings: DaemonSettings, output: Output): Promise<readonly Finding[]> {
  const prefix = trialPrefix(settings.name, randomBytes(4).toString('hex'));
  const access = readMesosAccess(settings);
  const { publicKey, privateKey } = makeKeyPair('regent-trial');
  const template = taskTemplateOf(settings, () => publicKey);
  const framework = { ...frameworkOf(settings), name: prefix.slice(0, -1), failover_timeout: failoverTimeoutSeconds };
  const scheduler = createMesosScheduler({ ...access, framework });
  const etcd = infraEtcdFrom(settings.infraEtcd, settings);
  const policies = settings.networkPolicy === 'write' ? trialPolicies(createEtcdJsonClient(etcd), settings, prefix) : null;
  const containers = new TrialContainers(settings.name, privateKey);
  let registered: Awaited<ReturnType<typeof registeredAgents>> = [];

  const launch = async ({ taskId, offer }: TrialLaunch): Promise<void> =>
    scheduler.launch(
      offer.offerId,
      nodeTaskInfo({ ...template, taskId, agentId: offer.agentId, storagePath: storagePathOf(offer, template) }),
    );
  const isRunning = (taskId: string): boolean => runningOf(actor.getSnapshot().context.agents).some((each) => each.taskId === taskId);
  const awaitEndpoints = async (): Promise<void> => {
    const read = async () => (await readEndpoints(etcd)).filter(({ taskId }) => taskId?.startsWith(prefix) === true);
    const left = await poll(read, ({ length }) => length === 0, removalMs, 250);
    if (left.length > 0)
      throw new RegentError('REGENT_TIMEOUT', `Calico still has endpoints on ${left.map(({ node }) => node).join(', ')}`);
  };

  const logic = trialMachine.provide({
    actors: {
      prepareTrial: fromPromise(async (): Promise<readonly TrialAgent[]> => {
        registered = await registeredAgents(access);
        await policies?.isolate();
        return registered.map(({ agentId, hostname, isActive }) => {
          return { agentId, hostname, state: 'unoffered', why: isActive ? 'it made no offer' : 'it is not active' };
        });
      }),
      subscription: fromCallback<AnyEventObject, undefined, AnyEventObject>(({ sendBack, receive }) => {
        const subscription = scheduler.subscribe({ frameworkId: null }, (event) =>
          sendBack(
            event.type === 'mesos.error' ? { type: 'mesos.disconnected', why: `Mesos refused the framework: ${event.message}` } : event,
          ),
        );
        receive((event) => {
          const command = event as SubscriptionCommand | (TrialLaunch & { type: 'task.launch' });
          if (command.type !== 'task.launch') return subscription.send(command);
          launch(command).catch((cause: unknown) =>
            sendBack({ type: 'launch.failed', taskId: command.taskId, why: errorMessageOf(cause) }),
          );
        });
        return () => subscription.close();
      }),
      probeContainers: fromPromise(async ({ input, signal }) => {
        const nodes = runningOf(input.agents);
        await policies?.admitThisHost(nodes);
        return containers.probe(nodes, isRunning, signal);
      }),
      readSandboxes: fromPromise(async ({ input: { agents, probes, frameworkId } }) => {
        const read = async (agent: TrialAgent): Promise<readonly (readonly [string, string])[]> => {
          const host = registered.find(({ agentId }) => agentId === agent.agentId);
          if (agent.state === 'unoffered' || host === undefined) return [];
          if (agent.state === 'running' && probes[agent.taskId]?.kind !== 'noLogin') return [];
          // A task that failed early has no sandbox, and the agent's port may be closed to this host.
          return [
            [agent.taskId, await readStderr(`${host.address}:${host.port}`, access, frameworkId ?? '', agent.taskId).catch(() => '')],
          ];
        };
        return Object.fromEntries((await Promise.all(agents.map(read))).flat());
      }),
      removeTrial: fromPromise(async ({ input: { frameworkId, launches } }) => {
        const problems: string[] = [];
        const note = (cause: unknown): void => void problems.push(errorMessageOf(cause));
        await containers.close().catch(note);
        if (frameworkId !== null) await retry(() => tearDown(scheduler, frameworkId), removalMs, 500).catch(note);
        if (launches > 0 && settings.networkPolicy !== 'off') await awaitEndpoints().catch(note);
        await policies?.remove().catch(note);
        if (problems.length > 0) throw new RegentError('REGENT_TIMEOUT', problems.join('; '));
      }),
    },
  });
  const actor: Actor<typeof trialMachine> = createActor(logic, { input: { need: template, prefix } });

  let received: NodeJS.Signals | undefined;
  const restoreSignals = (): void => signals.forEach((signal) => process.off(signal, interrupt));
  const interrupt = (signal: NodeJS.Signals): void => {
    received = signal;
    restoreSignals();
    actor.send({ type: 'trial.interrupted' });
  };
  for (const signal of signals) process.on(signal, interrupt);
  const progress = new Progress(output);
  const startedMs = performance.now();
  const timer = setInterval(
    () => progress.detail(`${Math.round((performance.now() - startedMs) / 1000)} s; ${describe(actor.getSnapshot())}`),
    1_000,
  );
  try {
    await progress.phase('trial on the agents', () => toPromise(actor.start()));
    return trialFindings(actor.getSnapshot().context, settings);
  } finally {
    clearInterval(timer);
    await scheduler.close();
    restoreSignals();
    if (received !== undefined) process.kill(process.pid, received);
  }
}

function runningOf(agents: readonly TrialAgent[]): readonly { taskId: string; address: string; containerId: string | null }[] {
  return agents.flatMap((agent) => (agent.state === 'running' && agent.address !== null ? { ...agent, address: agent.address } : []));
}

function describe(snapshot: SnapshotFrom<typeof trialMachine>): string {
  const starting = snapshot.context.agents.flatMap(({ state, hostname }) => (state === 'starting' ? hostname : []));
  const waitsFor = Object.values(snapshot.getMeta()).at(-1)?.waitsFor ?? 'the trial to end';
  if (starting.length === 0 || !snapshot.hasTag('launching')) return `waiting for ${waitsFor}`;
  return `starting on ${starting.toSorted().join(', ')}; the first unpacking of the image can take minutes`;
}

/** Subscribes again, so that the framework is also removed after a change of the leading master, which forgets its failover timeout. */
function tearDown(scheduler: MesosScheduler, frameworkId: string): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const fail = (why: string): void => reject(new RegentError('REGENT_MESOS_UNREACHABLE', `the framework ${frameworkId} remains: ${why}`));
  let isRequested = false;
  const subscription = scheduler.subscribe({ frameworkId }, (event) => {
    // A teardown closes the stream, so from then on only the call's answer counts.
    if (isRequested) return;
    isRequested = event.type === 'mesos.subscribed';
    if (isRequested) scheduler.teardown().then(resolve, reject);
    else if (event.type === 'mesos.disconnected') fail(event.why);
    else if (event.type === 'mesos.error' && isFrameworkGone(event.message)) resolve();
    else if (event.type === 'mesos.error') fail(event.message);
  });
  return promise.finally(() => subscription.close());
}
