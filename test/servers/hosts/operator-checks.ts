/** Operator commands against a deployed cluster, from the workstation and on the hosts. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DeploymentStatus } from '../../../src/domain/monitoring/host-health.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { hostPaths, unitName } from '../../../src/modes/servers/paths.ts';
import { until } from '../../support/deadline.ts';
import { assertSections, missingFrom } from '../../support/report.ts';
import { tracesIn } from '../../cluster/rig/find-secrets.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { Server } from './site/site.ts';

export interface DeployedStatus extends ClusterStatus {
  readonly deployment: DeploymentStatus;
  readonly isRedundant: boolean;
  readonly problems: readonly string[];
}

export const statusOf = (cluster: DeployedCluster): Promise<DeployedStatus> => cluster.status() as Promise<DeployedStatus>;

export const cacheFiles = ({ site, name }: DeployedCluster): readonly string[] =>
  globSync(join(site.workstation.home, '.cache/regent/deployments', name, '*.json'));

export async function onWorkstation({ site }: DeployedCluster, ...argv: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await site.workstation.run(argv, { timeoutMs: 180_000 });
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout.trim();
}

export async function assertFails(cluster: DeployedCluster, args: readonly string[], status: number, message: RegExp): Promise<void> {
  const { exitCode, stdout, stderr } = await cluster.attempt(...args);
  assert.match(stdout + stderr, message);
  assert.equal(exitCode, status);
}

interface Running extends AsyncDisposable {
  /** Waits for output that follows the previous match. */
  prints(pattern: RegExp): Promise<string>;
}

/** Starts a command that runs until it is disposed of. */
export function start(cluster: DeployedCluster, ...args: string[]): Running {
  const child = cluster.site.workstation.spawn(['sh', '-c', '"$@" 2>&1 & cat >/dev/null; kill $!', 'sh', ...cluster.argv(...args)]);
  const exited = once(child, 'exit');
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  return {
    async prints(pattern) {
      const match = await until('the output', () => pattern.exec(output), 120_000).catch(() =>
        assert.fail(`no ${pattern} in: ${output.slice(-2_000)}`),
      );
      output = output.slice(match.index + match[0].length);
      return match[0];
    },
    async [Symbol.asyncDispose]() {
      child.stdin.end();
      await exited;
    },
  };
}

/** Logs in as a browser does. */
export async function assertInspector(cluster: DeployedCluster, url: string): Promise<void> {
  assert.match(await onWorkstation(cluster, 'curl', '-fsSL', '--cookie', '', url), /<script/);
}

/** Needs a healthy cluster, and restarts nothing. */
export async function checkOperatorCommands(cluster: DeployedCluster): Promise<void> {
  const { name, site, launcher } = cluster;
  const token = new URL(cluster.url).searchParams.get('token');

  for (const file of cacheFiles(cluster)) rmSync(file);
  const { deployment, host: active, containers, problems, isRedundant } = await statusOf(cluster);
  assert.deepEqual({ problems, isRedundant }, { problems: [], isRedundant: true });
  assert.deepEqual(
    cacheFiles(cluster).map((file) => statSync(file).mode & 0o777),
    [0o600],
  );
  for (const server of site.servers) {
    const { report } = deployment.hosts.find((host) => host.name === server.name) ?? assert.fail(server.name);
    assert.equal(report?.hasFloatingAddress, (await server.host.sh('ip -4 address')).includes(` ${deployment.floatingAddress}/`));
    assert.equal(report?.isDaemonActive, server.name === active);
  }
  assert.equal(await onWorkstation(cluster, launcher, 'token', '--name', name), token);
  assert.equal(await cluster.run('status', '--check'), 'ready\n');
  const address = await onWorkstation(cluster, launcher, 'ssh', '--name', name, `${name}-1`, 'hostname', '-I');
  assert.equal(address, containers.find((container) => container.name === `${name}-1`)?.address);
  await onWorkstation(cluster, 'sh', '-c', 'echo hunter22 | "$0" secrets set CHECKED --name "$1"', launcher, name);
  assert.equal(await onWorkstation(cluster, launcher, 'ssh', '--name', name, `${name}-1`, 'printenv', 'CHECKED'), 'hunter22');

  await onWorkstation(cluster, 'sh', '-c', 'echo copied >in.txt');
  await cluster.run('cp', 'in.txt', ':copied.txt');
  await cluster.run('cp', ':copied.txt', 'out.txt');
  writeFileSync(join(site.workstation.home, 'cluster.ssh'), await cluster.run('ssh-config'));
  const read = `cat out.txt; ssh -F cluster.ssh ${name}-1 cat /shared/notebooks/copied.txt`;
  assert.equal(await onWorkstation(cluster, 'sh', '-c', read), 'copied\ncopied');

  const logs = await cluster.run('logs', 'daemon');
  for (const server of site.servers) assert.match(logs, new RegExp(`Z ${server.name} daemon: .*daemon started`));
  assert.doesNotMatch(logs, /^\S+ \S+ gateway: /m);
  await assertFails(cluster, ['logs', 'host1/*'], 2, /unknown service "\*"\n.*gateway/);
  await assertFails(cluster, ['down'], 2, /regent undeploy/);

  await using inspector = start(cluster, 'inspect');
  await assertInspector(cluster, await inspector.prints(/http:\/\/127\.0\.0\.1:\S+(?=\n)/));
  assert.match(await cluster.run('snapshot'), /^snapshot .*revision \d+/);

  const standby = site.servers.findLast((server) => server.name !== active) ?? assert.fail();
  const text = await standby.host.sh('/usr/local/bin/regent status');
  assert.match(text, new RegExp(`^${active} .*daemon \\(active\\)`, 'm'));
  assert.equal(/embedded Mesos/.test(text), deployment.mesos === 'embedded');
  assert.match(await standby.host.sh(`/usr/local/bin/regent logs ${active}/daemon --lines 1`), new RegExp(`^\\S+ ${active} daemon: `));
}

/** The secrets of the first host are planted in its journal, and the last host refuses SSH. */
export async function checkReport(cluster: DeployedCluster): Promise<void> {
  const { host } = cluster.site.server(1);
  const stored = JSON.parse(readFileSync(host.path(hostPaths(cluster.name).secrets), 'utf8')) as Record<string, string>;
  const secrets = { ...stored, token: new URL(cluster.url).searchParams.get('token') ?? assert.fail('the URL has no token') };
  // logger reads one field per line, and joins the messages.
  const lines = [...Object.values(secrets), 'planted above'].flatMap((text) => text.match(/.+/g) ?? []).map((line) => `MESSAGE=${line}\n`);
  await host.sh('logger --journald; journalctl --sync', {
    input: `OBJECT_SYSTEMD_UNIT=${unitName(cluster.name, 'daemon')}\n${lines.join('')}`,
  });
  const last = cluster.site.server(3);
  await last.host.sh('systemctl stop ssh');
  const { exitCode, stdout: report, stderr } = await cluster.attempt('report', '-', '--timeout', '5m');
  await last.host.sh('systemctl start ssh');
  assert.equal(exitCode, 0, stderr);
  assertSections(report, {
    status: /^host3 /m,
    events: /"code":/,
    settings: /^floating-address /m,
    doctor: /^error +host3 +host3 is unreachable/m,
    'daemon log': /planted above/,
    'all logs': /Z host2 \S+: /,
  });
  assert.deepEqual(missingFrom(report).match(/^ {2}\S.*?:.*?:/gm), [
    '  daemon log: no logs from host3:',
    '  all logs: no logs from host3:',
  ]);
  assert.deepEqual(tracesIn(secrets, { report }, []), []);
}

/** `lost` is a control host without power. */
export async function checkWithHostDown(cluster: DeployedCluster, lost: Server): Promise<void> {
  for (const file of cacheFiles(cluster)) rmSync(file);
  const [text, logs] = await Promise.all([cluster.run('status'), cluster.attempt('logs', 'gateway', '--lines', '1')]);
  assert.match(text, /redundancy is lost/);
  assert.match(text, new RegExp(`${lost.name} is unreachable.*replace it`));
  assert.match(text, new RegExp(`^Address .* on (?!${lost.name})host\\d$`, 'm'));
  assert.match(logs.stderr, new RegExp(`no logs from ${lost.name}`));
  assert.equal(logs.stdout.match(/^\S+ host\d gateway: /gm)?.length, 2);
}
