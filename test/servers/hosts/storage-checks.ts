/** The size of a deployment's storage, and faults of a server's disk. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { spaceOf } from '../../../src/domain/monitoring/host-health.ts';
import { cephData, shareMount } from '../../../src/modes/servers/parts/host-storage.ts';
import { hostPaths } from '../../../src/modes/servers/paths.ts';
import { succeeds } from '../../../src/util/attempt.ts';
import { until } from '../../support/deadline.ts';
import { statusOf } from './operator-checks.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';

/** What a cell can do on the share. Most of it needs the client's library. */
export async function checkCellUsesShare(client: JupyterClient): Promise<void> {
  const kernel = await client.startKernel();
  const code = `
import fcntl, mmap, os, shutil, sqlite3, subprocess, time
os.chdir("/shared/notebooks")
database = sqlite3.connect("wal.db", isolation_level=None)
print(*database.execute("pragma journal_mode=wal").fetchone())
database.execute("create table t as select 42")
print(*database.execute("select * from t").fetchone())
with open("mapped", "w+b", buffering=0) as file:
    file.write(b"abc")
    with mmap.mmap(file.fileno(), 3) as mapped: mapped[:1] = b"X"
with open("mapped", "a") as file: file.write("d")
print(open("mapped").read(), 0 < shutil.disk_usage(".").free < shutil.disk_usage(".").total)
with open("mapped") as held:
    fcntl.flock(held, fcntl.LOCK_EX)
    waiters = [subprocess.Popen(["flock", "mapped", "true"]) for _ in range(20)]
    time.sleep(1)
    print(len(os.listdir(".")) > 0)
print({waiter.wait() for waiter in waiters})
with open("mapped", "r+") as held:
    fcntl.lockf(held, fcntl.LOCK_EX)
    child = subprocess.Popen(["sleep", "60"], pass_fds=[held.fileno()])
try_lock = "import fcntl; fcntl.lockf(open('mapped', 'r+'), fcntl.LOCK_EX | fcntl.LOCK_NB)"
print("unlocked by close:", subprocess.run(["python3", "-c", try_lock]).returncode)
child.kill()
signalled = '''import ctypes, os, signal
signal.signal(signal.SIGALRM, lambda *_: None)
log = os.open("signalled", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
print("appended:", sum(ctypes.CDLL(None).write(log, b"x", 1) for _ in range(20)), signal.setitimer(signal.ITIMER_REAL, 0) and os.path.getsize("signalled"))'''
print(subprocess.check_output(["python3", "-c", signalled], text=True), end="")
os.mkdir(".snap")`;
  assert.equal(await client.runInKernel(kernel, code), 'wal\n42\nXbcd True\nTrue\n{0}\nunlocked by close: 0\nappended: 20 20\n');
  await client.stopKernel(kernel);
}

/** A full store fails writes, and both a deletion and a larger `storage-size` cure it. The cluster must have the smallest store. */
export async function checkFullStore(cluster: DeployedCluster, client: JupyterClient, t: Pick<TestContext, 'diagnostic'>): Promise<void> {
  const { host } = cluster.site.server(1);
  const ballast = `${shareMount(hostPaths(cluster.name))}/ballast`;
  const awaitSave = async (cure: string): Promise<void> => {
    const startMs = performance.now();
    await until(`a save works after ${cure}`, () => succeeds(client.save('after-full.txt', cure)), 120_000, 500);
    assert.equal(await host.sh(`cat ${shareMount(hostPaths(cluster.name))}/notebooks/after-full.txt`), cure);
    t.diagnostic(`a save worked ${Math.round(performance.now() - startMs)} ms after ${cure}`);
  };
  const fill = async (name: string): Promise<void> => {
    const { stderr } = await host.run(['env', 'LC_ALL=C', 'dd', 'if=/dev/zero', `of=${ballast}-${name}`, 'bs=1M', 'count=5000']);
    assert.match(stderr, /No space left on device/);
    await assert.rejects(client.save('after-full.txt', 'refused'));
  };
  await host.sh(`head -c 200M /dev/zero >${ballast}-small`);
  await fill('large');
  assert.match((await statusOf(cluster)).problems.join('\n'), /the shared storage is (almost )?full/);
  await cluster.systemctl(cluster.site.server(1), 'restart', 'share');
  await until('a full share is mounted', () => succeeds(host.sh(`rm ${ballast}-small`)), 60_000, 500);
  await awaitSave('a deletion');

  await fill('again');
  await cluster.deploy({ 'storage-size': '5G' });
  await awaitSave('a growth');
  assert.equal(spaceOf((await statusOf(cluster)).deployment)?.totalBytes, 4 * 1_024 ** 3);
  await host.sh(`rm ${ballast}-*`);
  await cluster.redundant();
}

/**
 * A host with a new disk for its replica, and a dead host's successor, each get every file. Then they alone serve them.
 * @param beforeJoining runs while the successor is still bare
 */
export async function checkReplicasAreRefilled(
  cluster: DeployedCluster,
  client: JupyterClient,
  beforeJoining: () => Promise<void>,
): Promise<void> {
  const { site } = cluster;
  const paths = hostPaths(cluster.name);
  const checksums = `cd ${shareMount(paths)}/refilled; md5sum *`;
  await site.server(1).host.sh(`mkdir ${shareMount(paths)}/refilled; cd $_; for n in $(seq 30); do head -c 1M /dev/urandom >$n; done`);
  const original = await site.server(1).host.sh(checksums);

  for (const unit of ['ceph-mds', 'ceph-osd', 'ceph-mon']) await cluster.systemctl(site.server(2), 'stop', unit);
  await site.server(2).host.sh(`rm -r ${cephData(paths)}`);
  assert.match(JSON.stringify((await cluster.deploy()).changes), /created a store/);
  await cluster.redundant();
  await site.remove(site.server(3));
  await site.add(4);
  await beforeJoining();
  await cluster.deploy({ hosts: site.servers.map(({ address }) => address) });
  await cluster.redundant();

  await site.cut(site.server(1));
  await until('a save works', () => succeeds(client.save('refilled.txt', 'saved')), 120_000, 500);
  assert.equal(await site.server(4).host.sh(checksums), original);
  await site.server(1).host.boot();
  await cluster.redundant();
}

/** Another program fills the disk of the leader's host. */
export async function checkFullDisk(cluster: DeployedCluster, t: TestContext): Promise<void> {
  const { containers } = await cluster.healthy();
  const { agent } = containers.find(({ etcdMember }) => etcdMember === 'leader') ?? assert.fail('no leader');
  const full = cluster.site.servers.find(({ name }) => name === agent) ?? assert.fail('no such server');
  const folder = hostPaths(cluster.name).data;
  assert.match(await full.host.sh(`findmnt --noheadings --output SOURCE --target ${folder}`), /^\/dev\/loop/, 'the host has its own disk');
  const hasMoved = async (): Promise<boolean> => {
    const status = (await cluster.activeDaemon())?.status;
    return status?.containers.some((each) => each.taskId === status.exposure.container && each.agent !== agent) === true;
  };
  try {
    // Both programs fail when no space is left.
    await full.host.sh(
      `cd ${folder}; fallocate -l $(df -B1 --output=size . | tail -1) ballast || head -c 100M /dev/zero >ballast-2 || true`,
    );
    const startMs = performance.now();
    await until('Jupyter moves', hasMoved, 90_000, 500);
    t.diagnostic(`Jupyter moved after ${Math.round(performance.now() - startMs)} ms`);
    const { exitCode, stdout, stderr } = await cluster.attempt('drain', full.name, '--timeout', '3m');
    t.diagnostic(`drained after ${Math.round(performance.now() - startMs)} ms: ${stderr}`);
    assert.equal(exitCode, 0, stdout + stderr);
  } finally {
    await full.host.sh(`rm -f ${folder}/ballast*`);
  }
  await cluster.run('undrain', full.name);
  await cluster.redundant();
}
