/** Metrics, alerts, readiness, token rotation and certificate renewal on a running cluster. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { WebSocket } from 'ws';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { issueCertificate, makeTlsAuthority } from '../../../../src/adapters/tls/authority.ts';
import { ownCertificate } from '../../../../src/adapters/tls/own-certificate.ts';
import { getMetrics } from '../../../../src/api/routes/monitoring.ts';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import type { Readiness } from '../../../../src/domain/monitoring/readiness.ts';
import { clusterPaths, servicesFolder } from '../../../../src/modes/local/description.ts';
import { startService, stopService } from '../../../../src/modes/local/host/services.ts';
import { rules } from '../../../support/alert-rules.ts';
import { ask, type Answer } from '../../../contract/gateway/fixtures.ts';
import { until, within } from '../../../support/deadline.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { healthy, listen, name, regent, tryRegent } from '../test-cluster.ts';
import { startPrometheus, type Prometheus } from './prometheus.ts';
import { localApi } from '../../../../src/modes/local/access/api.ts';

const metricsPorts = await freePorts(3);
/** What these tests need of `up`, besides scheduled backups. */
export const monitoringOptions = ['--metrics', `127.0.0.1:${metricsPorts[0]}`, '--standbys', '1', '--tls'];

const tls = ownCertificate(join(clusterPaths(name).state, 'tls'));
const ca = (): Buffer => readFileSync(tls.authority);

/** @param url absolute, or a path at the gateway */
function request(url: string, options: Parameters<typeof ask>[2] = {}): Promise<Answer> {
  const { port, pathname, search } = new URL(url, `https://${listen}`);
  return ask(Number(port), pathname + search, { ca: ca(), ...options });
}

/** Waits until `status --check` gives this reason, with the matching exit status. */
async function checkReports(reason: Readiness['reason']): Promise<void> {
  const check = async (): Promise<boolean> => {
    const { exitCode, stdout } = await tryRegent('status', '--check', '--json');
    const readiness = JSON.parse(stdout) as Readiness;
    assert.equal(exitCode, readiness.reason === null ? 0 : 1);
    return readiness.reason === reason;
  };
  await until(`status --check reports ${reason ?? 'ready'}`, check, 60_000, 250);
}

async function containerIds(role: 'leader' | 'follower'): Promise<readonly string[]> {
  return (await healthy()).containers.filter(({ etcdMember }) => etcdMember === role).map(({ containerId }) => containerId ?? '');
}

export function monitoringTests(): void {
  let prometheus: Prometheus;
  before(async () => (prometheus = await startPrometheus(metricsPorts)));
  after(() => prometheus.stop());

  test('a certificate that is about to expire is renewed, and gateway and inspector serve it without a restart', async () => {
    const { inspector } = await healthy();
    // The state that an earlier release leaves after two years. Its renewal needs a new CA, which shows what each server has loaded.
    const authority = makeTlsAuthority(`Regent ${name}`, 86_400_000);
    const expiring = issueCertificate(authority, { subject: 'Jupyter', names: ['127.0.0.1'], uses: ['server'] });
    writeFileSync(tls.authority, authority.certificate);
    writeFileSync(tls.key, expiring.privateKey);
    writeFileSync(tls.cert, expiring.certificate);
    await until('the daemon renews it', () => readFileSync(tls.cert, 'utf8') !== expiring.certificate);
    for (const url of ['/api', `${inspector}healthz`]) await until(`${url} has it`, () => request(url).catch(() => null), 20_000, 100);
  });

  test('rotate --token revokes tokens, cookies and WebSockets, keeps kernels, and survives both kinds of failover', async () => {
    type Urls = Readonly<Record<'token' | 'jupyterUrl' | 'inspectorUrl', string>>;
    const rotate = async (): Promise<Urls> => JSON.parse(await regent('rotate', '--token', '--json')) as Urls;
    const logIn = async (url: string): Promise<string> =>
      ((await request(url)).headers['set-cookie'] ?? []).map((line) => line.split(';')[0]).join('; ');
    const old = await rotate();
    const oldCookie = await logIn(old.jupyterUrl);
    const { id } = JSON.parse((await request(`/api/kernels?token=${old.token}`, { method: 'POST' })).body) as { id: string };
    const kernel = `wss://${listen}/api/kernels/${id}/channels`;
    await runCell(`${kernel}?token=${old.token}`, 'kept = 42', false, { ca: ca() });
    const socket = new WebSocket(kernel, { ca: ca(), headers: { cookie: oldCookie } });
    await within('the WebSocket opens', once(socket, 'open'));
    const closed = once(socket, 'close');

    const fresh = await rotate();
    const freshCookie = await logIn(fresh.jupyterUrl);
    const statuses = ({ token, inspectorUrl }: Urls, cookie: string): Promise<number[]> =>
      Promise.all(
        [request(`/api/me?token=${token}`), request('/api/me', { headers: { cookie } }), request(inspectorUrl)].map(
          async (answer) => (await answer).status,
        ),
      );
    const assertRotated = async (): Promise<void> => {
      assert.deepEqual(await statuses(old, oldCookie), [403, 403, 401]);
      assert.deepEqual(await statuses(fresh, freshCookie), [200, 200, 303]);
    };
    await assertRotated();
    await within('the WebSocket closes', closed);
    assert.equal(await runCell(`${kernel}?token=${fresh.token}`, 'print(kept)', false, { ca: ca() }), '42\n');

    process.kill((await healthy()).pid, 'SIGKILL');
    const leader = await containerIds('leader');
    await regent('docker', 'kill', ...leader);
    await healthy(leader);
    await assertRotated();
    await prometheus.until('sum(regent_failovers_total) >= 1');
  });

  test('Prometheus scrapes both daemons and the gateway, and finds every metric that the alert rules use', async () => {
    await prometheus.until('sum(up{job="regent"}) == 3 and sum(regent_daemon_active) == 1 and min(regent_collector_success) == 1');
    for (const metric of rules.flatMap(({ expr }) => expr.match(/regent_\w+/g) ?? []))
      await prometheus.until(`${metric}{cluster="${name}"}`);
    await prometheus.until('count(regent_etcd_used_bytes > 0) == 3');
    execFileSync('promtool', ['check', 'metrics'], { input: await localApi(name).call(getMetrics, undefined) });
  });

  test('with a store down the cluster stays ready, and the metrics show it and the objects that lack a copy', async () => {
    const { cluster } = readClusterFiles(name);
    await stopService(servicesFolder(cluster), 'ceph-osd-agent3');
    try {
      await regent('ssh', `${name}-0`, 'mkdir /shared/heal && for k in $(seq 20); do echo $k > /shared/heal/$k; done');
      await checkReports(null);
      await prometheus.until('regent_storage_replica_online{host="agent3"} == 0');
      await prometheus.until('sum(max by (host) (regent_storage_heal_pending_entries)) >= 20');
    } finally {
      await startService(servicesFolder(cluster), 'ceph-osd-agent3');
    }
  });

  test('without a quorum the alert fires and readiness fails, while status and the health route succeed', async () => {
    const followers = await containerIds('follower');
    await prometheus.until('regent_etcd_has_quorum == 1');
    await regent('docker', 'pause', ...followers);
    try {
      await prometheus.until(`ALERTS{alertname="RegentQuorumLost",alertstate="firing",cluster="${name}"}`);
      await checkReports('quorum_lost');
      assert.equal((await request('/.regent/ready')).status, 503);
      assert.equal((await request('/.regent/health')).status, 200);
      assert.match(await regent('status'), /: unavailable/);
    } finally {
      await regent('docker', 'unpause', ...followers);
    }
    await healthy();
  });

  test('while paused, status --check notices an unwritable share, a frozen Jupyter and a stopped gateway', async () => {
    const [leader = ''] = await containerIds('leader');
    const inLeader =
      (...command: readonly string[]) =>
      (): Promise<string> =>
        regent('docker', 'exec', leader, ...command);
    const services = servicesFolder(readClusterFiles(name).cluster);
    await regent('pause');
    try {
      for (const [reason, inject, repair] of [
        ['storage_unwritable', inLeader('chmod', 'u-w', '/shared/notebooks'), inLeader('chmod', 'u+w', '/shared/notebooks')],
        ['jupyter_unresponsive', inLeader('sv', 'pause', 'jupyter'), inLeader('sv', 'cont', 'jupyter')],
        ['gateway_unreachable', () => stopService(services, 'gateway'), () => startService(services, 'gateway')],
      ] as const) {
        await inject();
        try {
          await checkReports(reason);
        } finally {
          await repair();
        }
      }
      await checkReports(null);
    } finally {
      await regent('resume');
    }
  });

  test('after the repairs, the heal backlog drains and the quorum alert resolves', async () => {
    await healthy();
    await prometheus.until('max(regent_storage_heal_pending_entries) == 0 unless on () ALERTS{alertname="RegentQuorumLost"}');
  });
}
