/** Recovery from a lost quorum, which depends on whether users have written to etcd. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readStatusOf } from '../../../../src/modes/local/access/api.ts';
import { memberDataFolder } from '../../../../src/modes/local/agents/member-data.ts';
import { clusterPaths } from '../../../../src/modes/local/description.ts';
import { slow } from '../../../support/tags.ts';
import { name, regent, tryRegent } from '../test-cluster.ts';
import { asRoot, asUser, docker, eventually, idOf, inWorld, members, put, read, succeeds, writeDirectly } from './etcd-client.ts';

export function quorumTests(): void {
  test('the notebook user reads the status and the member list', async () => {
    assert.equal((await regent('ssh', `${name}-1`, '--', 'etcdctl', 'member', 'list')).match(/started/g)?.length, 3);
    assert.ok(JSON.parse(await asUser('etcdctl endpoint status --cluster -w json'))[2].Status.leader > 0);
    // These must not count as writes, or the next test would wait for an operator.
    await asUser('etcdctl lease list; etcdctl get lock; etcdctl put --help');
    assert.match((await readStatusOf(name)).state, /\bmanaging\.containers\.monitoring\b/);
  });

  test('a lost quorum is recovered automatically if no user has written', async () => {
    const killed = (await members()).slice(0, 2).map(idOf);
    await succeeds(docker('kill', ...killed));
    assert.equal((await members(killed)).length, 3);
  });

  test('a survivor that missed user writes waits for the operator, and revisions do not go back', async () => {
    const [leader, follower, survivor] = await members();
    const killed = [leader, follower].map(idOf);
    const { acknowledged, state } = await inWorld(async (world) => {
      const peers = ['-p tcp --dport 2380', '-p tcp --sport 2380'];
      const reconnect = await world.cutOff({ agent: survivor?.agent ?? '', incoming: peers, outgoing: peers });
      try {
        await writeDirectly(leader, 200, (k) => [`missed/${k}`, 'x']);
        const { header } = JSON.parse(await asRoot('etcdctl get missed/0 -w json', idOf(leader)));
        await succeeds(docker('kill', ...killed));
        // A killed container's sockets retransmit until its network is removed.
        for (const dead of [leader, follower])
          await eventually('the network is removed', async () => ((await docker('inspect', idOf(dead))).exitCode === 0 ? null : true));
        const decided = await eventually('the daemon has decided', async () => {
          const status = await readStatusOf(name);
          const isLost = !status.containers.some((container) => killed.includes(container.containerId ?? ''));
          return isLost && (status.whole || status.state.includes('quorumLost')) ? status : null;
        });
        return { acknowledged: header.revision, state: decided.state };
      } finally {
        await reconnect();
      }
    });
    assert.match(state, /quorumLost/);
    // The agents share one disk, so the recovery would find the missed writes in the dead members' logs.
    for (const { taskId } of [leader, follower]) {
      const folder = join(memberDataFolder(clusterPaths(name).state), taskId);
      renameSync(join(folder, 'etcd'), join(folder, 'lost'));
    }
    assert.match(await regent('status'), /- etcd has lost its quorum.*regent recover/);
    const roles = (await readStatusOf(name)).containers.map(({ etcdMember }) => etcdMember);
    assert.ok(roles.includes('follower') && !roles.includes('learner'), roles.join());
    assert.match((await tryRegent('recover')).stderr, new RegExp(` on ${survivor?.agent}, at revision \\d+`));
    const recoveredAtMs = Date.now();
    assert.match(await regent('recover', '--yes'), /revision \d+/);
    await members(killed);
    await eventually('the recovered cluster has a snapshot', async () => {
      const [newest] = (await readStatusOf(name)).snapshots;
      return newest?.isFormer === false && Date.parse(newest.takenAt) > recoveredAtMs - 1_000;
    });
    assert.equal(await read('missed/0'), '', 'the survivor did lag');
    assert.ok((await put('after', 'x')) > acknowledged);
  });

  test('the notebook user has keys of their own', async () => {
    assert.equal(await asUser('etcdctl put mine 1 >/dev/null; etcdctl get mine --print-value-only'), '1');
    assert.equal(await asUser('etcdctl lock my-lock echo held'), 'held');
    assert.equal(await asUser('etcdctl del mine'), '1');
  });

  test('chaos kill-majority confirms the recovery itself, and the keys stay', slow, async () => {
    assert.equal(JSON.parse(await regent('chaos', 'kill-majority', '--json')).ok, true);
    assert.equal(await read('after'), 'x');
  });
}
