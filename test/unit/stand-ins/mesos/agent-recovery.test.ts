/** Recovery of an agent that is killed during a launch and restarted with the same work directory. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { Cni } from '../../../../src/stand-ins/mesos/agent/cni.ts';
import type { Docker } from '../../../../src/stand-ins/mesos/agent/docker.ts';
import { Tasks } from '../../../../src/stand-ins/mesos/agent/tasks.ts';
import type { Message } from '../../../../src/protocols/mesos/codec.ts';

const framework: Message = { id: { value: 'F-1' } };
const info: Message = {
  name: 't',
  task_id: { value: 't' },
  agent_id: { value: 'A' },
  resources: [],
  container: { type: 'DOCKER', docker: { image: 'node:1', network: 'USER' }, network_infos: [{ name: 'net' }] },
};
const forever = (): Promise<never> => new Promise(() => undefined);

/** Creates `Tasks` with fake Docker and CNI, in which the `hanging` step never completes. Records status updates and removals. */
function agentOf(
  workDir: string,
  hanging: 'start' | 'add' | 'nothing',
  { refusals = [], engine = new Map(), fails }: { refusals?: string[]; engine?: Map<string, object>; fails?: 'start' } = {},
) {
  const told: string[] = [];
  const removed: string[] = [];
  const steps: string[] = [];
  const deleted: string[] = [];
  const added: string[] = [];
  const step = <T>(name: 'start' | 'add', value: T): Promise<T> => {
    steps.push(name);
    if (name === fails) return Promise.reject(new Error('the engine does not start it'));
    return name === hanging ? forever() : Promise.resolve(value);
  };
  const docker: Docker = {
    create: (_, config) => Promise.resolve('d1').then((id) => (engine.set(id, config), id)),
    start: () => step('start', undefined),
    inspect: (id) => Promise.resolve({ Id: id, State: { Running: true, Pid: 1, ExitCode: 0 }, Config: engine.get(id) }),
    wait: forever,
    stop: () => Promise.resolve(),
    kill: () => Promise.resolve(),
    remove: (id) => {
      removed.push(id);
      engine.delete(id);
      return Promise.resolve();
    },
    withLabel: () => Promise.resolve([...engine.keys()]),
  };
  const cni: Cni = {
    add: (_, id) => step('add', '10.0.0.1').finally(() => added.push(id)),
    del: ({ name }, id) => {
      const refusal = refusals.pop();
      if (refusal !== undefined) return Promise.reject(new Error(refusal));
      deleted.push(`${name ?? ''} ${id}`);
      return Promise.resolve(void removed.push('the network'));
    },
  };
  const tasks = new Tasks({
    workDir,
    ip: '10.0.0.2',
    docker,
    cni,
    endpointStatusDir: null,
    agentId: () => 'A',
    report: (_, status) => told.push(String(status['state'])),
  });
  return { tasks, told, removed, steps, deleted, added };
}

async function until(holds: () => boolean): Promise<void> {
  for (let turns = 0; !holds(); turns += 1) {
    assert.ok(turns < 10_000, 'it does not come to that');
    await turn();
  }
}

describe('an agent restarted after it was killed during a launch', () => {
  let workDir = '';
  beforeEach(() => {
    workDir = mkdtempSync(join(tmpdir(), 'regent-agent-'));
  });
  afterEach(() => rmSync(workDir, { recursive: true }));

  for (const hanging of ['start', 'add'] as const) {
    test(`fails a task whose network setup may be incomplete and removes its container (${hanging})`, async () => {
      const engine = new Map<string, object>();
      const killed = agentOf(workDir, hanging, { engine });
      killed.tasks.launch(framework, info);
      await until(() => killed.steps.includes(hanging));
      const again = agentOf(workDir, 'nothing', { engine });
      await again.tasks.recover();
      await until(() => again.removed.length === 2);
      assert.deepEqual(again.removed, ['the network', 'd1']);
      // The task is still listed because its status updates are unacknowledged.
      assert.deepEqual(
        again.tasks.running.map(({ state }) => state),
        ['TASK_FAILED'],
      );
    });
  }

  test('recovers a running task', async () => {
    const killed = agentOf(workDir, 'nothing');
    killed.tasks.launch(framework, info);
    await until(() => killed.tasks.running[0]?.state === 'TASK_RUNNING');
    const again = agentOf(workDir, 'nothing');
    await again.tasks.recover();
    assert.deepEqual([again.removed, again.tasks.running.map(({ state }) => state)], [[], ['TASK_RUNNING']]);
  });

  test('removes containers and releases their networks even if its work directory was lost', async () => {
    const engine = new Map<string, object>();
    const killed = agentOf(workDir, 'nothing', { engine });
    killed.tasks.launch(framework, info);
    await until(() => killed.tasks.running[0]?.state === 'TASK_RUNNING');
    rmSync(workDir, { recursive: true });
    const again = agentOf(workDir, 'nothing', { engine });
    await again.tasks.recover();
    await until(() => again.removed.length === 2);
    assert.deepEqual([again.removed, again.deleted], [['the network', 'd1'], [`net ${killed.added[0] ?? ''}`]]);
    assert.deepEqual(readdirSync(join(workDir, 'removals')), []);
  });
});

describe('a failed network release (CNI DEL)', () => {
  let workDir = '';
  beforeEach(() => {
    workDir = mkdtempSync(join(tmpdir(), 'regent-agent-'));
  });
  afterEach(() => rmSync(workDir, { recursive: true }));

  const endOf = async (agent: ReturnType<typeof agentOf>): Promise<void> => {
    agent.tasks.launch(framework, info);
    await until(() => agent.tasks.running[0]?.state === 'TASK_FAILED');
    // Acknowledge every status update, so that only the pending removal remains.
    for (;;) {
      const [task] = agent.tasks.running;
      if (task === undefined) return;
      agent.tasks.acknowledge('F-1', 't', String(task.statuses.at(-1)?.['uuid']));
    }
  };

  test('is retried until it succeeds and does not delay the removal of the container', async (context) => {
    context.mock.timers.enable({ apis: ['setTimeout'] });
    const agent = agentOf(workDir, 'nothing', { refusals: ['etcd does not answer', 'etcd does not answer'], fails: 'start' });
    await endOf(agent);
    assert.deepEqual([agent.removed, agent.deleted], [['d1'], []]);
    context.mock.timers.tick(500);
    await turn();
    assert.deepEqual(agent.deleted, []);
    context.mock.timers.tick(1_000);
    await until(() => agent.deleted.length === 1);
    await until(() => readdirSync(join(workDir, 'removals')).length === 0);
  });

  test('is retried after an agent restart', async (context) => {
    context.mock.timers.enable({ apis: ['setTimeout'] });
    const killed = agentOf(workDir, 'nothing', { refusals: ['etcd does not answer'], fails: 'start' });
    await endOf(killed);
    assert.equal(readdirSync(join(workDir, 'removals')).length, 1);
    const again = agentOf(workDir, 'nothing');
    await again.tasks.recover();
    await until(() => again.deleted.length === 1);
    await until(() => readdirSync(join(workDir, 'removals')).length === 0);
  });
});
