/** Egress on a running cluster. The only destination is a server in the test's own network namespace, named by its address. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { command, tryCommand } from '../../../../src/util/process.ts';
import { checkConditions } from '../../../../src/operations/verify/conditions.ts';
import { ApiClient } from '../../../../src/api/client.ts';
import { configPath, readClusterFiles, socketPath } from '../../../../src/modes/local/access/cluster-files.ts';
import { openChaosCluster } from '../../../../src/modes/local/chaos/cluster.ts';
import { closedNetworks } from '../../../../src/daemon/features/closed-networks.ts';
import { gatherSettings } from '../../../../src/config/sources.ts';
import { daemonSettings } from '../../../../src/daemon/settings.ts';
import { isInAny } from '../../../../src/domain/egress/addresses.ts';
import { isOperational, type ClusterStatus } from '../../../../src/domain/monitoring/status.ts';
import { clusterPaths } from '../../../../src/modes/local/description.ts';
import { readSavedSettings } from '../../../../src/modes/local/settings/saved-settings.ts';
import { NodeRoot } from '../../../contract/ports/real-node.ts';
import { GitServer } from '../../../support/git-server.ts';
import { until } from '../../../support/deadline.ts';
import { slow } from '../../../support/tags.ts';
import { name, regent, tryRegent } from '../test-cluster.ts';

const subnet = `198.19.${process.pid % 256}`;
const address = `${subnet}.2`;
const url = `http://${address}/`;
const serve = "require('node:http').createServer((_, response) => response.end('outside')).listen(80, () => console.log('listening'))";

const api = new ApiClient({ socket: socketPath(name) });
const healthy = (): Promise<ClusterStatus> =>
  until('the daemon reports health', () => api.until(isOperational, { timeoutMs: 1_000 }).catch(() => null), 120_000, 250);
const savedEgress = (): string | undefined => readSavedSettings(clusterPaths(name), null).settings['egress'];
const childrenOf = (pid: number): readonly string[] => readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];

/** The output of a command in each container, with the variables of a login. */
async function everywhere(script: string): Promise<readonly string[]> {
  const exec = ['-H', readClusterFiles(name).cluster.dockerHost, 'exec', '-u', 'regent'];
  const login = ['sh', '-c', `set -a; . /etc/regent/egress.env; ${script} 2>&1`];
  const { containers } = await healthy();
  return Promise.all(
    containers.map(async ({ containerId }) => (await tryCommand('docker', [...exec, containerId ?? '', ...login])).stdout),
  );
}

export function egressTests(): void {
  let server: ChildProcess;
  before(async () => {
    const child = spawn('unshare', ['--net', process.execPath, '-e', serve], { stdio: ['ignore', 'pipe', 'inherit'] });
    server = child;
    await once(child.stdout, 'data');
    const link = `eg${process.pid}`;
    const outside = [`link add ${link} type veth peer name eth0 netns ${child.pid}`, `addr add ${subnet}.1/30 dev ${link}`];
    await command('ip', ['-batch', '-'], { input: [...outside, `link set ${link} up\n`].join('\n') });
    await command('nsenter', ['-n', '-t', String(child.pid), 'ip', '-batch', '-'], {
      input: `addr add ${address}/30 dev eth0\nlink set eth0 up\n`,
    });
  });
  after(() => server.kill('SIGKILL'));

  test('by default no proxy runs, a request names the setting, and a direct connection is refused', async () => {
    assert.match(await regent('status'), /^Egress +none$/m);
    for (const output of await everywhere(`curl -sS ${url}`)) assert.match(output, /egress setting: it is none/);
    // More than the kernel's burst of ICMP errors.
    for (const output of await everywhere(`for k in $(seq 10); do nc -vzw 20 ${address} 80 2>&1; done | grep -c refused`))
      assert.equal(output, '10\n');
    assert.deepEqual(childrenOf((await healthy()).pid), []);
  });

  test('apply opens a host in all containers, is saved, and leaves the control plane closed', async () => {
    assert.equal((await tryRegent('apply', '--egress', `none,${address}`)).exitCode, 2);
    assert.match(await regent('apply', '--egress', `${address}:80`), /change egress from none to/);
    assert.deepEqual(await everywhere(`curl -sS ${url}`), ['outside', 'outside', 'outside']);
    for (const output of await everywhere(`curl -sS http://${address}:81/`)) assert.match(output, /:81 is not listed/);
    assert.equal(savedEgress(), `${address}:80`);

    const world = await openChaosCluster(name);
    try {
      assert.deepEqual((await checkConditions(world, ['C9']))[0]?.failed, []);
      const closed = await closedNetworks(daemonSettings(gatherSettings({ config: configPath(name) }, {})));
      for (const each of [...(await world.listeners()), ...(await healthy()).containers])
        assert.ok(isInAny(each.address ?? '', closed), `${each.address} is not closed`);
    } finally {
      await world.close();
    }
  });

  test('access returns after the proxy or the daemon is killed', async () => {
    const { pid } = await healthy();
    const [proxy = ''] = childrenOf(pid);
    assert.match(readFileSync(`/proc/${proxy}/status`, 'utf8'), /^Uid:(\s+65534){4}$/m);
    for (const victim of [Number(proxy), pid]) {
      process.kill(victim, 'SIGKILL');
      await until('access is back', async () => (await everywhere(`curl -sS ${url}`)).every((output) => output === 'outside'), 60_000);
      // On a routed cluster, only a refusal is sure to come from the proxy.
      const refusals = (): Promise<readonly string[]> => everywhere(`curl -sS --noproxy '' --proxy 127.0.0.1:3128 http://${address}:81/`);
      await until('the proxy is back', async () => (await refusals()).every((output) => /^Blocked .* is not listed/.test(output)), 60_000);
    }
  });

  test("git pushes over SSH with a key in ~/.ssh, whose configuration leaves the cluster's SSH alone", slow, async (t) => {
    const root = new NodeRoot();
    t.after(() => root.remove());
    using git = await GitServer.startLinked(root);
    const login = (k: number, script: string): Promise<string> => regent('ssh', `${name}-${k}`, '--', `set -e; ${script}`);
    await regent('apply', '--egress', `${git.address}:22`);
    try {
      git.authorize(await login(0, `echo | ssh-keygen -q -N '' >/dev/null; cat ~/.ssh/id_ed25519.pub`));
      await login(1, `ssh-keyscan ${git.address} > ~/.ssh/known_hosts; printf 'Host *\n User git\n IdentitiesOnly yes\n' > ~/.ssh/config`);
      const commit = 'git -c user.name=Test -c user.email=test@example.org commit --allow-empty -m pushed';
      await login(2, `git clone ${git.address}:project.git /tmp/project; cd /tmp/project; ${commit}; git push`);
      assert.equal(git.run('git -C project.git log --format=%s'), 'pushed');
      const world = await openChaosCluster(name);
      t.after(() => world.close());
      assert.deepEqual((await checkConditions(world, ['C5']))[0]?.failed, []);
    } finally {
      await login(0, 'rm -rf ~/.ssh');
    }
  });

  test('--unset closes it again and stops the proxy', async () => {
    await regent('apply', '--unset', 'egress');
    for (const output of await everywhere(`curl -sS ${url}`)) assert.match(output, /egress setting: it is none/);
    assert.deepEqual([savedEgress(), childrenOf((await healthy()).pid)], [undefined, []]);
  });
}
