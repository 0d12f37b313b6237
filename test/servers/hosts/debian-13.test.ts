/** `doctor` and `up` on Debian 13 with firewalld, Docker's containerd image store and a second disk. The tests share one host, in order. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Finding } from '../../../src/host/checks/result.ts';
import type { LocalCluster } from '../../../src/modes/local/description.ts';
import { type CommandResult } from '../../../src/util/process.ts';
import { until } from '../../support/deadline.ts';
import { slow } from '../../support/tags.ts';
import { JupyterClient } from './site/jupyter-client.ts';
import { TestHost, thisCheckout } from './test-host.ts';

const name = `stock${process.pid.toString(36)}`;
const state = `/var/lib/regent/${name}`;
/** Left in root's shell by other work. Nothing listens on that port. */
const usersEnvironment = [
  'DOCKER_TLS_VERIFY=1',
  'DOCKER_HOST=tcp://127.0.0.1:9',
  'ETCDCTL_API=2',
  'NODE_USE_ENV_PROXY=1',
  'http_proxy=http://127.0.0.1:9',
];
/** Debian has no Docker 29 yet. This gives Debian's engine the same default. */
const likeDocker29 = `#!/bin/sh
grep -q features "$2" 2>/dev/null || [ "$1" != --config-file ] || sed -i 's/^{/{"features":{"containerd-snapshotter":true},/' "$2"
exec /usr/sbin/dockerd "$@"
`;
let host: TestHost;

before(async () => {
  host = await TestHost.start('stock', { debian: 13 });
  await host.install();
});
after(() => host.destroy());

const attempt = (command: string, ...args: readonly string[]): Promise<CommandResult> =>
  host.run(['env', ...usersEnvironment, join(thisCheckout, 'regent'), command, '--name', name, ...args]);

async function regent(command: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await attempt(command, ...args);
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout;
}

async function doctorErrors(): Promise<string> {
  const { checks } = JSON.parse((await attempt('doctor', '--json')).stdout) as { checks: Finding[] };
  return checks.flatMap(({ id, status, message }) => (status === 'error' || status === 'skipped' ? `${id}: ${message}` : [])).join('\n');
}

const hostState = (): Promise<string> =>
  host.sh(`ls /sys/class/net; ip netns list; nft list tables; firewall-cmd --list-all-zones; findmnt --raw --output TARGET
    find /var/lib/regent /var/log/regent /run/regent /etc/firewalld 2>/dev/null | sort || true; pgrep -l 'runsv|svlogd|^loader$|dockerd' || true`);

test('the host has a noexec /run, translated messages and a strict umask', async () => {
  assert.match(await host.sh('findmnt --noheadings --output OPTIONS /run; umask; cat /nothing 2>&1 || true'), /noexec[^]*0027\n.*Datei/);
});

describe('up and doctor report the same cause', () => {
  const faults = [
    {
      options: slow,
      fault: 'a program cannot be executed',
      inject: "mv /usr/bin/containerd{,.kept}; echo '#!/missing/interpreter' | install /dev/stdin /usr/bin/containerd",
      repair: 'mv /usr/bin/containerd{.kept,}',
      report: /containerd cannot be executed[^]*containerd: not found/,
    },
    {
      options: {},
      fault: 'the state disk is noexec',
      inject: 'mkdir -p /var/lib/regent; mount -o bind,noexec /var/lib/regent /var/lib/regent',
      repair: 'umount /var/lib/regent; rmdir /var/lib/regent',
      report: /cannot run programs from \/var\/lib\/regent: Permission denied/,
    },
  ];
  for (const { options, fault, inject, repair, report } of faults)
    test(fault, options, async (t) => {
      await host.sh(inject);
      t.after(async () => {
        await regent('down', '--purge');
        await host.sh(repair);
      });
      const { exitCode, stderr } = await attempt('up');
      assert.equal(exitCode, 3, stderr);
      assert.match(stderr, report);
      assert.match(await doctorErrors(), report);
    });

  test('containers cannot start', async (t) => {
    await host.sh("printf '#!/bin/sh\\necho denied by the security policy >&2; exit 1' | install /dev/stdin /usr/local/sbin/runc");
    t.after(() => host.sh('rm /usr/local/sbin/runc'));
    assert.match(await doctorErrors(), /^trial-container: Docker cannot run a container/);
  });
});

describe('with firewalld', () => {
  const usersRules = 'firewall-cmd --add-port=8080/tcp; firewall-cmd --zone=block --add-interface=guests';
  let original: string;
  let jupyterUrl: string;
  const readDescription = (): LocalCluster => JSON.parse(readFileSync(host.path(`/run/regent/${name}/rig.json`), 'utf8')) as LocalCluster;
  const agentReaches = async (address: string, port: number): Promise<boolean> =>
    (await host.run(['ip', 'netns', 'exec', `${name}-agent1`, 'timeout', '3', 'bash', '-c', `: >/dev/tcp/${address}/${port}`])).exitCode ===
    0;

  before(async () => {
    await host.sh('cat | install /dev/stdin /usr/local/sbin/dockerd', { input: likeDocker29 });
    await host.sh(`apt-get update; DEBIAN_FRONTEND=noninteractive apt-get install --yes firewalld; systemctl start firewalld
      ${usersRules}
      systemd-run --quiet busybox httpd -f -p 8081
      mkdir -p /srv/disk ${state}/docker; mount --bind /srv/disk ${state}/docker`);
    assert.match(await host.sh('nft list table inet firewalld'), /flags owner/);
    original = await hostState();
  });

  test('doctor finds no error, and leaves the host as it was', async () => {
    assert.equal(await doctorErrors(), '');
    assert.equal(await hostState(), original);
  });

  test("up serves a notebook, and keeps the user's runtime rules", async () => {
    ({ jupyterUrl } = JSON.parse(await regent('up', '--json')) as { jupyterUrl: string });
    await using jupyter = await JupyterClient.open(host.pid, jupyterUrl);
    await jupyter.assertCellRuns();
    await jupyter.save('kept.txt', 'content');
    assert.equal(await host.sh('firewall-cmd --list-ports'), '8080/tcp\n');
    assert.equal(await host.sh('firewall-cmd --zone=block --list-interfaces'), 'guests\n');
  });

  test("agents reach the control plane, but not the host's other ports", async () => {
    const { hostAddress } = readDescription();
    await host.sh(`: >/dev/tcp/${hostAddress}/8081`);
    assert.deepEqual([await agentReaches(hostAddress, 5050), await agentReaches(hostAddress, 8081)], [true, false]);
  });

  test('the images are on the disk that is mounted at docker', async () => {
    assert.match(await regent('docker', 'info'), /io\.containerd\.snapshotter/);
    assert.match(await host.sh('find /srv/disk -path "*/opt/jupyter/bin/jupyter-lab"'), /snapshots/);
    assert.equal(await host.sh(`find ${state} -path ${state}/docker -prune -o -name jupyter-lab -print`), '');
  });

  test('after a reload, the agents are admitted again and verify passes', async () => {
    await host.sh(`firewall-cmd --reload; ${usersRules}`);
    // In this order, because the bridge gets its zone before that zone gets the rules for the host's ports.
    await until('agents reach each other', () => agentReaches(String(readDescription().agents[1]?.address), 5051), 120_000, 200);
    await until('agents reach the host', () => agentReaches(readDescription().hostAddress, 5050), 120_000, 200);
    await regent('verify');
  });

  test('down restores the firewall, and the next up migrates the images that release 0.3.0 kept outside docker', slow, async () => {
    await regent('docker', 'tag', readDescription().image, 'users-image');
    await regent('down');
    assert.doesNotMatch(await host.sh('firewall-cmd --list-all-zones'), /rule family|interfaces: rg/);
    await host.sh(`mv /srv/disk/containerd-root ${state}/containerd`);
    await regent('up');
    assert.equal(await regent('docker', 'run', '--rm', '--entrypoint=echo', 'users-image', 'runs'), 'runs\n');
    assert.doesNotMatch(await host.sh(`ls ${state}`), /containerd/);
    await using jupyter = await JupyterClient.open(host.pid, jupyterUrl);
    assert.equal(await jupyter.read('kept.txt'), 'content');
  });

  test('down --purge leaves the host as it was', async () => {
    await regent('down', '--purge');
    assert.equal(await hostState(), original);
  });
});
