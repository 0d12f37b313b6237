// @tags linux
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { checkConditions, type ConditionResult } from '../../../../src/operations/verify/conditions.ts';
import { RegentError } from '../../../../src/domain/errors.ts';
import type { ExecResult } from '../../../../src/ports/container-engine.ts';
import { FakeCluster } from './fake-world.ts';

async function condition(cluster: FakeCluster, id: string): Promise<ConditionResult> {
  const [result = assert.fail(`no condition ${id}`)] = await checkConditions(cluster.world, [id]);
  return result;
}

/** Runs a probe's real script in a local shell. */
function shell(script: string): Promise<ExecResult> {
  return new Promise((resolve) => {
    execFile('sh', ['-c', script], (error, stdout, stderr) =>
      resolve({ exitCode: error === null ? 0 : Number(error.code), stdout, stderr }),
    );
  });
}

test("an unreachable service is reported once, with its adapter's message and without the cause", async () => {
  const { world } = new FakeCluster();
  const why = new RegentError('REGENT_ETCD_UNREACHABLE', 'etcd does not answer: timed out', {
    cause: new Error('4 DEADLINE_EXCEEDED: Deadline exceeded after 0.703s'),
  });
  const [result] = await checkConditions({ ...world, etcd: { ...world.etcd, members: () => Promise.reject(why) } }, ['C3']);
  assert.deepEqual(result?.failed, ['etcd does not answer: timed out']);
});

describe('C2', () => {
  const leakFailures = async (cluster: FakeCluster): Promise<readonly string[]> =>
    (await condition(cluster, 'C2')).failed.filter((message) => message.startsWith('leaked in'));
  const leaked = { address: '10.9.0.9', containerId: 'gone' };

  test('reports no leak if every address and endpoint in Calico belongs to a container', async () => {
    assert.deepEqual(await leakFailures(new FakeCluster()), []);
  });

  test('accepts a second allocation of a running container, which Calico releases together with the first', async () => {
    const cluster = new FakeCluster();
    const { allocations, endpoints } = cluster;
    cluster.allocations = () => [...allocations(), { ...leaked, containerId: endpoints()[0]?.containerId ?? '' }];
    assert.deepEqual(await leakFailures(cluster), []);
  });

  test('waits for Calico to release the address of a container that has just exited', async () => {
    const cluster = new FakeCluster();
    const { allocations } = cluster;
    let polls = 0;
    cluster.allocations = () => [...allocations(), ...((polls += 1) < 3 ? [leaked] : [])];
    assert.deepEqual(await leakFailures(cluster), []);
    assert.equal(polls, 3);
  });

  test('reports addresses and endpoints that remain without a container', async (context) => {
    context.mock.timers.enable({ apis: ['setTimeout'] });
    const cluster = new FakeCluster();
    const { allocations, endpoints } = cluster;
    cluster.allocations = () => [...allocations(), leaked];
    cluster.endpoints = () => [...endpoints(), { node: 'a', containerId: 'gone', addresses: ['10.9.0.8'] }];
    let isDone = false;
    const failures = leakFailures(cluster).finally(() => (isDone = true));
    while (!isDone) {
      await new Promise(setImmediate);
      context.mock.timers.tick(500);
    }
    assert.deepEqual(await failures, ["leaked in Calico's datastore: 10.9.0.9 of gone, the endpoint gone with 10.9.0.8"]);
  });
});

describe('C3', () => {
  test('holds if a write through each member is read back from every member', async () => {
    assert.deepEqual((await condition(new FakeCluster(), 'C3')).failed, []);
  });

  for (const taskId of ['t1', 't2', 't3']) {
    test(`fails if a write through ${taskId} is lost, and names that member`, async () => {
      const cluster = new FakeCluster();
      cluster.takesWrites = (writer) => writer !== taskId;
      assert.deepEqual((await condition(cluster, 'C3')).failed, [
        `a write through ${taskId} is not read back from every member: the write was lost`,
      ]);
    });
  }

  test('fails if a member belongs to another cluster', async () => {
    const cluster = new FakeCluster();
    cluster.clusterIds = { t3: '78' };
    assert.deepEqual((await condition(cluster, 'C3')).failed, ['the members belong to different clusters: 77, 78']);
  });
});

describe('C5', () => {
  /** Runs the probes with a stub `ssh`. A login as root runs `toRegent` for the user `regent`, and `toRoot` for root. */
  const withSsh = async (toRegent: string, toRoot: string): Promise<readonly string[]> => {
    const cluster = new FakeCluster();
    const ssh = `ssh() { case "$*" in *root@*) ${toRegent};; *'id -un'*) ${toRoot};; *-G*) echo 'stricthostkeychecking true';; esac; }`;
    cluster.answer = (_, script) => shell(`${ssh}\n${script}`);
    return [...(await condition(cluster, 'C5')).failed].sort();
  };
  const refuse = "echo 'regent@10.9.0.1: Permission denied (publickey).' >&2; return 255";

  test('holds if root can log in as root and the notebook user cannot', async () => {
    assert.deepEqual(await withSsh(refuse, 'echo root'), []);
  });

  test('fails if the notebook user can log in as root, and names the containers', async () => {
    assert.deepEqual(await withSsh('true', 'echo root'), [
      'the user regent of id1 logs in as root at 10.9.0.2',
      'the user regent of id2 logs in as root at 10.9.0.3',
      'the user regent of id3 logs in as root at 10.9.0.1',
    ]);
  });

  test('does not count a connection timeout as a refused login', async () => {
    const [message = ''] = await withSsh("echo 'Connection timed out' >&2; return 255", 'echo root');
    assert.match(message, /does not refuse .*Connection timed out/);
  });

  test('fails if root cannot log in, or gets another account', async () => {
    assert.match((await withSsh(refuse, 'echo regent'))[0] ?? '', /root of id1 cannot log in to 10\.9\.0\.2 as root: regent/);
    assert.match((await withSsh(refuse, refuse))[0] ?? '', /Permission denied/);
  });
});

describe('C6', () => {
  /** Simulates containers on one agent. They share a directory, so they see each other's writes even if nothing is mounted. */
  async function onOneAgent(target: string, breakIt?: (cluster: FakeCluster) => unknown): Promise<ConditionResult> {
    const folder = mkdtempSync(join(tmpdir(), 'regent-c6-'));
    try {
      mkdirSync(join(folder, 'beneath'));
      symlinkSync(target === '' ? join(folder, 'beneath') : target, join(folder, 'shared'));
      mkdirSync(join(folder, 'shared/notebooks'), { recursive: true });
      const cluster = new FakeCluster();
      cluster.answer = (_, script) => shell(script.replaceAll('/shared', join(folder, 'shared')));
      await breakIt?.(cluster);
      return await condition(cluster, 'C6');
    } finally {
      // The mount outlives the test. rmdir leaves the directory alone if another process has files in it.
      if (target !== '') await shell(`rmdir ${join(target, 'notebooks')} 2>/dev/null`);
      rmSync(folder, { recursive: true });
    }
  }

  test('holds if /shared is mounted', async () => {
    assert.deepEqual((await onOneAgent('/dev/shm')).failed, []);
  });

  test('holds if the share is a subfolder of its mount', async () => {
    const { failed } = await onOneAgent('', (cluster) => cluster.answer('id1', 'mkdir /shared/.regent'));
    assert.deepEqual(failed, []);
  });

  test('fails if a container reads cached content after an overwrite', async () => {
    const { failed } = await onOneAgent('/dev/shm', (cluster) => {
      const { answer } = cluster;
      let cached: ReturnType<typeof answer> | undefined;
      cluster.answer = (id, script) => (id === 'id3' && script.startsWith('echo') ? (cached ??= answer(id, script)) : answer(id, script));
    });
    assert.deepEqual(
      failed,
      ['id1', 'id2'].map((id) => `id3 does not read what ${id} overwrote: the content differs`),
    );
  });

  test('fails if the share is unmounted, even though all containers see the same underlying directory', async () => {
    const { failed } = await onOneAgent('');
    assert.deepEqual(
      failed.toSorted(),
      ['id1', 'id2', 'id3'].map((id) => `/shared is not a mount point in ${id}`),
    );
  });
});

describe('C9', () => {
  test('reports the outside listeners that a container reaches, but not closed ports or its own agent', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    try {
      await new Promise((resolve) => server.once('listening', resolve));
      const { port } = server.address() as { port: number };
      await using client = connect(port, '127.0.0.1');
      await new Promise((resolve) => client.once('connect', resolve));
      const cluster = new FakeCluster();
      cluster.answer = (id, script) => (id === 'id2' ? shell(script) : Promise.resolve({ exitCode: 0, stdout: '', stderr: '' }));
      cluster.listeners = () => [
        { address: '127.0.0.1', port, of: 'agent1', openTo: 'another' },
        // The test's own client holds this port without listening.
        { address: '127.0.0.1', port: Number(client.localPort), of: 'agent2' },
        { address: '127.0.0.1', port, of: 'its own agent', openTo: 'h' },
      ];
      assert.deepEqual((await condition(cluster, 'C9')).failed, [`id2 reaches 127.0.0.1:${port} of agent1`]);
    } finally {
      server.close();
    }
  });

  test('fails if the probe cannot run or no listeners are known', async () => {
    const cluster = new FakeCluster();
    cluster.answer = (id) => Promise.resolve({ exitCode: id === 'id3' ? 126 : 0, stdout: '', stderr: id === 'id3' ? 'no python3' : '' });
    assert.deepEqual((await condition(cluster, 'C9')).failed, ['cannot probe the network from id3: no python3']);
    cluster.listeners = () => [];
    assert.match((await condition(cluster, 'C9')).failed[0] ?? '', /cannot list/);
  });
});

describe('C7', () => {
  const portFailures = async (cluster: FakeCluster): Promise<readonly string[]> =>
    (await condition(cluster, 'C7')).failed.filter((message) => /Jupyter/.test(message) && /^(id|cannot check)/.test(message));

  test('fails if the probe cannot run in a container', async () => {
    const cluster = new FakeCluster();
    cluster.answer = (id) =>
      id === 'id3'
        ? Promise.resolve({ exitCode: 126, stdout: '', stderr: 'no shell' })
        : Promise.resolve({ exitCode: 0, stdout: id === 'id1' ? 'LISTEN' : '', stderr: '' });
    assert.deepEqual(await portFailures(cluster), ['cannot check whether id3 serves Jupyter: no shell']);
  });

  test('detects whether Jupyter listens, with and without ss', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    try {
      await new Promise((resolve) => server.once('listening', resolve));
      const { port } = server.address() as { port: number };
      const hex = port.toString(16).toUpperCase().padStart(4, '0');
      for (const ss of ['ss', 'no-such-program']) {
        const asked = async (listening: boolean): Promise<readonly string[]> => {
          const cluster = new FakeCluster();
          // Nothing listens on port 1.
          cluster.answer = (id, script) =>
            shell(
              script
                .replace('ss -H', `${ss} -H`)
                .replace(':8888', listening === (id === 'id1') ? `:${port}` : ':1')
                .replace(':22B8', listening === (id === 'id1') ? `:${hex}` : ':0001'),
            );
          return portFailures(cluster);
        };
        assert.deepEqual(await asked(true), [], ss);
        assert.deepEqual(
          (await asked(false)).toSorted(),
          ['id1 leads, but serves no Jupyter', 'id2 serves Jupyter, but does not lead', 'id3 serves Jupyter, but does not lead'],
          ss,
        );
      }
    } finally {
      server.close();
    }
  });
});
