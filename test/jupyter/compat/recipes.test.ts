/**
 * Follows docs/guides/packages.md#recipes and docs/guides/dashboards.md.
 * It builds one image with their packages, and runs their code behind a gateway.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Page } from 'playwright-core';
import { packagesOf } from '../../../src/host/image/image.ts';
import { capture } from '../../browser/tutorial-steps.ts';
import { Gateway } from '../../contract/gateway/fixtures.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { noNode } from '../../contract/ports/real-node.ts';
import { TestEtcd } from '../../contract/servers.ts';
import { until } from '../../support/deadline.ts';
import { KernelClient } from '../features/kernels/client.ts';
import { Fleet, token } from '../features/kernels/fleet.ts';
import { Tab } from '../features/outputs/tab.ts';
import { newPage, openOfflineBrowser } from '../features/users/pages.ts';
import { provideImage } from './image.ts';
import { chooseExport } from './tool.ts';

const read = (page: string): string => readFileSync(join(import.meta.dirname, '../../..', page), 'utf8');
const manual = capture(/^## Recipes\n([^]+?)^## /m, read('docs/guides/packages.md')) + read('docs/guides/dashboards.md');
const section = (title: string): string => manual.split(/^#+ /m).find((text) => text.startsWith(`${title}\n`)) ?? assert.fail(title);
const codeOf = (title: string): string => capture(/^```\w+\n([^]+?)^```/m, section(title));
const namesIn = (pattern: RegExp): string[] => [...manual.matchAll(pattern)].flatMap(([, names = '']) => names.split(/[ ,]/));

function provideRecipesImage(): Promise<string> {
  const python = [...namesIn(/^ {4}printf '.+' (.+) >> requirements\.txt$/gm), ...namesIn(/\[Install\]\(packages\.md\) `(\S+)`/g)];
  const debianPackages = namesIn(/^ {4}\.\/regent apply --debian-packages (\S+)$/gm);
  return provideImage('recipes', packagesOf({ notebook: 'full', debianPackages }, [...python, 'pypdf'].join('\n')));
}

const installFromLocalRepository = `setwd(tempdir()); dir.create("greeter/R", recursive = TRUE); dir.create("src/contrib", recursive = TRUE)
write.dcf(list(Package = "greeter", Version = "1.0"), "greeter/DESCRIPTION")
writeLines("export(greet)", "greeter/NAMESPACE"); writeLines('greet <- function() "hello"', "greeter/R/greet.R")
tar("src/contrib/greeter_1.0.tar.gz", "greeter", compression = "gzip"); tools::write_PACKAGES("src/contrib")
install.packages("greeter", repos = paste0("file://", getwd()), quiet = TRUE)
cat(greeter::greet())`;

const markdown = (source: string): object => ({ cell_type: 'markdown', metadata: {}, source });

function cases(): void {
  const cleanup = new AsyncDisposableStack();
  let fleet: Fleet;
  let host: string;
  let page: Page;
  let python: KernelClient;

  before(async () => {
    fleet = cleanup.adopt(await Fleet.create(await provideRecipesImage()), (started) => started.close());
    const [leader] = await Promise.all([fleet.add(), fleet.add()]);
    // Kernels and their dashboards then run in the other container.
    leader.accepts = false;
    await fleet.serve(leader);
    const etcd = cleanup.adopt(await TestEtcd.start(), (started) => started.stop());
    const gateway = cleanup.adopt(await Gateway.start(etcd, { waitMs: 60_000 }), (started) => started.stop());
    await gateway.follow({ epoch: 1, container: leader.taskId, address: leader.address, port: 8888 });
    host = `127.0.0.1:${gateway.port}`;
    page = await newPage(cleanup.use(await openOfflineBrowser()));
    await page.goto(`http://${host}/api/me?token=${token}`);
    python = cleanup.adopt(await KernelClient.start(fleet, 'work.ipynb'), (client) => client.disconnect());
  });
  after(() => cleanup.disposeAsync());

  /** Runs a section's cell, and checks that it prints what the page says and draws a plot. */
  async function runRecipe(kernel: KernelClient, title: string): Promise<void> {
    const request = kernel.execute(codeOf(title));
    assert.equal(await kernel.result(request), capture(/It prints `(.+?)`/, section(title)));
    assert.match(JSON.stringify(kernel.of(request, 'display_data')), /"image\/png":"iVBORw0KGgo/);
  }

  async function createNotebook(path: string, ...cells: readonly object[]): Promise<void> {
    const metadata = { kernelspec: { name: 'python3', display_name: 'Python 3 (ipykernel)', language: 'python' } };
    await fleet.api('PUT', `contents/${path}`, { type: 'notebook', content: { cells, metadata, nbformat: 4, nbformat_minor: 4 } });
  }

  /** Returns the text of a PDF, followed by the number of its images. */
  function readPdf(content: Uint8Array): Promise<string> {
    writeFileSync(join(fleet.share, 'notebooks/exported.pdf'), content);
    return python.run(`import pypdf
pages = pypdf.PdfReader("exported.pdf").pages
print(*(page.extract_text() for page in pages), "images:", sum(len(page.images) for page in pages))`);
  }

  async function openDashboard(title: string): Promise<void> {
    const url = `http://${host}${capture(/Then open `(\S+)`/, section(title))}`;
    await until(`${title} serves its page`, async () => (await page.request.get(url)).ok(), 60_000, 500);
    await page.goto(url);
  }

  test('scikit-learn trains a model, and seaborn plots its data', () => runRecipe(python, 'scikit-learn and seaborn'));

  test('the File menu exports a PDF with text, a formula, a table, code and a plot', async (t) => {
    const text = markdown(
      '# Größe\n\n~~Old~~ *new* 中文 5 € $\\mathscr{L} = \\sqrt{\\alpha}$\n\n| Shop | Sales |\n| --- | --- |\n| North | 840 |',
    );
    const source = 'import matplotlib.pyplot as plt\nprint("total", 6 * 7)\nplt.plot([1, 2]);';
    await createNotebook('report.ipynb', text, { cell_type: 'code', metadata: {}, source, execution_count: null, outputs: [] });
    const tab = await Tab.at(page.context(), host, 'report.ipynb', token);
    t.after(() => tab.page.close());
    await tab.runAll();
    await tab.cell(1).locator('.jp-RenderedImage img').waitFor();
    const [download] = await Promise.all([
      tab.page.waitForEvent('download'),
      chooseExport(tab, capture(/Notebook As → \*\*(.+?)\*\*/, section('PDF export'))),
    ]);
    assert.equal(download.suggestedFilename(), 'report.pdf');
    const exported = await readPdf(readFileSync(await download.path()));
    assert.match(exported, /Größe.*5 €.*√.*North 840.*total 42.*images: 1$/s);
    assert.doesNotMatch(exported, /中文/, 'the page says that Chinese text is omitted');
  });

  test('each of two simultaneous PDF exports has its own notebook', async () => {
    const names = ['apples', 'pears'];
    for (const name of names) await createNotebook(`${name}.ipynb`, markdown(`Sales of ${name}`));
    const headers = { authorization: `token ${token}` };
    const exports = names.map(async (name) => ({ name, response: await fetch(`http://${host}/nbconvert/pdf/${name}.ipynb`, { headers }) }));
    for (const { name, response } of await Promise.all(exports)) {
      assert.equal(response.status, 200, name);
      assert.match(await readPdf(await response.bytes()), new RegExp(`Sales of ${name}`));
    }
  });

  test("a click in Bokeh's page runs a callback in its server", async () => {
    writeFileSync(join(fleet.share, 'notebooks/app.py'), codeOf('Bokeh'));
    const command = capture(/^ {4}(bokeh serve .+)/m, section('Bokeh')).replace('127.0.0.1:8888', host);
    assert.equal(await python.run(`%%bash --bg\n${command}`), '');
    await openDashboard('Bokeh');
    await page.getByRole('button', { name: 'Click me' }).click();
    await page.getByRole('button', { name: 'Clicked' }).waitFor();
  });

  test("Gradio's form calls a function in the kernel", async () => {
    await python.run('%env GRADIO_ANALYTICS_ENABLED=False');
    assert.match(await python.run(codeOf('Gradio')), /Running on local URL/);
    await page.setViewportSize({ width: 900, height: 320 });
    await openDashboard('Gradio');
    await page.getByLabel('name').fill('Regent');
    await page.getByRole('button', { name: 'Submit' }).click();
    await until('the greeting appears', async () => (await page.getByLabel('output').inputValue()) === 'Hello, Regent', 60_000, 200);
  });

  test('install.packages() in an R kernel installs for all containers', async () => {
    const kernel = cleanup.adopt(await KernelClient.start(fleet, 'install.ipynb', 'ir'), (client) => client.disconnect());
    assert.match(await kernel.run(installFromLocalRepository), /^hello$/m);
    for (const member of fleet.members)
      assert.equal(member.container.inside(`/usr/lib/regent/as-notebook-service Rscript -e 'cat(greeter::greet())'`).trim(), 'hello');
  });

  // This comes last, because the gateway's route does not follow the move.
  test('an R kernel fits a model and plots, and keeps its variables when Jupyter moves', async () => {
    const { kernelspecs } = await fleet.api<{ kernelspecs: Record<string, { spec: { display_name: string } }> }>('GET', 'kernelspecs');
    assert.equal(kernelspecs['ir']?.spec.display_name, capture(/choose \*\*(.+?)\*\*/, section('R')));
    const kernel = cleanup.adopt(await KernelClient.start(fleet, 'cars.ipynb', 'ir'), (client) => client.disconnect());
    await runRecipe(kernel, 'R');
    await fleet.move(fleet.follower, 'kill');
    await kernel.connect();
    assert.equal(await kernel.run('cat(nobs(model))'), '50');
  });
}

if (isInNamespace) describe('recipes', cases);
else {
  // rerunInNamespace has its own timeout.
  test("the manual's recipes in real containers", { skip: noNode, timeout: Infinity }, async (t) => {
    // The namespace has no route to the package sources.
    await provideRecipesImage();
    await rerunInNamespace(t, import.meta.filename);
  });
}
