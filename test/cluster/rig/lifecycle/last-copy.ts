/** The last etcd member's process dies or is restarted while Regent waits for an operator. */
import assert from 'node:assert/strict';
import { readStatusOf } from '../../../../src/modes/local/access/api.ts';
import type { ContainerStatus } from '../../../../src/domain/monitoring/status.ts';
import { name, regent, tryRegent } from '../test-cluster.ts';
import { asRoot, asUser, docker, eventually, exec, idOf, members, read, succeeds } from './etcd-client.ts';

export const killEtcd = 'kill -KILL $(cat /etc/service/etcd/supervise/pid)';
export const restartEtcd = '/usr/lib/regent/restart-etcd';

/** Writes a key that is in no snapshot, kills two containers, and waits until Regent asks. `rank` 0 spares the leader. */
export async function loseQuorum(value: string, rank = 0): Promise<{ survivor: ContainerStatus; killed: string[] }> {
  await asUser(`etcdctl put last-copy ${value}`);
  const all = await members();
  const survivor = all[rank];
  const killed = all.toSpliced(rank, 1).map(idOf);
  await succeeds(docker('kill', ...killed));
  await eventually('the quorum is lost', async () => (await readStatusOf(name)).state.includes('quorumLost'));
  return { survivor, killed };
}

/** Runs a command that ends the survivor's etcd process, and waits for the next process. */
export async function endEtcd(survivor: ContainerStatus, command: string): Promise<void> {
  const pid = await asRoot('cat /etc/service/etcd/supervise/pid', idOf(survivor));
  await asRoot(command, idOf(survivor));
  const isRestarted = `ss -Hltnp 'sport = 2380' | grep -v 'pid=${pid},' | grep -q .`;
  await eventually('etcd runs again', async () => (await exec('root', isRestarted, idOf(survivor))).exitCode === 0);
}

/** Checks that `status`, the dry run and `--yes` name the survivor, and that the key is kept. */
export async function assertRecoveredFrom({ survivor, killed }: Awaited<ReturnType<typeof loseQuorum>>, value: string): Promise<void> {
  // A member that serves no client reports no revision, so this plan is from after the restart.
  const loss = await eventually('the plan is current', async () => {
    const { quorumLoss } = await readStatusOf(name);
    return quorumLoss?.revision === undefined && quorumLoss?.isProvisional !== true && quorumLoss;
  });
  assert.deepEqual(loss, { survivor: survivor.taskId, hostsToKeepOff: [], possiblyAhead: [] });
  assert.match(await regent('status'), new RegExp(`etcd has lost its quorum.*regent recover.*the survivor ${survivor.name} `));
  assert.match((await tryRegent('recover')).stderr, new RegExp(`from ${survivor.name} on ${survivor.agent}`));
  assert.match(await regent('recover', '--yes'), new RegExp(`recovered etcd from ${survivor.taskId} `));
  await members(killed);
  assert.equal(await read('last-copy'), value);
}
