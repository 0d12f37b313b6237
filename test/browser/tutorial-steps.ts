/** What the tutorials ask their reader to do in the shell and the browser. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { until } from '../support/deadline.ts';
import { savePicture, savesPictures } from '../support/pictures.ts';
import type { Visitor } from './visitor.ts';
import { stepThroughFailover } from './watch-failover.ts';

const timeoutMs = 120_000;

/** Runs a command as the reader does, but on the named cluster. Returns both output streams. */
export async function runAsReader(name: string, command: string, input?: string): Promise<string> {
  const script = `exec ${command.replaceAll(/\bregent-(?=\d)/g, `${name}-`)} 2>&1`;
  const options = { cwd: join(import.meta.dirname, '../..'), env: { ...process.env, REGENT_NAME: name } };
  const running = promisify(execFile)('sh', ['-c', script], options);
  running.child.stdin?.end(input);
  const { stdout } = await running.catch((error: { stdout?: string }) => assert.fail(`${command} failed:\n${error.stdout ?? ''}`));
  return stdout;
}

export const capture = (pattern: RegExp, text: string): string =>
  pattern.exec(text)?.[1] ?? assert.fail(`no ${pattern.source} in:\n${text}`);

export function expectVerb(command: string | undefined, verb: string): string {
  assert.equal(command?.split(' ')[1], verb, `the tutorial's next command is "${command}"`);
  return command ?? '';
}

export async function screenshot(page: Page, name: string): Promise<void> {
  if (!savesPictures) return;
  await page.mouse.move(0, 0);
  await savePicture(page, `tutorial-${name}`);
}

export async function openNotebook(page: Page, url: string): Promise<void> {
  page.setDefaultTimeout(timeoutMs);
  await page.goto(url, { waitUntil: 'commit' });
  await page.locator('.jp-LauncherCard[data-category="Notebook"]', { hasText: 'Python 3' }).first().click();
}

/** Runs `source` in a cell of the open notebook, and returns the number and the container that it prints. */
export async function runCell(page: Page, index: number, source: string): Promise<{ number: string; container: string }> {
  // JupyterLab drops a cell that runs before the kernel is connected.
  await page.getByText('Python 3 (ipykernel) | Idle').first().waitFor();
  const cell = page.locator('.jp-Notebook .jp-Cell').nth(index);
  await cell.locator('.cm-content').click();
  await cell.locator('.cm-content').fill(source);
  await page.keyboard.press('Shift+Enter');
  const readOutput = async (): Promise<string> => (await cell.locator('.jp-OutputArea-output').allTextContents()).join('\n');
  const printed = await until('the cell prints its number', async () => /^(\d+) in (\S+)$/m.exec(await readOutput()), timeoutMs, 200);
  return { number: printed[1] ?? '', container: printed[2] ?? '' };
}

export async function findLeader(visitor: Visitor, cluster: string): Promise<void> {
  const { page } = visitor;
  await visitor.ready();
  await page.getByText('Healthy', { exact: true }).waitFor();
  const card = page.locator('.container', { has: page.getByRole('heading', { name: `${cluster}-0` }) });
  await card.locator('[aria-current]', { hasText: 'Hosting Jupyter' }).waitFor();
  await screenshot(page, 'leader');
}

/** @param atStep is called at each step of the playback */
export async function watchFailover({ page }: Visitor, atStep: (sentence: string) => Promise<unknown>): Promise<void> {
  await page.locator('.headline').getByRole('button', { name: 'Watch this' }).waitFor();
  // The headline offers the latest incident, which on a busy machine may be a missed poll.
  await page.getByRole('tab', { name: 'Incidents' }).click();
  await page.getByRole('button', { name: 'Watch this failover' }).first().click();
  await stepThroughFailover(page, async (sentence) => {
    await atStep(sentence);
    if (sentence.includes('healthy again')) await screenshot(page, 'replacement');
  });
  await page.keyboard.press('Escape');
  await page.getByText('Healthy', { exact: true }).waitFor();
}
