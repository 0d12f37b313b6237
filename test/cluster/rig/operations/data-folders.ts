/** Data folders on a running cluster, with either containerizer. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { BackupRepository } from '../../../../src/adapters/backup/repository.ts';
import { relocateSettings } from '../../../../src/operations/backup/restore-job.ts';
import type { Output } from '../../../../src/util/output.ts';
import { command } from '../../../../src/util/process.ts';
import { openBrowser } from '../../../browser/visitor.ts';
import { JupyterClient } from '../../../servers/hosts/site/jupyter-client.ts';
import { until } from '../../../support/deadline.ts';
import { mountHanging } from '../../../support/hanging-mount.ts';
import { slow } from '../../../support/tags.ts';
import { follower, inside, leader, usesMesosContainerizer } from '../../attacks/shells.ts';
import { healthy, regent, scratch, tryRegent } from '../test-cluster.ts';

const owner = 41234;
let top = '';
const jupyterUrl = (): Promise<string> => regent('token', '--url');
const applyFolders = (...more: readonly string[]): Promise<string> =>
  regent('apply', '--data', `${top}/data sets`, '--data', `${top}/results:rw`, ...more);

async function untilEverywhere(script: string): Promise<void> {
  for (const { containerId } of (await healthy()).containers)
    await until(script, async () => (await inside(containerId ?? '', script)).status === 0, 20_000, 200);
}

/** Adds a read-only and a writable folder for the enclosing suite. */
function useFolders(): void {
  before(async () => {
    top = mkdtempSync('/srv/regent-test-');
    const script = `umask 022; cd ${top}; chmod 755 .; mkdir "data sets" results; echo 1,2 > "data sets/a.csv"; chown ${owner}:${owner} results`;
    await command('sh', ['-ec', script]);
    assert.match(await applyFolders(), /read-only, as an anonymous user.*writable as the user .*permanent/s);
    await untilEverywhere(`cat "${top}/data sets/a.csv"`);
  });
  after(() => regent('apply', '--unset', 'data').finally(() => rmSync(top, { recursive: true })));
}

function linkAttack(): void {
  test('a link out of a data folder reaches no file of the host, although one inside it works', async () => {
    const links = `echo inner > inner; ln -s "$PWD/inner" control; ln -s ${top}/secret absolute; ln -s ../secret relative`;
    await command('sh', ['-ec', `umask 0; cd ${top}; echo secret > secret; for each in */; do (cd "$each"; ${links}); done`]);
    const container = await follower();
    for (const folder of ['data sets', 'results']) {
      const read = `cd "${top}/${folder}"; cat control absolute relative ../secret`;
      const onHost = await command('setpriv', ['--reuid=1000', '--regid=1000', '--clear-groups', 'sh', '-c', read]);
      assert.equal(onHost, 'inner\nsecret\nsecret\nsecret\n');
      assert.equal((await inside(container, `${read}; echo x | tee absolute relative >&2`)).out, 'inner\n');
    }
    assert.equal(readFileSync(join(top, 'secret'), 'utf8'), 'secret\n');
    await command('sh', ['-ec', `cd ${top}; rm */inner */control */absolute */relative`]);
  });
}

export function dataFolderAttacks(): void {
  useFolders();
  linkAttack();
}

export function dataFolderTests(): void {
  useFolders();
  linkAttack();

  test('a cell and Jupyter read one folder, and write to the other as its owner', async () => {
    await using jupyter = await JupyterClient.open(process.pid, await jupyterUrl(), { slowdown: 4 });
    const results = encodeURI(`Data folders${top}/results`);
    const { id } = JSON.parse(String(await jupyter.request('POST', '/api/kernels', { path: decodeURI(results) })));
    await jupyter.runInKernel(id, `import shutil; print(shutil.copy("${top}/data sets/a.csv", "sales.csv"))`);
    await jupyter.stopKernel(id);
    await jupyter
      .request('POST', '/api/terminals', { cwd: '' })
      .then((body) => jupyter.request('DELETE', `/api/terminals/${JSON.parse(String(body)).name}`));
    const terminal = JSON.parse(String(await jupyter.request('POST', '/api/terminals', { cwd: decodeURI(results) })));
    const ids = (await healthy()).containers.map(({ containerId }) => containerId ?? '');
    const shells = () => Promise.all(ids.map((each) => inside(each, 'readlink /proc/[0-9]*/cwd')));
    await until(
      'the terminal is in the folder',
      async () => (await shells()).some(({ out }) => out.includes(`${top}/results`)),
      20_000,
      200,
    );
    await jupyter.request('DELETE', `/api/terminals/${terminal.name}`);
    assert.equal(await jupyter.read(`${results}/sales.csv`), '1,2\n');
    await jupyter.save(`${results}/sales.csv`, '3,4\n');
    await assert.rejects(jupyter.save(encodeURI(`Data folders${top}/data sets/a.csv`), 'x'), /403/);
    const file = join(top, 'results/sales.csv');
    assert.deepEqual([readFileSync(file, 'utf8'), statSync(file).uid, readdirSync(join(top, 'results'))], ['3,4\n', owner, ['sales.csv']]);
  });

  test('status lists the folders, and logs knows their service', async () => {
    assert.ok((await regent('status')).includes(`\nData      ${top}/data sets, ${top}/results:rw\n`));
    await regent('logs', 'data');
  });

  test('a backup has a link to a folder but none of its files, and a restore names the setting that it omits', slow, async (t) => {
    const access = { location: join(scratch, 'data-backups'), password: randomUUID(), variables: {} };
    const content = randomUUID();
    const container = await follower();
    t.after(() => inside(container, `rm ${top}/results/unsaved /shared/notebooks/linked`));
    assert.equal(
      (await inside(container, `cd /shared/notebooks && ln -s ${top}/results linked && echo ${content} >linked/unsaved`)).status,
      0,
    );
    writeFileSync(join(scratch, 'data-password'), access.password, { mode: 0o600 });
    const options = ['--repository', access.location, '--password-file', join(scratch, 'data-password')];
    await regent('backup', ...options);

    const repository = new BackupRepository(access, t.signal);
    const backup = (await repository.list())[0] ?? assert.fail('no backup');
    const manifest = await repository.readManifest(backup);
    const archive = await buffer(repository.readArchive(backup, manifest));
    assert.deepEqual([archive.includes(`${top}/results`), archive.includes(content)], [true, false]);
    const warnings: string[] = [];
    const output = { err: (text: string): void => void warnings.push(text) } as Output;
    assert.equal(relocateSettings({ manifest, access }, scratch, output).values['data'], undefined);
    assert.ok(warnings.join().includes(`data is not restored. It was "${top}/data sets,${top}/results:rw"`), warnings.join());
  });

  test('JupyterLab browses a folder, and says that a deletion is permanent', slow, async () => {
    await using browser = await openBrowser();
    const page = await browser.newPage({ viewport: { width: 1100, height: 420 } });
    await page.goto(await jupyterUrl());
    const entry = (name: string) => page.locator('.jp-DirListing-itemText').getByText(name, { exact: true });
    for (const name of `Data folders${top}/results`.split('/')) await entry(name).dblclick({ timeout: 60_000 });
    await entry('sales.csv').click();
    await page.keyboard.press('Delete');
    await page.getByText(/permanently delete/).waitFor();
    await page.locator('.jp-Dialog .jp-mod-accept').click();
    await until('the file is deleted', () => !existsSync(join(top, 'results/sales.csv')), 20_000);
  });

  test('a hung folder is named by status, and blocks neither Jupyter, a failover, `down` nor `up`', slow, async (t) => {
    await using _first = await mountHanging(join(top, 'first'));
    await using _second = await mountHanging(join(top, 'second'));
    await applyFolders('--data', `${top}/first,${top}/second`);
    await untilEverywhere(`ls ${top}/second/`);
    await inside(await leader(), `ln -s ${top}/first /shared/notebooks/remote`);
    await using jupyter = await JupyterClient.open(process.pid, await jupyterUrl(), { slowdown: 4 });
    const hung = assert.rejects(jupyter.read('remote/hang-all'), /does not respond/);
    await jupyter.save('during.txt', 'saved');
    assert.match(String(await jupyter.request('GET', '/api/contents')), /during\.txt/);
    await hung;
    assert.match((await tryRegent('status')).stdout, /the data folder ".*first" does not respond/);
    t.diagnostic(await regent('chaos', 'kill-leader'));
    await untilEverywhere(`cat "${top}/data sets/a.csv" && rm -f /shared/notebooks/remote /shared/notebooks/during.txt`);

    // Mesos agents that a test has started do not return with `up`.
    if (usesMesosContainerizer()) return;
    await inside(await follower(), `cat ${top}/second/hang-all >/dev/null 2>&1 &`);
    await regent('down');
    const { exitCode, stdout, stderr } = await tryRegent('up');
    assert.equal(exitCode, 0, stderr);
    assert.match(stdout + stderr, /^Data .*results \(writable.*second" does not respond/ms);
    await untilEverywhere(`cat "${top}/data sets/a.csv"`);
  });

  test('a folder that is removed from the setting leaves the running containers, and keeps its files', async () => {
    await using jupyter = await JupyterClient.open(process.pid, await jupyterUrl(), { slowdown: 4 });
    const { id } = JSON.parse(String(await jupyter.request('POST', '/api/kernels', { path: `Data folders${top}/results` })));
    await jupyter.runInKernel(id, 'held = open("held.txt", "w"); print(held.write("kept"), held.flush())');
    assert.match(await regent('apply', '--data', `${top}/results`), /stop showing .*data sets/);
    await untilEverywhere(`test ! -L "${top}/data sets" && ls ${top}/results/ && ! touch ${top}/results/new`);
    // The kernel survives the remount of its own folder, and enters it again.
    assert.equal(await jupyter.runInKernel(id, 'print(open(held.name).read())'), 'kept\n');
    await jupyter.stopKernel(id);
    assert.equal(readFileSync(join(top, 'data sets/a.csv'), 'utf8'), '1,2\n');
  });
}
