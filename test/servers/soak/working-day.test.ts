/** A data scientist's day in Chromium, on a new local cluster with default settings and a git server behind `egress`. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import type { BrowserContext } from 'playwright-core';
import { openBrowser } from '../../browser/visitor.ts';
import { becomes, gate } from '../../jupyter/features/outputs/notebook.ts';
import { Tab } from '../../jupyter/features/outputs/tab.ts';
import { NodeRoot } from '../../contract/ports/real-node.ts';
import { provideWheels } from '../../fixtures/wheels.ts';
import { GitServer } from '../../support/git-server.ts';
import { until } from '../../support/deadline.ts';
import { healthy, listen, name, regent, removeCluster } from '../../cluster/rig/test-cluster.ts';

const training = `from tqdm.auto import tqdm
for epoch in tqdm(range(10), mininterval=0):
    if epoch in (4, 7):
${gate('../epoch').replaceAll('"../epoch"', 'f"../epoch{epoch}"').replaceAll(/^/gm, '        ')}
print("trained with", LR)`;

const cell = (source: string, k: number): object => ({
  cell_type: 'code',
  execution_count: null,
  id: `c${k}`,
  metadata: {},
  outputs: [],
  source,
});
const metadata = { kernelspec: { display_name: 'Python 3 (ipykernel)', language: 'python', name: 'python3' } };
const cells = ['%pip install -q ../tqdm-*.whl', 'LR = 0.1', training].map(cell);

test('clone, install, train through a closed browser and a killed leader, compare, commit and push', async (t) => {
  const root = new NodeRoot();
  t.after(() => root.remove());
  using server = await GitServer.startLinked(root);
  const first = 'git -c user.name=Test -c user.email=test@localhost commit -qm first && git push -q origin HEAD:main';
  server.run(
    `git clone -q project.git work && cd work && cat > train.ipynb && echo notes > README && git add . && ${first}`,
    JSON.stringify({ cells, metadata, nbformat: 4, nbformat_minor: 5 }),
  );
  t.after(removeCluster);
  const { token } = JSON.parse(await regent('up', '--listen', listen, '--json', '--quiet')) as { token: string };
  await regent('apply', '--egress', `${server.address}:22`);
  const contents = (path: string, init: RequestInit = {}): Promise<Response> =>
    fetch(`http://${listen}/api/contents/${path}`, { ...init, headers: { authorization: `token ${token}` } });
  const upload = (path: string, content: string): Promise<Response> =>
    contents(path, { method: 'PUT', body: JSON.stringify({ type: 'file', format: 'base64', content }) });
  for (const wheel of globSync(join(await provideWheels('tqdm'), '*.whl'))) await upload(basename(wheel), readFileSync(wheel, 'base64'));

  async function newBrowser(): Promise<BrowserContext> {
    const browser = await openBrowser();
    t.after(() => browser.close());
    return browser.newContext({ viewport: { width: 1300, height: 1000 } });
  }

  let commands = 0;
  /** Types a command into a new terminal. A terminal's text is not in the page, so the output goes through a file. */
  async function terminal(browser: BrowserContext, line: string): Promise<string> {
    const file = `command-${++commands}.txt`;
    await using page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    await page.goto(`http://${listen}/lab/workspaces/terminal${commands}?token=${token}`);
    const connected = page.waitForEvent('websocket', (socket) => socket.url().includes('/terminals/'));
    await page.locator('.jp-LauncherCard', { hasText: 'Terminal' }).click();
    await (await connected).waitForEvent('framereceived', ({ payload }) => String(payload).includes('$'));
    await page.locator('.xterm').click();
    await page.keyboard.insertText(`(${line}) > /tmp/${file} 2>&1; echo "exit $?" >> /tmp/${file}; cp /tmp/${file} /shared/notebooks`);
    await page.keyboard.press('Enter');
    const read = async (): Promise<string> => {
      const response = await contents(file);
      return response.ok ? ((await response.json()) as { content: string }).content : '';
    };
    const output = await until('the command ends', async () => /^.*exit \d+\n$/s.exec(await read())?.[0], 120_000, 200);
    assert.match(output, /exit 0\n$/);
    return output.replace(/exit 0\n$/, '');
  }
  const open = (browser: BrowserContext): Promise<Tab> => Tab.at(browser, listen, 'project/train.ipynb', token);
  const showsProgress = (tab: Tab, text: string): Promise<void> => tab.cell(2).locator('.jp-OutputArea').getByText(text).first().waitFor();

  let browser = await newBrowser();
  server.authorize(await terminal(browser, `echo | ssh-keygen -q -t ed25519 -N '' > /dev/null; cat ~/.ssh/id_ed25519.pub`));
  await terminal(browser, `ssh-keyscan ${server.address} >> ~/.ssh/known_hosts && git clone -q git@${server.address}:project.git`);
  let tab = await open(browser);
  await tab.edit(1, 'LR = 0.2');
  await tab.save();
  await tab.runAll();
  await showsProgress(tab, '4/10');
  await browser.browser()?.close();

  browser = await newBrowser();
  tab = await open(browser);
  await showsProgress(tab, '4/10');
  await upload('epoch4', '');
  await showsProgress(tab, '7/10');
  await browser.browser()?.close();
  const saved = (): Promise<string> => regent('ssh', `${name}-0`, 'cat /shared/notebooks/project/train.ipynb');
  await becomes(async () => (await saved()).includes('7/10'), true);
  await regent('chaos', 'kill-leader');
  await healthy();

  // By default the kernel runs on the leader, so it was lost.
  browser = await newBrowser();
  tab = await open(browser);
  await showsProgress(tab, '7/10');
  await tab.banner.getByText(/Cell 3 .* had started/).waitFor();
  await upload('epoch7', '');
  await tab.runAll();
  await showsProgress(tab, 'trained with 0.2');
  await tab.save();

  await tab.page.getByRole('menuitem', { name: 'File', exact: true }).click();
  await tab.page.locator('.lm-Menu').getByText('Earlier Versions', { exact: true }).click();
  const panel = tab.page.locator('.regent-versions:visible');
  await panel.getByRole('listbox').getByRole('option').last().click();
  await panel.locator('del', { hasText: 'LR = 0.1' }).waitFor();
  await panel.locator('ins', { hasText: 'LR = 0.2' }).waitFor();

  assert.equal(await terminal(browser, 'cd project && git status --porcelain --ignored'), ' M train.ipynb\n');
  await terminal(browser, 'cd project && git -c user.name=Test -c user.email=test@localhost commit -qam trained && git push -q');
  assert.match(server.run('git -C project.git show main:train.ipynb'), /trained with 0\.2/);
  assert.equal(await terminal(browser, 'cd project && git status --porcelain --ignored'), '');
});
