/**
 * Runs the real JupyterLab, from the node image with the daemon's configuration, through the gateway in a real browser. It covers login by
 * link, and what cross-origin pages can do with that login. Like `notebook.test.ts`, it runs in its own network namespace.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, request, type IncomingMessage, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Browser, BrowserContext, Locator, Page } from 'playwright-core';
import type { Node, NodeShell } from '../../../src/ports/node-shell.ts';
import { openBrowser } from '../../browser/visitor.ts';
import { until } from '../../support/deadline.ts';
import { listening, TestEtcd } from '../servers.ts';
import { openNotebookShell } from '../ports/notebook-shell.ts';
import { noNode, NodeRoot, type RealNode } from '../ports/real-node.ts';
import { Gateway } from './fixtures.ts';
import { rerunInNamespace, isInNamespace } from '../namespace.ts';
import { skipUnless } from '../../support/prerequisites.ts';

const address = '127.61.0.2';
const timeoutMs = 90_000;

function cases(): void {
  const root = new NodeRoot();
  const share = mkdtempSync(join(tmpdir(), 'regent-share-'));
  chmodSync(share, 0o755);
  const never = new AbortController().signal;
  let serving: Node = { taskId: '', address };
  let node: RealNode;
  let shell: NodeShell;
  let etcd: TestEtcd;
  let gateway: Gateway;
  let browser: Browser;
  let context: BrowserContext;
  let page: Page;
  let otherSite: Server;
  let otherSitePort: number;
  let jupyter: string;
  let daemonKey: string;

  async function serveFrom(taskId: string, epoch: number): Promise<void> {
    serving = { taskId, address };
    node = root.start(daemonKey, taskId, share);
    await shell.provision(serving, { expectedFingerprint: null, keepsJupyter: false }, never);
    await shell.startJupyter(serving, never);
    await gateway.follow({ epoch, container: taskId, address, port: 8888 });
  }

  before(async () => {
    ({ shell, daemonKey } = await openNotebookShell({ jupyterToken: 'secret', standby: 'cold' }));
    etcd = await TestEtcd.start();
    // After a failed request, JupyterLab shows a modal dialog about the lost server, so the gateway must queue requests long enough.
    gateway = await Gateway.start(etcd, { waitMs: timeoutMs });
    await serveFrom('lab-s0-g1-i1', 1);
    jupyter = `http://localhost:${gateway.port}`;
    otherSite = createServer((_, outgoing) => {
      outgoing.setHeader('Content-Type', 'text/html');
      outgoing.end(`<!doctype html><a href="${jupyter}/lab?token=secret">my notebooks</a>`);
    });
    otherSitePort = await listening(otherSite);
    browser = await openBrowser('--host-resolver-rules=MAP elsewhere.example 127.0.0.1');
    context = await browser.newContext();
    context.setDefaultTimeout(timeoutMs);
    page = await context.newPage();
  });
  after(async () => {
    await browser?.close();
    otherSite?.close();
    await gateway?.stop();
    await etcd?.stop();
    await shell.close();
    await node.end();
    await root.remove();
    rmSync(share, { recursive: true, force: true });
  });

  /** Fetches a path as a script of the current page would. */
  const read = (path: string): Promise<string> =>
    page.evaluate(
      (url) =>
        fetch(url, { credentials: 'include' }).then(
          async (answer) => `${answer.status} ${await answer.text()}`,
          () => 'refused',
        ),
      `${jupyter}${path}`,
    );
  const openTerminal = (): Promise<string> =>
    page.evaluate(
      (url) =>
        new Promise<string>((resolve) => {
          const socket = new WebSocket(url);
          socket.addEventListener('message', () => resolve('opened'));
          socket.addEventListener('close', () => resolve('refused'));
        }),
      `${jupyter.replace('http', 'ws')}/terminals/websocket/1`,
    );

  test('a cross-site link with a token opens JupyterLab logged in, and leaves no trace of the token', async () => {
    await page.goto(`http://elsewhere.example:${otherSitePort}/`);
    await page.getByText('my notebooks').click();
    await page.locator('#jp-top-panel').waitFor();
    assert.ok(page.url().startsWith(`${jupyter}/lab`) && !page.url().includes('secret'), page.url());
    assert.doesNotMatch(String(await page.evaluate('document.referrer + JSON.stringify(performance.getEntries())')), /secret/);
    const cookies = await context.cookies(jupyter);
    assert.ok(cookies.length >= 2, JSON.stringify(cookies));
    for (const { name, sameSite, httpOnly } of cookies)
      assert.deepEqual([name, sameSite, httpOnly], [name, 'Strict', name !== '_xsrf'], 'JupyterLab itself reads _xsrf');
  });

  test('JupyterLab reads, writes and opens a terminal', async () => {
    assert.match(await read('/api/contents'), /^200 /);
    const created = await page.evaluate(
      `fetch('/api/terminals', { method: 'POST', headers: { 'X-XSRFToken': ` +
        '/_xsrf=([^;]+)/.exec(document.cookie)[1] } }).then(({ status }) => status)',
    );
    assert.equal(created, 200);
    assert.equal(await openTerminal(), 'opened');
  });

  test('a cross-origin page can neither read files nor open a terminal, even after a login', async () => {
    // Another port is the same site, so the browser sends the cookie.
    for (const host of ['localhost', 'elsewhere.example']) {
      await page.goto(`http://${host}:${otherSitePort}/`);
      assert.equal(await read('/api/contents'), 'refused', host);
      assert.equal(await openTerminal(), 'refused', host);
    }
  });

  test('Jupyter itself also refuses a cross-origin request that bypasses the gateway', async () => {
    const cookie = (await context.cookies(jupyter)).map(({ name, value }) => `${name}=${value}`).join('; ');
    const statusOf = async (origin: string): Promise<number | undefined> => {
      const headers = { host: new URL(jupyter).host, cookie, origin };
      const question = request({ host: serving.address, port: 8888, path: '/api/contents', headers }).end();
      const [answer] = (await once(question, 'response')) as [IncomingMessage];
      answer.resume();
      return answer.statusCode;
    };
    assert.deepEqual([await statusOf(jupyter), await statusOf('http://evil.example')], [200, 404]);
  });

  test('an open page survives the death of its container: typed text is kept, and the kernel restarts', async () => {
    const cells = ['import time; answer = 42; print("running", flush=True); time.sleep(600)', ''].map((source, k) => {
      return { cell_type: 'code', id: `c${k}`, metadata: {}, source, execution_count: null, outputs: [] };
    });
    const metadata = { kernelspec: { name: 'python3', display_name: 'Python 3 (ipykernel)', language: 'python' } };
    const created = await fetch(`http://${address}:8888/api/contents/open.ipynb`, {
      method: 'PUT',
      headers: { authorization: 'token secret' },
      body: JSON.stringify({ type: 'notebook', content: { cells, metadata, nbformat: 4, nbformat_minor: 5 } }),
    });
    assert.equal(created.status, 201);
    const cell = (k: number): Locator => page.locator('.jp-Notebook .jp-Cell').nth(k);
    const runActiveCell = (): Promise<void> => page.locator('.jp-NotebookPanel [data-command="notebook:run-cell-and-select-next"]').click();
    // The toolbar's indicator shows "idle" even before there is a kernel, and running a cell then opens the kernel selection dialog.
    const kernelIsIdle = (): Promise<void> => page.getByText('Python 3 (ipykernel) | Idle').waitFor();
    const shows = (k: number, text: string): Promise<void> =>
      cell(k).locator('.jp-OutputArea-output').getByText(text, { exact: true }).waitFor();
    await page.goto(`${jupyter}/lab/tree/open.ipynb`);
    await kernelIsIdle();
    await page.locator('#jupyterlab-splash').waitFor({ state: 'detached' });
    await runActiveCell();
    // The status bar need not show "Busy": it follows the latest request, which may be the debugger's.
    await shows(0, 'running');
    await cell(1).locator('.cm-content').fill('print("answer" in globals(), 6 * 7)');
    assert.equal(await page.locator('.jp-Dialog').count(), 0, 'no dialog appears before the failover');

    const open = join(share, '.jupyter/open.json');
    await until('Jupyter has recorded the open notebook', () => existsSync(open) && /open\.ipynb/.test(readFileSync(open, 'utf8')));
    await node.end();
    shell.forget(serving);
    await gateway.follow({ epoch: 2, container: null });
    await serveFrom('lab-s0-g1-i2', 3);

    await page.getByText('The kernel of open.ipynb was lost.').waitFor();
    await cell(0).getByText('[*]:').waitFor({ state: 'detached' });
    await kernelIsIdle();
    await runActiveCell();
    await shows(1, 'False 42');
    // Late replies of the kernel, such as the cell's number, change the notebook again.
    const save = async (): Promise<boolean> => {
      await page.keyboard.press('Control+s');
      return (await page.locator('.lm-TabBar-tab.jp-mod-dirty').count()) === 0;
    };
    await until('the notebook is saved', save, timeoutMs, 1_000);
    assert.match(readFileSync(join(share, 'notebooks/open.ipynb'), 'utf8'), /False 42/);
    assert.equal(await page.locator('.jp-Dialog').count(), 0, 'no dialog reports a changed file');
    assert.equal(await openTerminal(), 'opened', 'the earlier terminal can be opened');
  });
}

if (isInNamespace) {
  describe('JupyterLab in a browser', cases);
} else {
  const lacks = noNode === false ? skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing') : noNode;
  test('JupyterLab in a browser, through the gateway', { skip: lacks, timeout: 600_000 }, (t) => rerunInNamespace(t, import.meta.filename));
}
