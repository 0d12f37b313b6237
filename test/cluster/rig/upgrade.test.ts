/** Upgrades of the last release while users work. The journey step `local/upgrade` has the plain case. The tests of a cluster run in order. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Job } from '../../../src/domain/jobs/job.ts';
import { commandVersion } from '../../../src/host/versions/manifest.ts';
import { clusterPaths, servicesFolder } from '../../../src/modes/local/description.ts';
import { servicePid } from '../../../src/modes/local/host/services.ts';
import { restartMarker } from '../../../src/modes/local/upgrade/record.ts';
import { runningVersion } from '../../../src/modes/local/versions/running.ts';
import type { UpgradePlan } from '../../../src/operations/upgrade-plan.ts';
import { withLock } from '../../../src/util/lock.ts';
import { command } from '../../../src/util/process.ts';
import { singleQuote } from '../../../src/util/shell.ts';
import { thisCheckout } from '../../servers/hosts/test-host.ts';
import { writeNotebook } from '../../support/job-notebooks.ts';
import { asUser, put, read } from './lifecycle/etcd-client.ts';
import { underLoad } from './operations/apply-settings.ts';
import { createDisk, openJupyter } from './storage-folder/disk.ts';
import { healthy, listen, name, regent, removeCluster, tryRegent } from './test-cluster.ts';
import { awaitFile, kernelOf, releasedCommand, runIn, startLongCell, startUpgrade, untilStarted } from './upgrade/commands.ts';

const checkout = { program: join(thisCheckout, 'regent'), env: process.env };
const pidOf = (service: string): number | null => servicePid(servicesFolder({ runDir: clusterPaths(name).run }), service);
const state = (): unknown => [runningVersion(name), pidOf('daemon'), pidOf('gateway'), existsSync(restartMarker(name))];

after(removeCluster);

describe('a cluster on GlusterFS, with kernels in several containers', () => {
  const notebooks = ['a.ipynb', 'b.ipynb', 'c.ipynb'];
  const hostsWithKernels = async (): Promise<number> =>
    (await healthy()).containers.filter(({ kernels = [] }) => kernels.length > 0).length;
  let released: typeof regent;

  before(async () => {
    released = await releasedCommand();
    await released('up', '--listen', listen, '--kernels', 'spread');
    await using jupyter = await openJupyter();
    for (const path of notebooks) assert.equal(await runIn(jupyter, path, `own = "${path}"`), '');
    await put('app/key', 'value');
  });
  after(() => regent('down', '--purge', '--force'));

  test('without room for the copy, the upgrade says what is missing and changes nothing', async (t) => {
    await asUser('head -c 3M /dev/urandom >/shared/notebooks/data.bin');
    const disk = join(clusterPaths(name).state, 'storage');
    await command('mount', ['--mkdir', '-t', 'tmpfs', '-o', 'size=1m', 'small', disk]);
    t.after(() => command('umount', [disk]));
    const earlier = state();
    const { exitCode, stderr } = await tryRegent('upgrade');
    assert.equal(exitCode, 3, stderr);
    assert.match(stderr, /need \d+ MiB more free space.*Nothing was changed/s);
    assert.deepEqual([state(), readdirSync(disk)], [earlier, []]);
  });

  test('Ctrl-C during the wait for a job leaves the cluster as it was, and the job finishes', async () => {
    await using jupyter = await openJupyter();
    await asUser(writeNotebook('slow.ipynb', awaitFile('slow')));
    await released('jobs add', 'slow.ipynb');
    const run = released('jobs run', 'slow', '--wait');
    await untilStarted(jupyter, 'slow');
    const earlier = state();
    await using upgrade = startUpgrade(checkout);
    await upgrade.prints(/waiting .*job slow/);
    assert.equal((await upgrade.kill('SIGINT')).exitCode, 130);
    assert.deepEqual(state(), earlier);
    await jupyter.save('slow.go', '');
    await run;
    assert.ok((await hostsWithKernels()) > 1);
  });

  test('the upgrade waits for a kernel that cannot be saved, and for a cell that starts after the save', async () => {
    await using jupyter = await openJupyter();
    const folder = '/shared/home/.local/share/jupyter/kernels/plain';
    const source = readFileSync(join(thisCheckout, 'test/jupyter/features/outputs/plain_kernel.py'), 'utf8');
    const spec = {
      argv: ['/opt/jupyter/bin/python', `${folder}/kernel.py`, '{connection_file}'],
      display_name: 'Plain',
      language: 'plain',
    };
    await asUser(
      `mkdir -p ${folder}; cd ${folder}; printf %s ${singleQuote(source)} >kernel.py; echo '${JSON.stringify(spec)}' >kernel.json`,
    );
    const plain = await kernelOf(jupyter, 'plain.ipynb', 'plain');
    await jupyter.runInKernel(plain, 'say hello');

    await using upgrade = startUpgrade(checkout);
    await upgrade.prints(/waiting .*plain\.ipynb/);
    // The lock holds the upgrade between its wait and the stop of the gateway.
    await withLock(name, 30_000, async () => {
      await jupyter.stopKernel(plain);
      await upgrade.reaches('it has recorded the stop', () => existsSync(restartMarker(name)));
      await startLongCell(jupyter, 'a.ipynb');
    });
    await upgrade.prints(/waiting .*a\.ipynb/);
    await upgrade.reaches('it has cancelled the stop', () => !existsSync(restartMarker(name)));
    await healthy();
    assert.equal(await runIn(jupyter, 'late.ipynb', 'own = "late.ipynb"'), '');
    await asUser('touch /shared/notebooks/a.ipynb.go');
    await upgrade.reaches('it has stopped the gateway', () => pidOf('gateway') === null);
  });

  test('after that killed command, `up` serves the old version again', async () => {
    await regent('up');
    assert.notEqual(runningVersion(name), commandVersion());
    await using jupyter = await openJupyter();
    assert.equal(await runIn(jupyter, 'b.ipynb', 'later = own; print(later)'), 'b.ipynb\n');
    await using upgrade = startUpgrade(checkout);
    await upgrade.reaches('it has stopped the gateway', () => pidOf('gateway') === null);
  });

  test('`upgrade` continues such a command, and `up` one that has stopped the cluster, with all variables and keys', async () => {
    await using upgrade = startUpgrade(checkout);
    await upgrade.prints(/✓ services, mounts/);
    await upgrade.kill();
    await regent('up');
    assert.equal(runningVersion(name), commandVersion());
    assert.doesNotMatch(JSON.stringify(JSON.parse(await regent('status', '--json')).processes), /gluster|brick|share-/);
    await using jupyter = await openJupyter();
    for (const path of [...notebooks, 'late.ipynb']) assert.equal(await runIn(jupyter, path, 'print(own)'), `${path}\n`);
    assert.equal(await runIn(jupyter, 'a.ipynb', 'print(result)'), 'finished\n');
    assert.equal(await runIn(jupyter, 'b.ipynb', 'print(later)'), 'b.ipynb\n');
    assert.ok((await hostsWithKernels()) > 1, 'all kernels were restored into one container');
    assert.equal(await read('app/key'), 'value');
    assert.partialDeepStrictEqual((JSON.parse(await regent('jobs show', 'slow', '--json')) as { job: Job }).job.runs, [
      { status: 'succeeded' },
    ]);
  });
});

describe('a cluster with `--storage PATH`', () => {
  const cleanup = new AsyncDisposableStack();
  after(() => cleanup.disposeAsync());

  test('is told that terminals will stop, and is upgraded without a failed request', async () => {
    const folder = await createDisk('3G', cleanup);
    cleanup.defer(async () => {
      await regent('down', '--purge', '--force');
    });
    const released = await releasedCommand();
    await released('up', '--listen', listen, '--storage', folder);
    await using jupyter = await openJupyter();
    assert.equal(await runIn(jupyter, 'work.ipynb', 'rates = {"a": 41}'), '');

    const { strategy, notes } = JSON.parse(await regent('upgrade', '--dry-run', '--json')) as UpgradePlan;
    assert.equal(strategy, 'rolling');
    assert.match(notes.join('\n'), /Terminals and SSH logins will stop/);
    await underLoad(await regent('token'), () => regent('upgrade'));
    assert.equal(runningVersion(name), commandVersion());
    assert.equal(await runIn(jupyter, 'work.ipynb', 'print(rates["a"] + 1)'), '42\n');
  });
});
