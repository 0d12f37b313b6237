/** A notebook in JupyterLab whose cell counts while the test injects faults. */
import assert from 'node:assert/strict';
import type { Locator, Page } from 'playwright-core';
import { until } from '../support/deadline.ts';

const last = 600;
const timeoutMs = 120_000;

export interface Fault {
  readonly name: string;
  /** Resolves once the fault has taken effect. */
  inject(): Promise<unknown>;
}

/** The cell counts slowly until the test creates a file, so that it is printing during every fault, however long they take. */
const sources = (gate: string): readonly string[] => [
  'import os, socket, time, ipywidgets\nbegan = socket.gethostname(), os.getpid()\nslider = ipywidgets.IntSlider(7)\nslider',
  `for n in range(1, ${last + 1}):
    print(n, flush=True)
    pause = 0.1 if n < 400 else 2
    if not os.path.exists("${gate}"): time.sleep(pause)`,
  'print(input("Name?"), slider.value, began == (socket.gethostname(), os.getpid())); slider.value = 33',
];

/**
 * Asserts that the page shows every number once and no dialog, and that the same process then serves a widget and a request for input.
 *
 * @param url of JupyterLab, with its token
 */
export async function countThrough(page: Page, url: string, name: string, faults: readonly Fault[]): Promise<void> {
  const { origin, search, searchParams } = new URL(url);
  const api = async (method: string, path: string, body?: object): Promise<unknown> => {
    const headers = { authorization: `token ${searchParams.get('token')}` };
    const response = await fetch(`${origin}/api/${path}`, { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) });
    assert.ok(response.ok, `${method} ${path}: ${response.status}`);
    return response.status === 204 ? null : response.json();
  };
  const cells = sources(`${name}.done`).map((source, k) => {
    return { cell_type: 'code', id: `c${k}`, metadata: {}, source, execution_count: null, outputs: [] };
  });
  const metadata = { kernelspec: { name: 'python3', display_name: 'Python 3 (ipykernel)', language: 'python' } };
  await api('PUT', `contents/${name}.ipynb`, { type: 'notebook', content: { cells, metadata, nbformat: 4, nbformat_minor: 5 } });
  const session = (await api('POST', 'sessions', { path: `${name}.ipynb`, name: `${name}.ipynb`, type: 'notebook' })) as { id: string };

  page.setDefaultTimeout(timeoutMs);
  // Navigate only once: a loading JupyterLab rewrites its URL, which cancels a second navigation.
  await page.goto(`${origin}/lab/workspaces/${name}/tree/${name}.ipynb${search}`, { waitUntil: 'commit' });
  // JupyterLab asks for a kernel if a cell runs before it is connected.
  await page.getByText('Python 3 (ipykernel) | Idle').waitFor();
  await page.locator('#jupyterlab-splash').waitFor({ state: 'detached' });
  const cell = (k: number): Locator => page.locator('.jp-Notebook .jp-Cell').nth(k);
  const run = async (k: number): Promise<void> => {
    await cell(k).locator('.cm-content').click();
    await page.keyboard.press('Control+Enter');
  };
  const numbers = async (): Promise<readonly number[]> =>
    (await cell(1).locator('.jp-OutputArea-output').allTextContents()).join('').split('\n').filter(Boolean).map(Number);
  const countsOn = async (what: string): Promise<void> => {
    const { length } = await numbers();
    await until(`the cell counts on ${what}`, async () => (await numbers()).length > length + 1, timeoutMs, 200);
  };

  await run(0);
  const readout = cell(0).locator('.widget-readout');
  await readout.getByText('7', { exact: true }).waitFor();
  await run(1);
  await countsOn('at first');
  for (const fault of faults) {
    await fault.inject();
    await countsOn(`after ${fault.name}`);
  }
  await api('PUT', `contents/${name}.done`, { type: 'file', format: 'text', content: '' });
  await cell(1).getByText('[2]:').waitFor();
  await until('the last number is shown', async () => (await numbers()).includes(last));
  assert.deepEqual(
    await numbers(),
    Array.from({ length: last }, (_, k) => k + 1),
  );

  await readout.fill('21');
  await page.keyboard.press('Enter');
  await run(2);
  await cell(2).locator('.jp-Stdin-input').fill('Ada');
  await page.keyboard.press('Enter');
  await cell(2).getByText('Ada 21 True').waitFor();
  await readout.getByText('33', { exact: true }).waitFor();
  assert.equal(await page.locator('.jp-Dialog').count(), 0, 'the page shows no dialog');
  await api('DELETE', `sessions/${session.id}`);
}
