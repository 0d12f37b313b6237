/** etcd's CPU priority and the start-up waits, with real cgroups and runit. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import {
  cgroupFolders,
  cgroupsOf,
  clusterPids,
  createServicesCgroup,
  etcdCgroup,
  hierarchies,
  removeCgroups,
} from '../../src/modes/local/host/cgroups.ts';
import { servicesFolder } from '../../src/modes/local/description.ts';
import { prioritizeEtcd } from '../../src/modes/local/host/cpu-priority.ts';
import { terminateProcesses } from '../../src/modes/local/host/processes.ts';
import { awaitReady } from '../../src/modes/local/host/service-logs.ts';
import {
  addService,
  servicePid,
  startService,
  stopService,
  stopSupervisors,
  superviseServices,
} from '../../src/modes/local/host/services.ts';
import { tryRead } from '../../src/util/files.ts';
import { clusterName } from '../support/cluster-name.ts';
import { until } from '../support/deadline.ts';
import { skipUnless } from '../support/prerequisites.ts';

const spin = 'while :; do :; done';
const namedEtcd = "sh -c 'printf etcd >/proc/$$/comm; kill -STOP $$'";
const scripts = {
  etcd: `exec ${namedEtcd}`,
  'users-etcd': `exec setpriv --reuid=1000 ${namedEtcd}`,
  slow: `timeout 2 sh -c '${spin}'; touch ready; exec sleep 600`,
  stuck: 'exec sleep 600',
  kernel: `exec nice -n 10 sh -c '${spin}'`,
  spinning: spin,
  crashing: 'exit 1',
};
const cpuV1 = hierarchies().find(({ version, hasCpu }) => version === 1 && hasCpu);

describe("a local cluster's processes", { skip: skipUnless(process.getuid?.() === 0, 'needs root') }, () => {
  const name = clusterName('cpu');
  const runDir = mkdtempSync('/var/tmp/regent-cpu-');
  const cluster = { name, runDir, logDir: join(runDir, 'logs') };
  const services = servicesFolder(cluster);

  async function start(context: TestContext, service: keyof typeof scripts): Promise<void> {
    context.after(() => stopService(services, service));
    await startService(services, service);
  }
  const procFile = (service: string, file: string): string => tryRead(`/proc/${servicePid(services, service)}/${file}`) ?? '';

  before(async () => {
    mkdirSync(services);
    for (const [service, line] of Object.entries(scripts)) addService(services, cluster.logDir, { name: service, run: [line] });
    await superviseServices(services, createServicesCgroup(name));
  });
  after(async () => {
    await stopSupervisors(services);
    await terminateProcesses(() => clusterPids(name));
    await until('the cgroups are removed', () => {
      for (const group of cgroupsOf(name)) removeCgroups(group);
      return cgroupsOf(name).flatMap(cgroupFolders).length === 0;
    });
    rmSync(runDir, { recursive: true });
  });

  test("only Regent's etcd gets the high weight, and only where it keeps its other cgroups", async (context) => {
    const all = ['etcd', 'users-etcd', 'stuck'] as const;
    for (const service of all) await start(context, service);
    await until('they run', () => all.map((service) => procFile(service, 'comm')).join('') === 'etcd\netcd\nsleep\n');
    const original = procFile('etcd', 'cgroup');

    const withMemory = join(runDir, 'cpu,memory');
    mkdirSync(join(withMemory, `regent-${name}`), { recursive: true });
    writeFileSync(join(withMemory, `regent-${name}/cgroup.procs`), `${servicePid(services, 'etcd')}\n`);
    writeFileSync(join(withMemory, `regent-${name}/memory.stat`), '');
    for (const version of [1, 2] as const) prioritizeEtcd(name, [{ path: withMemory, version, hasCpu: true }]);
    assert.ok(!existsSync(join(withMemory, etcdCgroup(name))));

    prioritizeEtcd(name);
    const moved = original.replace(/^(\d+:cpu[:,].*)regent-.*\/services$/m, `$1${etcdCgroup(name)}`);
    assert.deepEqual(
      all.map((service) => procFile(service, 'cgroup')),
      [moved, original, original],
    );
    if (cpuV1 === undefined) return;
    assert.notEqual(moved, original);
    assert.equal(readFileSync(join(cpuV1.path, etcdCgroup(name), 'cpu.shares'), 'utf8'), '200000\n');
    assert.ok(cgroupsOf(name).includes(etcdCgroup(name)), '`down` removes it');
  });

  test('a service that is still working is awaited beyond its timeout', async (context) => {
    await start(context, 'slow');
    await assert.doesNotReject(awaitReady(cluster, 'slow', () => existsSync(join(services, 'slow/ready')), 500));
  });

  test('a busy kernel does not prolong the wait for a stuck service', { timeout: 120_000 }, async (context) => {
    await start(context, 'kernel');
    await start(context, 'stuck');
    await assert.rejects(
      awaitReady(cluster, 'stuck', () => false, 500),
      /stuck is not ready after \d+ s/,
    );
  });

  test('a crash loop ends the wait, although the cluster is busy', { timeout: 120_000 }, async (context) => {
    await start(context, 'spinning');
    await start(context, 'crashing');
    await assert.rejects(
      awaitReady(cluster, 'crashing', () => false, 500),
      /crashing exited with status 1/,
    );
  });
});
