import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { checkConditions, type ConditionResult } from '../../../src/verify/conditions.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import type { ExecResult } from '../../../src/ports/container-engine.ts';
import { FakeCluster } from './fake-world.ts';

async function condition(cluster: FakeCluster, id: string): Promise<ConditionResult> {
  const [result = assert.fail(`no condition ${id}`)] = await checkConditions(cluster.world, [id]);
  return result;
}

/** The probes' own scripts, run on this machine. */
function shell(script: string): Promise<ExecResult> {
  return new Promise((resolve) => {
    execFile('sh', ['-c', script], (error, stdout, stderr) =>
      resolve({ exitCode: error === null ? 0 : Number(error.code), stdout, stderr }),
    );
  });
}

test('a system that cannot be asked is told in the words of its adapter, once', async () => {
  const { world } = new FakeCluster();
  const why = new RegentError('REGENT_ETCD_UNREACHABLE', 'etcd does not answer: timed out', {
    cause: new Error('4 DEADLINE_EXCEEDED: Deadline exceeded after 0.703s'),
  });
  const [result] = await checkConditions({ ...world, etcd: { ...world.etcd, members: () => Promise.reject(why) } }, ['C3']);
  assert.deepEqual(result?.failed, ['etcd does not answer: timed out']);
});

describe('C2', () => {
  const leakSentences = async (cluster: FakeCluster): Promise<readonly string[]> =>
    (await condition(cluster, 'C2')).failed.filter((sentence) => sentence.startsWith('leaked in'));
  const left = { address: '10.9.0.9', containerId: 'gone' };

  test('is satisfied where what Calico keeps is had by containers, strays included', async () => {
    assert.deepEqual(await leakSentences(new FakeCluster()), []);
  });

  test('accepts a second allocation of a running container, which Calico releases together with the first', async () => {
    const cluster = new FakeCluster();
    const { allocations, endpoints } = cluster;
    cluster.allocations = () => [...allocations(), { ...left, containerId: endpoints()[0]?.containerId ?? '' }];
    assert.deepEqual(await leakSentences(cluster), []);
  });

  test('waits for what a container left that ended just now', async () => {
    const cluster = new FakeCluster();
    const { allocations } = cluster;
    let looks = 0;
    cluster.allocations = () => [...allocations(), ...((looks += 1) < 3 ? [left] : [])];
    assert.deepEqual(await leakSentences(cluster), []);
    assert.equal(looks, 3);
  });

  test('names addresses and endpoints that stay without a container', async (context) => {
    context.mock.timers.enable({ apis: ['setTimeout'] });
    const cluster = new FakeCluster();
    const { allocations, endpoints } = cluster;
    cluster.allocations = () => [...allocations(), left];
    cluster.endpoints = () => [...endpoints(), { node: 'a', containerId: 'gone', addresses: ['10.9.0.8'] }];
    let isDone = false;
    const told = leakSentences(cluster).finally(() => (isDone = true));
    while (!isDone) {
      await new Promise(setImmediate);
      context.mock.timers.tick(500);
    }
    assert.deepEqual(await told, ["leaked in Calico's datastore: 10.9.0.9 of gone, the endpoint gone with 10.9.0.8"]);
  });
});

describe('C3', () => {
  test('holds where a write through each member is read back from every one', async () => {
    assert.deepEqual((await condition(new FakeCluster(), 'C3')).failed, []);
  });

  for (const taskId of ['t1', 't2', 't3']) {
    test(`fails where a write through ${taskId} is lost, and names it`, async () => {
      const cluster = new FakeCluster();
      cluster.takesWrites = (writer) => writer !== taskId;
      assert.deepEqual((await condition(cluster, 'C3')).failed, [
        `a write through ${taskId} is not read back from every member: the write was lost`,
      ]);
    });
  }

  test('fails where a member is of another cluster', async () => {
    const cluster = new FakeCluster();
    cluster.clusterIds = { t3: '78' };
    assert.deepEqual((await condition(cluster, 'C3')).failed, ['the members belong to different clusters: 77, 78']);
  });
});

describe('C5', () => {
  /** The probes' scripts with an `ssh` that answers so where `regent` asks to be root, and where root does. */
  const withSsh = async (toRegent: string, toRoot: string): Promise<readonly string[]> => {
    const cluster = new FakeCluster();
    const ssh = `ssh() { case "$*" in *root@*) ${toRegent};; *'id -un'*) ${toRoot};; *-G*) echo 'stricthostkeychecking true';; esac; }`;
    cluster.answer = (_, script) => shell(`${ssh}\n${script}`);
    return [...(await condition(cluster, 'C5')).failed].sort();
  };
  const refuse = "echo 'regent@10.9.0.1: Permission denied (publickey).' >&2; return 255";

  test('holds where root logs in as root, and the user of notebooks is refused as root', async () => {
    assert.deepEqual(await withSsh(refuse, 'echo root'), []);
  });

  test('fails where the user of notebooks becomes root, and says where', async () => {
    assert.deepEqual(await withSsh('true', 'echo root'), [
      'the user regent of id1 logs in as root at 10.9.0.2',
      'the user regent of id2 logs in as root at 10.9.0.3',
      'the user regent of id3 logs in as root at 10.9.0.1',
    ]);
  });

  test('takes a host that does not answer for no refusal', async () => {
    const [sentence = ''] = await withSsh("echo 'Connection timed out' >&2; return 255", 'echo root');
    assert.match(sentence, /does not refuse .*Connection timed out/);
  });

  test('fails where root does not log in, or as another account', async () => {
    assert.match((await withSsh(refuse, 'echo regent'))[0] ?? '', /root of id1 cannot log in to 10\.9\.0\.2 as root: regent/);
    assert.match((await withSsh(refuse, refuse))[0] ?? '', /Permission denied/);
  });
});

describe('C6', () => {
  /** All containers on one agent, as one folder: what one writes there all read, mounted or not. */
  async function onOneAgent(target: string, breakIt?: (cluster: FakeCluster) => void): Promise<ConditionResult> {
    const folder = mkdtempSync(join(tmpdir(), 'regent-c6-'));
    try {
      mkdirSync(join(folder, 'beneath'));
      symlinkSync(target === '' ? join(folder, 'beneath') : target, join(folder, 'shared'));
      mkdirSync(join(folder, 'shared/notebooks'), { recursive: true });
      const cluster = new FakeCluster();
      cluster.answer = (_, script) => shell(script.replaceAll('/shared', join(folder, 'shared')));
      breakIt?.(cluster);
      return await condition(cluster, 'C6');
    } finally {
      // What is mounted stays; where others use such a folder there, too, it is not empty.
      if (target !== '') await shell(`rmdir ${join(target, 'notebooks')} 2>/dev/null`);
      rmSync(folder, { recursive: true });
    }
  }

  test('holds where /shared is mounted', async () => {
    assert.deepEqual((await onOneAgent('/dev/shm')).failed, []);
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

  test('fails where the share is unmounted, though all containers read what one wrote in the folder beneath', async () => {
    const { failed } = await onOneAgent('');
    assert.deepEqual(
      failed.toSorted(),
      ['id1', 'id2', 'id3'].map((id) => `/shared is not a mount point in ${id}`),
    );
  });
});

describe('C9', () => {
  test('names what a container reaches outside of its network, and nothing that refuses', async () => {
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

  test('does not hold where nothing can be tried, or nothing is known to listen', async () => {
    const cluster = new FakeCluster();
    cluster.answer = (id) => Promise.resolve({ exitCode: id === 'id3' ? 126 : 0, stdout: '', stderr: id === 'id3' ? 'no python3' : '' });
    assert.deepEqual((await condition(cluster, 'C9')).failed, ['cannot probe the network from id3: no python3']);
    cluster.listeners = () => [];
    assert.match((await condition(cluster, 'C9')).failed[0] ?? '', /cannot list/);
  });
});

describe('C7', () => {
  const portSentences = async (cluster: FakeCluster): Promise<readonly string[]> =>
    (await condition(cluster, 'C7')).failed.filter((sentence) => /Jupyter/.test(sentence) && /^(id|cannot check)/.test(sentence));

  test('is not satisfied by a container in which nothing can be run', async () => {
    const cluster = new FakeCluster();
    cluster.answer = (id) =>
      id === 'id3'
        ? Promise.resolve({ exitCode: 126, stdout: '', stderr: 'no shell' })
        : Promise.resolve({ exitCode: 0, stdout: id === 'id1' ? 'LISTEN' : '', stderr: '' });
    assert.deepEqual(await portSentences(cluster), ['cannot check whether id3 serves Jupyter: no shell']);
  });

  test('sees what listens with ss and without, and tells "nothing" from "unknown"', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    try {
      await new Promise((resolve) => server.once('listening', resolve));
      const { port } = server.address() as { port: number };
      const hex = port.toString(16).toUpperCase().padStart(4, '0');
      for (const ss of ['ss', 'no-such-program']) {
        const asked = async (listening: boolean): Promise<readonly string[]> => {
          const cluster = new FakeCluster();
          // Nothing listens at port 1.
          cluster.answer = (id, script) =>
            shell(
              script
                .replace('ss -H', `${ss} -H`)
                .replace(':8888', listening === (id === 'id1') ? `:${port}` : ':1')
                .replace(':22B8', listening === (id === 'id1') ? `:${hex}` : ':0001'),
            );
          return portSentences(cluster);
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
