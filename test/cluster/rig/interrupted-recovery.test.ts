/** Recoveries of etcd that a second failure interrupts, as a full disk does, while the daemon is replaced too. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { limits } from '../../../src/machines/shared/limits.ts';
import { readStatusOf } from '../../../src/modes/local/access/api.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { until } from '../../support/deadline.ts';
import { asRoot, docker, eventually, exec, idOf, members, put, read, succeeds } from './lifecycle/etcd-client.ts';
import { name, regent, removeCluster, startCluster, tryRegent } from './test-cluster.ts';

before(() => startCluster(['--standby', 'cold']));
after(removeCluster);

test('the survivor of a failed recovery is kept, and the next daemon resumes it', async () => {
  const [survivor = '', ...killed] = (await members()).map(idOf);
  await put('unsaved', 'kept');
  await asRoot('chmod 644 /usr/bin/etcd', survivor);
  await succeeds(docker('kill', ...killed));
  await eventually('the daemon asks', async () => (await readStatusOf(name)).state.includes('quorumLost'));
  assert.notEqual((await tryRegent('recover', '--yes')).exitCode, 0);
  process.kill((await readStatusOf(name)).pid, 'SIGKILL');
  // The fault lasts for two health checks.
  await delay(2 * limits.healthCheckEveryMs);
  await asRoot('chmod 755 /usr/bin/etcd', survivor);
  await members(killed);
  assert.equal(await read('unsaved'), 'kept');
});

/** Kills all containers. In two of their replacements, `script` runs instead of etcd, which is moved to /usr/bin/etcd-real. */
async function bootstrapWith(script: string) {
  const killed = (await members()).map(idOf);
  const { pid } = await readStatusOf(name);
  await succeeds(docker('kill', ...killed));
  // The bootstrap waits for all three, so the first two are changed before their etcd starts.
  // Only the member is started without arguments. The etcd that replays a dead member's log must still work.
  const lines = `'#!/bin/sh' '[ $# = 0 ] || exec /usr/bin/etcd-real "$@"' '${script}'`;
  const change = String.raw`cd /usr/bin; mv etcd etcd-real; printf '%s\n' ${lines} > etcd; chmod 755 etcd`;
  const started: string[] = [];
  while (started.length < 3) {
    const isNew = (id: string): boolean => id !== '' && ![...killed, ...started].includes(id);
    const id = await until(
      'a container starts',
      async () => (await succeeds(docker('ps', '-q', '--no-trunc'))).split('\n').find(isNew),
      120_000,
    );
    if (started.push(id) < 3) await asRoot(change, id);
  }
  const [lonely = ''] = started.splice(2);
  await eventually('its etcd listens', async () => (await exec('root', 'ss -Hltn sport = :2380 | grep -q .', lonely)).exitCode === 0);
  return { pid, killed, started, lonely };
}

test('an initial member whose peers die before the first election does not block the next daemon', async () => {
  await put('saved', 'kept');
  await regent('snapshot');
  const { pid, killed, started, lonely } = await bootstrapWith('exec sleep 600');
  process.kill(pid, 'SIGSTOP');
  await succeeds(docker('kill', ...started));
  process.kill(pid, 'SIGKILL');
  await members([...killed, ...started, lonely]);
  assert.equal(await read('saved'), 'kept');
});

/** Holds etcd back until /tmp/go exists. */
const gate = 'touch /tmp/waiting; until [ -e /tmp/go ]; do sleep 0.1; done; exec /usr/bin/etcd-real';

test('if most members die after an election that the daemon has missed, the survivor is kept with its writes', async () => {
  const { pid, killed, started, lonely } = await bootstrapWith(gate);
  for (const id of started) await eventually('etcd is started', async () => (await exec('root', '[ -e /tmp/waiting ]', id)).exitCode === 0);
  process.kill(pid, 'SIGSTOP');
  try {
    for (const id of started) await asRoot('touch /tmp/go', id);
    await eventually('etcd accepts a write', async () => (await exec('root', 'etcdctl put unseen kept', lonely)).exitCode === 0);
    await succeeds(docker('kill', ...started));
    await eventually(
      'the survivor has no leader',
      async () => (await exec('root', 'etcdctl --command-timeout 2s get a', lonely)).exitCode !== 0,
    );
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await eventually('the daemon asks', async () => (await readStatusOf(name).catch(() => null))?.state.includes('quorumLost'));
  await regent('recover', '--yes');
  assert.ok((await members([...killed, ...started])).map(idOf).includes(lonely));
  assert.equal(await read('unseen'), 'kept');
});

test('members that the daemon cannot reach during their first election keep their writes', async () => {
  const { killed, started, lonely } = await bootstrapWith(gate);
  const initial = [...started, lonely];
  const pids = (await succeeds(docker('inspect', '-f', '{{.State.Pid}}', ...initial))).split('\n');
  const filterClients = async (operation: string): Promise<void> => {
    const rule = ['INPUT', '!', '-i', 'lo', '-p', 'tcp', '--dport', '2379', '-j', 'DROP'];
    for (const pid of pids)
      await succeeds(tryCommand('nsenter', ['-t', pid, '-n', 'iptables', '-w', operation, ...rule], { timeoutMs: 30_000 }));
  };
  await filterClients('-I');
  for (const id of started) await asRoot('touch /tmp/go', id);
  await eventually('etcd accepts a write', async () => (await exec('root', 'etcdctl put unreached kept', lonely)).exitCode === 0);
  const running = async (): Promise<string[]> => (await succeeds(docker('ps', '-q', '--no-trunc'))).split('\n');
  await eventually('the join deadline has passed', async () => {
    assert.deepEqual((await running()).toSorted(), initial.toSorted());
    return (await readStatusOf(name)).state.includes('quorumLost');
  });
  await filterClients('-D');
  await members(killed);
  assert.equal(await read('unreached'), 'kept');
});
