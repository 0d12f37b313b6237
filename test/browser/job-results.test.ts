/** What jobs report on a cluster with real libraries, and how their reports compare with JupyterLab in Chromium. */
import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Page } from 'playwright-core';
import type { JobRun } from '../../src/domain/jobs/job.ts';
import { command } from '../../src/util/process.ts';
import { listen, name, regent, removeCluster, scratch, startCluster, tryRegent } from '../cluster/rig/test-cluster.ts';
import { provideWheels } from '../fixtures/wheels.ts';
import { newPage, openOfflineBrowser } from '../jupyter/features/users/pages.ts';
import { until } from '../support/deadline.ts';
import { notebookOf } from '../support/job-notebooks.ts';
import { capture } from './tutorial-steps.ts';

const recipe = capture(
  /^## Show Chinese text in plots\n([^]+?)^## /m,
  readFileSync(join(import.meta.dirname, '../../docs/guides/reports.md'), 'utf8'),
);
const cleanup = new AsyncDisposableStack();
const base = `http://${listen}/`;
const [repository, passwordFile] = [join(scratch, 'backups'), join(scratch, 'password')];
const secrets = {
  DB_PASSWORD: 'P@ssw0rd-Walnut-77',
  WEBHOOK: 'http://127.0.0.1:45871/services/T01AB2CD3/B04EF5GH6/x7Kq9ZpL2mVw8RtY4nBc6DfH',
};
let page: Page;
let token: string;

const shell = (line: string): Promise<string> => regent('ssh', `${name}-0`, '--', line);
const code = (source: string, ...tags: string[]): object => ({
  cell_type: 'code',
  source,
  metadata: { tags },
  outputs: [],
  execution_count: null,
});

async function upload(path: string, content: string | Buffer): Promise<void> {
  const data = { type: 'file', format: 'base64', content: Buffer.from(content).toString('base64') };
  await page.request.put(`${base}api/contents/${path}`, { data, headers: { authorization: `token ${token}` }, failOnStatusCode: true });
}

/** Runs the cluster's one job with these cells. */
async function runJob(...cells: readonly object[]): Promise<{ run: JobRun; text: string }> {
  await upload('job.ipynb', JSON.stringify({ ...notebookOf(), nbformat_minor: 4, cells }));
  return JSON.parse((await tryRegent('jobs run', 'job', '--wait', '--json')).stdout);
}

before(async () => {
  const wheels = globSync(join(await provideWheels('job-results'), '*.whl'));
  cleanup.defer(removeCluster);
  writeFileSync(passwordFile, 'correct horse', { mode: 0o600 });
  const backups = ['--backup-repository', repository, '--backup-password-file', passwordFile, '--backup-interval', 'off'];
  await startCluster(['--debian-packages', capture(/--debian-packages (\S+)/, recipe), '--egress', 'none', ...backups]);
  token = await regent('token');
  page = await newPage(cleanup.use(await openOfflineBrowser()));
  page.context().setDefaultTimeout(60_000);
  await page.setViewportSize({ width: 1900, height: 1500 });
  await page.goto(`${base}reports?token=${token}`);
  for (const wheel of wheels) await upload(basename(wheel), readFileSync(wheel));
  await shell('pip install --no-index --no-deps /shared/notebooks/*.whl');
  for (const [key, value] of Object.entries(secrets)) {
    writeFileSync(join(scratch, key), value, { mode: 0o600 });
    await regent('secrets set', key, '--from-file', join(scratch, key));
  }
  await upload('job.ipynb', JSON.stringify(notebookOf('pass')));
  await regent('jobs add', 'job.ipynb', '--keep', '1');
});
after(() => cleanup.disposeAsync());

test('a report has its chart, its Chinese labels and its wide table, and keeps the export of a pool until its run expires', async () => {
  const { run, text } = await runJob(
    { cell_type: 'markdown', metadata: {}, source: '# Sales\n[All figures](销售.csv)' },
    code('import altair as alt, pandas as pd, time, warnings; print("private setup")', 'remove-cell'),
    code('alt.renderers.enable("mimetype")', 'remove-output'),
    code('warnings.warn("old"); alt.Chart(pd.DataFrame({"a": [1, 3], "b": ["x", "y"]})).mark_bar().encode(x="a", y="b")'),
    code(capture(/```python\n([^]+?)```/, recipe)),
    code(`import ipywidgets; open("note.txt", "w").write("kept " + "note"); ipywidgets.HTML('<a href="note.txt">Note</a>')`),
    code(`%%html\n<svg height="30"><a xlink:href="/files/销售.csv"><text y="20">Drawn link</text></a></svg>`),
    code('pd.DataFrame({f"Region_{k}": [k] for k in range(16)})'),
    code(`from concurrent.futures import ThreadPoolExecutor
ThreadPoolExecutor().submit(lambda: time.sleep(4) or pd.Series([7]).to_csv("销售.csv"));`),
  );
  assert.deepEqual([run.status, run.reason, run.warnings], ['succeeded', null, undefined]);
  assert.doesNotMatch(text, /Glyph|findfont/);
  await upload('export.py', 'open("销售.csv", "w").write("half")\nraise ValueError("no data")');
  assert.equal((await runJob(code('%run export.py'))).run.reason, 'cell 1: ValueError: no data');

  await page.goto(`${base}reports/job`);
  await page.locator('.vega-embed .mark-rect').waitFor();
  assert.doesNotMatch(await page.content(), /private setup|RendererRegistry/);
  const table = (await page.locator('.jp-OutputArea-output:has(table)').boundingBox()) ?? assert.fail();
  assert.ok(table.width > 1200 && table.x > 0 && table.x + table.width < 1900, JSON.stringify(table));
  assert.equal(await page.getByText('UserWarning').isVisible(), false);
  await page.getByLabel('Show code').check();
  assert.equal(await page.getByText('UserWarning').isVisible(), true);
  const downloaded = page.waitForEvent('popup').then((tab) => tab.waitForEvent('download'));
  const [download] = await Promise.all([Promise.any([downloaded, page.waitForEvent('download')]), page.getByText('All figures').click()]);
  assert.deepEqual([download.suggestedFilename(), readFileSync(await download.path(), 'utf8')], ['销售.csv', ',0\n0,7\n']);
  assert.match(
    (await page.locator('main svg a', { hasText: 'Drawn link' }).getAttribute('xlink:href')) ?? '',
    new RegExp(String.raw`^/reports/job/${run.number}-\w{8}\?file=/files/销售\.csv$`),
  );
  const [note] = await Promise.all([page.waitForEvent('popup'), page.getByRole('link', { name: 'Note', exact: true }).click()]);
  await note.getByText('kept note').waitFor();
  assert.equal(page.url(), `${base}reports/job`);

  const kept = `.jupyter/jobs/runs/${run.key}.files`;
  await regent('backup');
  const dump = 'restic --no-cache -r "$1" -p "$2" dump --path /files.tar latest /files.tar | tar -xO "./$3"';
  assert.match(await command('sh', ['-c', dump, 'sh', repository, passwordFile, kept], { timeoutMs: 120_000 }), /,0\n0,7\n/);
  const failed = await runJob(code('import threading; threading.Thread(target=lambda: 1 / 0).start()'));
  assert.match(failed.run.reason ?? '', /^cell 1: a thread failed: ZeroDivisionError/);
  const later = await runJob(code('!python -c "1 / 0" || true'));
  assert.equal(later.run.status, 'succeeded');
  assert.match(await regent('jobs show', 'job'), /warning: cell 1: a shell command printed an exception: ZeroDivisionError/);
  await page.reload();
  await page.getByText('This run has a warning').waitFor();
  await until('the copy is deleted', async () => !(await shell('ls /shared/.jupyter/jobs/runs')).includes(basename(kept)), 30_000);
});

test('the parts of secrets that requests and a database driver print are masked, and the reason names egress', async () => {
  const { run, text } = await runJob(
    code(
      'import os, requests, socket; closed = socket.socket(); closed.bind(("127.0.0.1", 45871)); requests.post(os.environ["WEBHOOK"])',
      'raises-exception',
    ),
    code(`import sqlalchemy
sqlalchemy.create_engine(f"postgresql+psycopg2://reports:{os.environ['DB_PASSWORD']}@db.invalid/production").connect()`),
  );
  assert.match(run.reason ?? '', /"\*\*\*@db.invalid".*egress/);
  assert.match(text, /with url: \*\*\*/);
  assert.doesNotMatch(text + (await shell(`cat /shared/notebooks/${run.result?.replace('ipynb', '*')}`)), /Walnut|x7Kq9|T01AB/);
});

test('the reason names the error of a long query', async () => {
  const { run } = await runJob(code('import pandas; pandas.read_sql("select " + "1, " * 200 + "prise" + ", 2" * 200, "sqlite://")'));
  assert.match(run.reason ?? '', /no such column: prise/);
});

test("a job has the kernel's environment and the images that JupyterLab has", async () => {
  const pixel = 'R0lGODlhAQABAIAAAAAAAP///ywAAAAAAQABAAACAUwAOw==';
  await upload('图 (1).svg', '<svg xmlns="http://www.w3.org/2000/svg" width="24" height="24"><circle cx="12" cy="12" r="12"/></svg>');
  const file = '图%20(1).svg';
  const images = [
    `![](${file} "title") ![](<./图 (1).svg>) ![](${file}?v=2) ![](${file}#left) ![](/files/${file}) ![a][ref]\n\n[ref]: ${file}`,
    `# Title <img src='${file}' width=40> ![](${file})\n\n| a |\n| - |\n| ![](${file}) |`,
    `<img src="${file}" style="width: 50px">\n\n**After** <center>\n\n[![](${file})](${file})`,
    `<div align="center">\n    <img src="${file}"\n width="60">\n</div>\n\n- ![](${file})\n\n  ![](${file})`,
    '![](attachment:a.gif) <img src="attachment:a.gif" width="30">',
  ].map((source) => ({ cell_type: 'markdown', metadata: {}, source, attachments: { 'a.gif': { 'image/gif': pixel } } }));
  const describe = code(`import json, os, resource, signal, sys
variables = {name: value for name, value in os.environ.items() if not name.startswith(("REGENT_JOB", "JPY_PARENT"))}
variables |= {name: "of this container" for name, value in variables.items() if "${name}-s" in value or name in ("DB_PASSWORD", "WEBHOOK")}
limits = [os.umask(0o22), os.getgroups(), resource.getrlimit(resource.RLIMIT_NOFILE), str(signal.getsignal(signal.SIGINT))]
print(json.dumps([variables, os.getcwd(), sys.executable, sys.path, __session__, limits]))`);
  const { text } = await runJob(describe, ...images);
  const widths = (): Promise<number[]> =>
    page.evaluate('[...document.querySelectorAll(".jp-MarkdownOutput img")].map((image) => image.naturalWidth && image.width)');
  await page.goto(`${base}reports/job`);
  const inReport = await widths();
  await page.goto(`${base}lab/tree/job.ipynb`);
  await page.getByText('Python 3 (ipykernel) | Idle').waitFor();
  await page.locator('.jp-Notebook:visible .jp-CodeCell .cm-content').click();
  await page.keyboard.press('Control+Enter');
  const printed = await page.locator('.jp-Notebook:visible .jp-OutputArea-output', { hasText: /\]\]\s*$/ }).innerText();
  assert.deepEqual([inReport, JSON.parse(text)], [await widths(), JSON.parse(printed)]);
  assert.equal(inReport.filter(Boolean).length, 16);
});
