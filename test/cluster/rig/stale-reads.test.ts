// @tags long
/** What servers read after storage faults, on a bare volume. Needs no cluster. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test, type TestContext } from 'node:test';
import { underReplicatedFiles } from '../../../src/modes/servers/parts/gluster/open-files.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { until } from '../../support/deadline.ts';
import { isFullRun } from '../../support/extent.ts';
import { ci, slow } from '../../support/tags.ts';
import { addressOf, brickPid, createBareHosts, storageSource, type BareHosts } from './stale-reads/bare-hosts.ts';
import {
  allHosts,
  awaitConnections,
  awaitFastWrites,
  awaitHeal,
  eventually,
  loseWriter,
  requestsForWrites,
  restartUnderLock,
  startProgram,
  takeTurns,
} from './stale-reads/cases.ts';
import { writeDuringHeal } from './stale-reads/heal-race.ts';

describe("the servers' storage", { skip: process.getuid?.() === 0 ? false : 'needs root' }, () => {
  const cleanup = new AsyncDisposableStack();
  let hosts: BareHosts;

  before(async () => {
    hosts = await createBareHosts(cleanup);
  });
  after(() => cleanup.disposeAsync());
  // The cleanup deletes the logs, so a failed test prints them.
  afterEach(async (context) => {
    const t = context as TestContext;
    if (t.passed) return;
    const script = `ps -o pid,stat,comm --sid $(<share.pid) || true
      tail bricks.log; grep -aEv '^ *[0-9]+: |client_pre_lk|Failed getlk' share.log | tail -n 50 | cut -c -300`;
    for (const host of allHosts) t.diagnostic(`host ${host}:\n${await hosts.sh(host, script).catch(String)}`);
  });

  const reported = (bricks?: number[]): Promise<readonly string[] | null> =>
    underReplicatedFiles((program, args) => hosts.sh(0, [program, ...args].map(shellQuote).join(' ')), hosts.share(0), bricks);

  async function remountAll(release?: '0.5.0'): Promise<void> {
    await Promise.all(allHosts.map((host) => hosts.remount(host, release)));
    await awaitHeal(hosts);
  }

  test('a healthy client sends no more requests than that of 0.5.0', async (t) => {
    // Pings count too, and depend on the timing.
    const fewest = async (): Promise<number> => {
      const counts: number[] = [];
      for (let round = 0; round < 5; round += 1) counts.push(await requestsForWrites(hosts, 2));
      return Math.min(...counts);
    };
    await awaitFastWrites(hosts, 2);
    const current = await fewest();
    await hosts.remount(2, '0.5.0');
    await awaitConnections(hosts);
    const earlier = await fewest();
    await hosts.remount(2);
    await awaitConnections(hosts);
    t.diagnostic(`${current} requests, and ${earlier} with 0.5.0`);
    assert.ok(current <= earlier);
  });

  test('commits are read everywhere after a brick has restarted under their lock', async () => {
    await awaitFastWrites(hosts, 0);
    const isStale = await restartUnderLock(hosts, 3, async (file) => {
      assert.deepEqual(await reported(), [`/shared/${file}`]);
      assert.equal(await reported([0, 2]), null);
    });
    assert.equal(isStale, false);
    assert.equal(await reported(), null);
    await awaitFastWrites(hosts, 0);
  });

  test("synced data is read after the writer's host is lost while a brick is down", ci, async () => {
    await awaitFastWrites(hosts, 0);
    assert.equal(await loseWriter(hosts), false);
  });

  test('a heal keeps a synced write that has missed its source', ci, async () => {
    assert.deepEqual(await writeDuringHeal(hosts), ['last', 'last', 'last']);
  });

  test('hosts that take turns read all synced data, under partial partitions and brick restarts', async (t) => {
    for (const host of allHosts) await awaitFastWrites(hosts, host);
    const tallies = await takeTurns(hosts, ['sqlite', 'fsync', 'close', 'unlock'], isFullRun ? 2_000 : 100);
    for (const tally of tallies) t.diagnostic(JSON.stringify(tally));
    for (const { workload, stale } of tallies.slice(0, 2)) assert.equal(stale, 0, workload);
  });

  test('a connection that was opened while a brick was down regains it, and survives the next restart', async () => {
    await using program = startProgram(hosts, 0);
    await hosts.killBrick(1);
    await program.call('sql', 'late.db', 'create table t(n)');
    await hosts.startBrick(1);
    await awaitHeal(hosts);
    await until('the file has three replicas', async () => (await reported()) === null, 20_000, 500);
    await hosts.killBrick(2);
    assert.equal(await program.call('sql', 'late.db', 'insert into t values (7)', 'select n from t'), 7);
    await hosts.startBrick(2);
    await awaitHeal(hosts);
  });

  test("the client keeps its open files and follows the volume's options after its relay was killed", async () => {
    await using program = startProgram(hosts, 0);
    await program.call('counter', 'relayed', 1, 'fsync');
    assert.equal(await hosts.sh(0, 'stat -c %a run/volfile-relay.sock'), '700\n');
    await hosts.sh(0, `kill -KILL $(ps -o pid=,comm= --sid $(<share.pid) | awk '/python/ { print $1 }')`);
    for (const seconds of [5, 4]) {
      await hosts.sh(1, `./enter gluster volume set share network.ping-timeout ${seconds}`);
      await eventually(hosts, 0, `grep -x 'ping_timeout = ${seconds}' storage/share/.meta/graphs/active/share-client-0/private`);
    }
    assert.equal(await program.call('counter', 'relayed', 2, 'fsync'), 1);
    await awaitFastWrites(hosts, 0);
  });

  test("fsync waits for the mark soon after a brick's crash", async (t) => {
    // Each file gets one synced write. Prints when the last one began whose mark was missing when `fsync` returned.
    const program = `
import os, sys, time
files = [os.open(f"storage/share/window-{k}", os.O_WRONLY | os.O_CREAT) for k in range(40)]
time.sleep(2); os.kill(int(sys.argv[1]), 9); killed = time.monotonic(); last = (-1, 0)
for k, file in enumerate(files):
    began = time.monotonic(); os.write(file, b"x"); os.fsync(file)
    if "trusted.afr.share-client-1" not in os.listxattr(f"data/brick/data/window-{k}"): last = (k, began - killed)
print(last[0] + 1, round(last[1] * 1000))
for k in range(40): os.unlink(f"storage/share/window-{k}")`;
    for (let round = 0; round < (isFullRun ? 3 : 1); round += 1) {
      await awaitFastWrites(hosts, 0);
      const [late = NaN, ms] = (await hosts.sh(0, `python3 -IBSc '${program}' $(cd ../1; echo ${brickPid})`)).split(' ').map(Number);
      t.diagnostic(`${late} writes were marked late, the last ${ms} ms after the crash`);
      assert.ok(late < 40);
      await awaitHeal(hosts);
    }
  });

  test('control: the client of 0.5.0 reads old data in all three cases', slow, async (t) => {
    await remountAll('0.5.0');
    t.after(() => remountAll());
    const isStaleAfterRestart = await restartUnderLock(hosts, 3);
    const [turns] = await takeTurns(hosts, ['sqlite'], 200);
    const isStaleAfterLoss = await loseWriter(hosts);
    t.diagnostic(JSON.stringify({ isStaleAfterRestart, turns, isStaleAfterLoss }));
    assert.deepEqual([isStaleAfterRestart, Number(turns?.stale) > 0, isStaleAfterLoss], [true, true, true]);
  });

  test('a brick that hangs is restarted, and the others are not', async () => {
    const others = (): Promise<readonly string[]> => Promise.all([0, 1].map((host) => hosts.sh(host, `echo ${brickPid}`)));
    const running = await others();
    const pid = Number(await hosts.sh(2, `kill -STOP ${brickPid}; echo ${brickPid}`));
    await hosts.sh(0, 'echo missed >storage/share/hung');
    await eventually(hosts, 2, `test ! -e /proc/${pid}/exe`);
    await awaitHeal(hosts);
    assert.equal(await hosts.sh(2, 'cat data/brick/data/hung'), 'missed\n');
    assert.deepEqual(await others(), running);
  });

  for (const hasPidFile of [true, false])
    test(`a brick whose port glusterd has forgotten is restarted, ${hasPidFile ? 'with' : 'without'} its PID file`, async () => {
      // A second process of the brick sends this sign-out when it exits. glusterd then deletes the PID file.
      const signOut = `
import sys; from gluster_guards import rpc
words = open(f"/proc/{sys.argv[1]}/cmdline").read().split("\\0")
brick, port = (words[words.index(name) + 1] for name in ("--brick-name", "--brick-port"))
with rpc.connect("${addressOf(2)}", 24007, 10) as link:
    rpc.call(link, (34123456, 1, 5), rpc.pack_text(brick.encode()) + rpc.pack(int(port), 0))`;
      const info = './enter gluster volume heal share info';
      await eventually(hosts, 2, 'test data/glusterd/regent-vols -nt run/gluster/vols/share/*.pid');
      await hosts.sh(
        2,
        `file=$(echo run/gluster/vols/share/*.pid); ln -f $file kept.pid; kill -STOP $(<bricks.pid)
        PYTHONPATH=${storageSource} ./enter /usr/bin/python3 -BSc '${signOut}' ${brickPid}
        ${hasPidFile ? '[ -e $file ] || ln kept.pid $file' : 'rm -f $file'}`,
      );
      assert.match(await hosts.sh(0, info), /not connected/);
      const pid = Number(await hosts.sh(2, 'cat kept.pid; kill -CONT $(<bricks.pid)'));
      await eventually(hosts, 2, `test ! -e /proc/${pid}/exe`);
      await awaitHeal(hosts);
      assert.equal((await hosts.sh(0, info)).match(/Status: Connected/g)?.length, 3);
    });

  test('a brick for which glusterd announces another port becomes reachable without a restart', async () => {
    // After a boot, glusterd may assign a new port while the supervisor starts the brick on its recorded one.
    const signIn = `
import sys; from gluster_guards import rpc
with rpc.connect("${addressOf(2)}", 24007, 10) as link:
    rpc.call(link, (34123456, 1, 4), rpc.pack_text(b"${hosts.brick(2)}") + rpc.pack(24006, int(sys.argv[1])))`;
    const info = './enter gluster volume heal share info';
    await eventually(hosts, 2, 'test data/glusterd/regent-vols -nt run/gluster/vols/share/*.pid');
    const pid = await hosts.sh(2, `PYTHONPATH=${storageSource} ./enter /usr/bin/python3 -BSc '${signIn}' ${brickPid}; echo ${brickPid}`);
    await eventually(hosts, 0, `test "$(${info} | grep -c 'Status: Connected')" = 3`);
    assert.equal(await hosts.sh(2, `echo ${brickPid}`), pid);
    assert.match(await hosts.sh(2, 'cat bricks.log'), /removing port 24006/);
  });

  test('a brick that started before a peer answered keeps running, although glusterd has stored another port', async () => {
    await eventually(hosts, 2, 'test data/glusterd/regent-vols -nt run/gluster/vols/share/*.pid');
    await hosts.cutPower(2);
    await hosts.sh(2, `sed -i 's/^listen-port=.*/listen-port=24999/' data/glusterd/vols/share/bricks/${addressOf(2)}:*`);
    for (const host of [0, 1]) await hosts.partition(host, 2);
    const reconnectOnceBrickRuns = async (): Promise<string> => {
      await eventually(hosts, 2, 'test -s run/gluster/vols/share/*.pid && test data/glusterd/regent-vols -nt run/gluster/vols/share/*.pid');
      const pid = await hosts.sh(2, `echo ${brickPid}`);
      await hosts.reconnect();
      return pid;
    };
    const [pid] = await Promise.all([reconnectOnceBrickRuns(), hosts.boot(2)]);
    await eventually(hosts, 2, 'grep "port 24999" bricks.log');
    await awaitHeal(hosts);
    await awaitConnections(hosts);
    assert.equal(await hosts.sh(2, `echo ${brickPid}`), pid);
  });

  test('on an untested version, the brick restarts and the share mounts, but no guard runs', async (t) => {
    const restart = async (script: string): Promise<void> => {
      await hosts.killBrick(2);
      await hosts.sh(2, script);
      await hosts.startBrick(2);
      await hosts.remount(2);
      await awaitConnections(hosts);
    };
    t.after(() => restart('rm -r bin'));
    const program = '#!/bin/sh\n[ "$1" = --version ] || PATH=${PATH#*:} exec glusterfs "$@"; echo glusterfs 12.0';
    await restart(`mkdir bin; echo '${program}' >bin/glusterfs; chmod +x bin/glusterfs`);
    await eventually(hosts, 2, 'grep untested bricks.log && grep untested share.log');
    await hosts.sh(2, 'echo saved >storage/share/untested');
    await awaitHeal(hosts);
    assert.equal(await hosts.sh(0, 'cat storage/share/untested'), 'saved\n');
    assert.doesNotMatch(await hosts.sh(2, 'ps -o comm --sid $(<share.pid),$(<bricks.pid)'), /python/);
    assert.equal(await hosts.sh(2, 'grep -c untested bricks.log'), '1\n');
  });

  // Last, because it moves a brick.
  test('the client follows a replaced brick, and watches the new one', async () => {
    const brick = `${addressOf(1)}:${hosts.brick(1)}`;
    await hosts.sh(0, `./enter gluster --mode=script volume replace-brick share ${brick} ${brick}-new commit force`);
    await eventually(hosts, 0, 'grep new$ storage/share/.meta/graphs/active/share-client-1/options/remote-subvolume');
    await awaitConnections(hosts);
    await awaitFastWrites(hosts, 0);
    await hosts.killBrick(1);
    assert.ok((await requestsForWrites(hosts, 0)) > 600);
  });
});
