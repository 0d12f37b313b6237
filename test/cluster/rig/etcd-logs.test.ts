/** Recoveries of etcd that rely on the logs on the members' disks. */
import assert from 'node:assert/strict';
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readStatusOf } from '../../../src/modes/local/access/api.ts';
import { memberDataFolder, memberDataMountOf } from '../../../src/modes/local/agents/member-data.ts';
import { clusterPaths, readDescription } from '../../../src/modes/local/description.ts';
import { command } from '../../../src/util/process.ts';
import { asRoot, asUser, docker, eventually, exec, idOf, members, read, succeeds } from './lifecycle/etcd-client.ts';
import { endEtcd, killEtcd, loseQuorum, restartEtcd } from './lifecycle/last-copy.ts';
import { powerCutTests } from './lifecycle/power-cut.ts';
import { losePower } from './losses.ts';
import { name, regent, removeCluster, topic, tryRegent } from './test-cluster.ts';

after(removeCluster);

const folder = memberDataFolder(clusterPaths(name).state);

topic("the members' logs", ['--standby', 'cold'], () => {
  powerCutTests();

  test('the keys survive the death of all containers, and the notebook user can read no log', async () => {
    await asUser('etcdctl put all-killed kept');
    const killed = (await members()).map(idOf);
    await succeeds(docker('kill', ...killed));
    const containers = await members(killed);
    assert.equal(await read('all-killed'), 'kept');
    assert.deepEqual(readdirSync(folder).toSorted(), containers.map(({ taskId }) => taskId).toSorted());
    for (const path of ['/var/lib/etcd/', '/mnt/regent/etcd-members']) assert.match((await exec('regent', `ls ${path}`)).stderr, /denied/);
  });

  test('with only one log, up names the risk and recover starts from that log', async () => {
    await asUser('etcdctl put one-log kept');
    const [leader, ...followers] = await members();
    await losePower(name);
    for (const { taskId } of followers) renameSync(join(folder, taskId, 'etcd'), join(folder, taskId, 'lost'));
    assert.match((await tryRegent('up')).stderr, /lack the logs of a majority[^]*regent recover/);
    assert.match((await tryRegent('recover')).stderr, new RegExp(`from the log of ${leader.taskId}`));
    await regent('recover', '--yes');
    assert.equal(await read('one-log'), 'kept');
  });

  test('recover and status name a full disk, and the recovery succeeds once it has room', async () => {
    const { survivor, killed } = await loseQuorum('kept');
    // The survivor gets a small disk with a copy of its data.
    const agent = readDescription(name).agents.find((each) => each.name === survivor.agent);
    const own = join(memberDataMountOf(agent), survivor.taskId);
    await command('sh', ['-ec', 'cd "$0"; mount -t tmpfs -o size=32m,mode=711 small "$0"; cp -a --sparse=always . "$0"', own]);
    try {
      const advice = await eventually('status names the disk', async () => /.*the disk of \S+ is full.*/.exec(await regent('status'))?.[0]);
      assert.doesNotMatch(advice, /regent recover/);
      assert.match((await tryRegent('recover', '--yes')).stderr, new RegExp(`recovery failed: the disk of ${agent.name} is full`));
    } finally {
      await command('umount', ['--lazy', own]);
    }
    await regent('recover', '--yes');
    await members(killed);
    assert.equal(await read('last-copy'), 'kept');
  });

  for (const commands of [[['recover', '--yes']], [['down', '--force'], ['up']]])
    test(`${commands.map(([command]) => command).join(' and ')}: a write that only the dead members have is kept`, async () => {
      const value = commands[0][0];
      await asUser('etcdctl put only-dead early');
      const [leader, follower, lagging] = await members();
      const killed = [leader, follower].map(idOf);
      await asRoot('sv pause etcd', idOf(lagging));
      await asRoot(`etcdctl put only-dead ${value}`, idOf(leader));
      await succeeds(docker('kill', ...killed));
      await endEtcd(lagging, killEtcd);
      await eventually('the quorum is lost', async () => (await readStatusOf(name)).state.includes('quorumLost'));
      for (const command of commands) await regent(...command);
      await members(killed);
      assert.equal(await read('only-dead'), value);
    });

  test('of two restarted survivors, the dry run and --yes take the one with the later log', async () => {
    await regent('scale', '5');
    const [leader, ...followers] = await members();
    // The daemon lists its containers in the order of their task ids, so the lagging one comes first.
    const [lagging, later, ...others] = followers.toSorted((a, b) => a.taskId.localeCompare(b.taskId));
    const killed = [leader, ...others].map(idOf);
    await asRoot('sv pause etcd', idOf(lagging));
    await asRoot('etcdctl put late kept', idOf(leader));
    await asRoot('until etcdctl get late --consistency=s | grep -q kept; do sleep 0.05; done', idOf(later));
    await succeeds(docker('kill', ...killed));
    // A restart would first resume the paused process, which could then still receive the write.
    await Promise.all([endEtcd(lagging, killEtcd), endEtcd(later, restartEtcd)]);
    const loss = await eventually('the plan is current', async () => {
      const { quorumLoss } = await readStatusOf(name);
      return (
        quorumLoss?.revision === undefined && quorumLoss?.isProvisional !== true && quorumLoss?.possiblyAhead?.length === 0 && quorumLoss
      );
    });
    assert.equal(loss.survivor, later.taskId);
    const plan = new RegExp(`from ${later.name} on ${later.agent}`);
    assert.match((await tryRegent('recover')).stderr, plan);
    const { exitCode, stdout, stderr } = await tryRegent('recover', '--yes');
    assert.equal(exitCode, 0, stdout + stderr);
    assert.match(stderr, plan);
    await members([...killed, idOf(lagging)]);
    assert.equal(await read('late'), 'kept');
  });
});
