/** Changes the settings of one cluster that starts with the defaults, and then restores it. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { GatewayClient } from '../../../src/adapters/gateway-client.ts';
import { issueCertificate, makeTlsAuthority } from '../../../src/adapters/tls/authority.ts';
import { localApi } from '../../../src/modes/local/access/api.ts';
import { readClusterFiles } from '../../../src/modes/local/access/cluster-files.ts';
import { restartRecordFile } from '../../../src/modes/local/apply/restart-record.ts';
import { pendingChangeFile } from '../../../src/modes/local/apply/watch.ts';
import type { Incident } from '../../../src/domain/monitoring/incidents.ts';
import { clusterPaths, servicesFolder } from '../../../src/modes/local/description.ts';
import { readSavedSettings } from '../../../src/modes/local/settings/saved-settings.ts';
import { serviceNames } from '../../../src/modes/local/host/services.ts';
import { listening } from '../../contract/servers.ts';
import { until } from '../../support/deadline.ts';
import { effectiveValues } from '../../support/effective-settings.ts';
import { freePort } from '../../support/free-ports.ts';
import { apiChangeTests, apiRestartTests } from './operations/api-changes.ts';
import { newClient, privateFile, settingsUnderLoadTests, underLoad } from './operations/apply-settings.ts';
import { hostDatabaseTests } from './operations/databases.ts';
import { healthy, listen, main, name, regent, removeCluster, scratch, startCluster, tryRegent } from './test-cluster.ts';

const services = () => serviceNames(servicesFolder(readClusterFiles(name).cluster));
const state = () => [readSavedSettings(clusterPaths(name), null), readClusterFiles(name).settings, services()];
const hasBegun = () => until('the change has begun', () => existsSync(restartRecordFile(name)), 60_000, 10);
const quotasMib = () =>
  Promise.all(
    [0, 1, 2].map(async (k) => {
      const line = await regent('ssh', '--root', `${name}-${k}`, '--', 'grep ^REGENT_ETCD_QUOTA_BYTES= /etc/regent/etcd.env');
      return Number(line.split('=')[1]) / 2 ** 20;
    }),
  );

before(() => startCluster([]));
after(removeCluster);

test('a bad value, a change of the layout and a dry run change nothing', async (t) => {
  const original = [state(), (await healthy()).pid];
  const server = createServer();
  t.after(() => server.close());
  for (const [args, status, message] of [
    [['--notify', privateFile('bad.yaml', 'webhook: 7')], 2, /notify/],
    [['--backup-repository', join(scratch, 'none')], 2, /needs backup-password-file/],
    [['--metrics', String(await listening(server))], 3, /--metrics: cannot listen/],
    [['--base-url', '/lab/'], 2, /regent down .* and then .*regent up --timezone Asia\/Tokyo --base-url \/lab\/ --name/],
    [['--egress-proxy', 'http://ann:hunter2@127.0.0.1:1', '--dry-run'], 0, /set egress-proxy to http:..…@127.*restart the daemon/s],
  ] as const) {
    const { exitCode, stdout, stderr } = await tryRegent('apply', '--timezone', 'Asia/Tokyo', ...args);
    assert.match(stdout + stderr, message);
    assert.equal(exitCode, status, stderr);
  }
  assert.deepEqual([state(), (await healthy()).pid], original);
});

test('a daemon or a gateway that does not start gets its old settings back, and no request fails', async () => {
  const original = state();
  const issued = issueCertificate(makeTlsAuthority('test'), { subject: name, names: ['127.0.0.1'], uses: ['server'] });
  await underLoad(await regent('token'), async () => {
    for (const [service, flags] of Object.entries({ daemon: ['--mesos-ca'], gateway: ['--tls-cert', '--tls-key'] })) {
      const file = privateFile('vanishing.pem', `${issued.certificate}\n${issued.privateKey}`);
      const applying = tryRegent('apply', ...flags.flatMap((flag) => [flag, file]));
      await hasBegun();
      rmSync(file);
      const { exitCode, stderr } = await applying;
      assert.match(stderr, new RegExp(`rolled back: the service ${service}.* keeps exiting.*has its previous settings`, 's'));
      assert.deepEqual([exitCode, state()], [1, original]);
    }
  });
});

test('a rollback also restores the settings that took effect at once', async (t) => {
  const folder = mkdtempSync('/srv/regent-data-');
  t.after(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o755);
  const inEffect = async () => [
    state(),
    (await healthy()).applied,
    await regent('ssh', `${name}-1`, '--', 'ls -A /data 2>/dev/null; true'),
  ];
  const original = await inEffect();
  const live = ['--egress', 'example.org', '--data', folder, '--kernels', 'leader', '--log-level', 'debug'];
  await underLoad(await regent('token'), async () => {
    const file = privateFile('vanishing.pem', makeTlsAuthority('test').certificate);
    const applying = tryRegent('apply', ...live, '--mesos-ca', file);
    await hasBegun();
    rmSync(file);
    assert.match((await applying).stderr, /rolled back: the service daemon.* keeps exiting.*has its previous settings/s);
  });
  assert.deepEqual(await inEffect(), original);

  const child = spawn(process.execPath, [main, 'apply', '--name', name, ...live, '--cpus', '0.6'], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  t.after(() => child.kill('SIGKILL'));
  await localApi(name).until(({ rollout }) => rollout?.phase === 'canary', { timeoutMs: 120_000 });
  child.kill('SIGKILL');
  assert.deepEqual(state()[0], original[0]?.[0], '`down` would now cancel the whole change');
  // The operator has since asked for this one by itself.
  await regent('apply', '--log-level', 'debug');
  await regent('apply', '--abort');
  await until('the rollback is settled', () => !existsSync(pendingChangeFile(name)), 60_000, 200);
  assert.equal((await healthy()).applied?.logLevel, 'debug');
  await regent('apply', '--unset', 'log-level');
  assert.deepEqual(await inEffect(), original);
});

test('history tells a planned restart of the daemon from a failure', async () => {
  const causeAfter = async (work: () => unknown): Promise<string | undefined> => {
    const incidents = async () => (JSON.parse(await regent('history', '--json')) as { incidents: Incident[] }).incidents;
    const hasRecovered = async (afterId: number) => (await incidents()).some(({ id, outcome }) => id > afterId && outcome === 'recovered');
    const lastId = (await incidents()).at(-1)?.id ?? 0;
    await work();
    await until('the takeover is stored', () => hasRecovered(lastId).catch(() => false), 90_000, 500);
    return (await incidents()).at(-1)?.cause;
  };
  assert.equal(await causeAfter(() => regent('apply', '--timezone', 'Europe/Rome')), 'the active daemon stopped for a planned restart');
  assert.equal(await causeAfter(async () => process.kill((await healthy()).pid, 'SIGKILL')), 'the active daemon stopped unexpectedly');
});

test('a change of the gateway and the daemons is completed without a failed request, although its command is killed', async (t) => {
  const port = await freePort();
  await underLoad(await regent('token'), async () => {
    const change = ['--metrics', `127.0.0.1:${port}`, '--standbys', '1', '--timezone', 'Asia/Tokyo'];
    const child = spawn(process.execPath, [main, 'apply', '--name', name, ...change], { stdio: ['ignore', 'ignore', 'inherit'] });
    t.after(() => child.kill('SIGKILL'));
    await until('a spare gateway exists', () => services().includes('gateway-spare'), 60_000);
    child.kill('SIGKILL');
    await until('the change has ended', () => !existsSync(restartRecordFile(name)), 180_000, 200);
  });
  for (const offset of [0, 1, 2]) assert.match(await (await fetch(`http://127.0.0.1:${port + offset}/metrics`)).text(), /^regent_/m);
  assert.equal(await regent('ssh', `${name}-1`, '--', 'date +%Z'), 'JST');
  assert.match(await regent('config'), /^timezone +set +Asia\/Tokyo$/m);
});

test('TLS is turned on and off, and the standby is removed', async () => {
  await regent('apply', '--tls', '--unset', 'standbys,metrics');
  const gateway = new GatewayClient(listen, readClusterFiles(name).settings['tls-cert'] ?? assert.fail('no certificate'));
  const { status } = await gateway.ask('/.regent/ready');
  await gateway.close();
  assert.deepEqual([status, services().filter((service) => /^(daemon|gateway)/.test(service))], [200, ['daemon', 'gateway']]);
  await regent('apply', '--no-tls');
  assert.equal((await newClient().get('/.regent/ready')).status, 200);
});

test("an aborted change of etcd's settings leaves every member with the old ones", async () => {
  const original = [state(), await quotasMib()];
  const applying = tryRegent('apply', '--etcd-quota', '40');
  const isRolling = async () =>
    (
      await localApi(name)
        .status()
        .catch(() => null)
    )?.rollout?.phase === 'rolling';
  await until('one container has the change', isRolling, 180_000, 100);
  await regent('apply', '--abort');
  assert.match((await applying).stderr, /rolled back: aborted by an operator.*has its previous settings/s);
  assert.deepEqual([state(), await quotasMib()], original);
});

test('settings that etcd and Jupyter read as they start reach every container in one rollout, without a failed request', async () => {
  const [origin, token] = ['https://app.example.org', await regent('token')];
  const change = ['--etcd-quota', '48', '--allow-origin', origin, '--mem', '900', '--kernels', 'spread'];
  const { rollout } = await healthy();
  await underLoad(token, () => regent('apply', ...change));
  assert.deepEqual(await quotasMib(), [48, 48, 48]);
  assert.partialDeepStrictEqual(await healthy(), { rollout: { id: (rollout?.id ?? 0) + 1 }, applied: { memMib: 900, kernels: 'spread' } });
  assert.partialDeepStrictEqual(state()[0], { settings: { mem: '900', 'etcd-quota': '48', kernels: 'spread' } });
  assert.equal((await newClient().withToken(token).get('api/me', { origin })).headers['access-control-allow-origin'], origin);
  assert.equal(await regent('apply', ...change), 'Nothing to change.');
});

settingsUnderLoadTests();

test('a restored cluster has the settings of its original', async () => {
  const original = await effectiveValues(regent, /^(stall-ms|notify)$/);
  assert.partialDeepStrictEqual(original, { 'egress-mode': 'routed' });
  const repository = ['--repository', join(scratch, 'backups'), '--password-file', privateFile('password', 'horse')];
  await regent('backup', ...repository);
  await regent('down', '--purge');
  await regent('restore', ...repository);
  assert.deepEqual(await effectiveValues(regent, /^(stall-ms|notify)$/), original);
});

hostDatabaseTests();
apiChangeTests();
apiRestartTests();
