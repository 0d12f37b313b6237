/** What `up` reports when a service under real runit does not start. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { servicesFolder } from '../../src/modes/local/description.ts';
import { findProgram } from '../../src/host/checks/host.ts';
import { terminateProcesses, processesWorkingIn } from '../../src/modes/local/host/processes.ts';
import { awaitReady, logTail } from '../../src/modes/local/host/service-logs.ts';
import { addService, stopSupervisors, startService, superviseServices } from '../../src/modes/local/host/services.ts';
import { until } from '../support/deadline.ts';
import { skipUnless } from '../support/prerequisites.ts';

describe('a service that does not start', { skip: skipUnless(findProgram('runsvdir') !== undefined, 'needs runit') }, () => {
  const runDir = mkdtempSync('/var/tmp/regent-services-');
  const cluster = { name: `services${process.pid}`, runDir, logDir: join(runDir, 'logs') };
  const services = servicesFolder(cluster);
  const start = (service: string): Promise<void> =>
    startService(services, service).then(() => awaitReady(cluster, service, () => false, 60_000));

  before(async () => {
    mkdirSync(services);
    writeFileSync(join(runDir, 'program'), '');
    addService(services, cluster.logDir, { name: 'script', command: ['sleep', '60'] });
    addService(services, cluster.logDir, { name: 'program', command: [join(runDir, 'program')] });
    addService(services, cluster.logDir, { name: 'crash', run: ['kill -ILL $$'] });
    addService(services, cluster.logDir, { name: 'unlogged', run: ['exit 7'] });
    chmodSync(join(services, 'script/run'), 0o644);
    rmSync(join(cluster.logDir, 'unlogged'), { recursive: true });
    await superviseServices(services, []);
  });
  after(async () => {
    await stopSupervisors(services);
    await terminateProcesses(() => processesWorkingIn(services));
    rmSync(runDir, { recursive: true });
  });

  test('has a script that cannot be executed', () => assert.rejects(start('script'), /script cannot be executed[^]*access denied/));

  test('has a program that cannot be executed', () => assert.rejects(start('program'), /program cannot be executed[^]*Permission denied/));

  test('dies without output', async () => {
    await startService(services, 'crash');
    await until('the signal is reported', () => logTail(cluster, 'crash').includes('killed by SIGILL'));
  });

  test('has a logger that cannot start', async () => {
    await startService(services, 'unlogged');
    await until('both are reported', () =>
      ['unable to open log directory', 'status 7'].every((text) => logTail(cluster, 'unlogged').includes(text)),
    );
  });

  test('has a supervisor that cannot join its cgroup', async () => {
    const other = join(runDir, 'other');
    await assert.rejects(superviseServices(other, [join(runDir, 'missing/cgroup.procs')]), /cgroup\.procs: No such file or directory/);
  });
});
