/** Faults of a server's storage processes and disk. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { glusterLayout } from '../../../src/modes/servers/parts/gluster/layout.ts';
import { hostPaths, unitName } from '../../../src/modes/servers/paths.ts';
import { succeeds } from '../../../src/util/attempt.ts';
import { until } from '../../support/deadline.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';

/** No storage process needs a peer's glusterd to restart. */
export async function checkRestartWithoutPeers(cluster: DeployedCluster): Promise<void> {
  const { name, site } = cluster;
  const own = site.server(1);
  const glusterd = unitName(name, 'glusterd');
  const list = `for pid in $(cat ${hostPaths(name).run}/glusterfs/gluster/*/share/*.pid); do [ ! -e /proc/$pid/exe ] || echo $pid; done`;
  const brickAndHealer = async (): Promise<readonly string[]> => (await own.host.sh(list)).match(/\d+/g) ?? [];
  const successorsOf = (old: readonly string[]): Promise<readonly string[]> => {
    const poll = async (): Promise<readonly string[] | null> => {
      const pids = (await brickAndHealer()).filter((pid) => !old.includes(pid));
      return pids.length === 2 ? pids : null;
    };
    return until('the brick and the self-heal daemon run', poll, 30_000, 200);
  };

  {
    await using frozen = new AsyncDisposableStack();
    for (const peer of [site.server(2), site.server(3)]) {
      frozen.defer(() => cluster.systemctl(peer, 'kill --kill-who=main --signal=CONT', 'glusterd'));
      await cluster.systemctl(peer, 'kill --kill-who=main --signal=STOP', 'glusterd');
    }
    const killed = await successorsOf([]);
    // A brick leaves this behind if it dies while it creates a file.
    const incomplete = `${glusterLayout(hostPaths(name)).brick}/home/incomplete`;
    await own.host.sh(`kill -KILL ${killed.join(' ')}; touch ${incomplete}`);
    // As `tar` unpacks a link. Without the supervisor's help, this folder would never heal.
    await site.server(2).host.sh(`cd ${glusterLayout(hostPaths(name)).share}/home; ln -s target unpacked; touch -h unpacked`);
    const restarted = await successorsOf(killed);
    await until('the incomplete file is removed', () => succeeds(own.host.sh(`test ! -e ${incomplete}`)), 30_000, 200);
    for (const pid of restarted) assert.equal((await own.host.sh(`ps -o unit= -p ${pid}`)).trim(), glusterd);

    // An upgrade restarts the supervisor, which also rotates the logs.
    const log = `${glusterLayout(hostPaths(name)).data}/logs/bricks/large.log`;
    await own.host.sh(`truncate --size=5M ${log}`);
    await cluster.systemctl(own, 'restart', 'bricks');
    await until('the log is rotated', () => succeeds(own.host.sh(`test -s ${log}.1 -a ! -s ${log}`)), 30_000, 200);
    assert.deepEqual(await brickAndHealer(), restarted);

    // This stops both processes and deletes their PID files, as a boot does.
    await cluster.systemctl(own, 'restart', 'glusterd');
    await successorsOf(restarted);
  }
  await cluster.redundant();
  assert.equal(await own.host.sh(`readlink ${glusterLayout(hostPaths(name)).brick}/home/unpacked`), 'target\n');
}

/** The kernel must run on another host than Jupyter. A thread of it keeps the file's name in that host's cache. */
export async function checkCellSeesSave(client: JupyterClient, kernel: string): Promise<void> {
  const run = (code: string): Promise<string> => client.runInKernel(kernel, code);
  await client.save('cached.txt', 'save 0');
  await run(`
import os, threading
path, done = "/shared/notebooks/cached.txt", threading.Event()
def keep_cached():
    while not done.wait(0.02): os.access(path, os.R_OK)
threading.Thread(target=keep_cached).start()`);
  assert.match(await run('print(open("/proc/self/mountinfo").read())'), / - fuse\.glusterfs (?!.*default_permissions)/, 'names are cached');
  for (let count = 1; count <= 8; count += 1) {
    await client.save('cached.txt', `save ${count}`);
    assert.equal(await run('print(open(path).read())'), `save ${count}\n`);
  }
  await client.request('DELETE', '/api/contents/cached.txt');
  assert.equal(await run('done.set(); print(os.path.exists(path))'), 'False\n');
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
