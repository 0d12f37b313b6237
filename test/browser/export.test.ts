// @tags parallel
/** Exported recordings, and those of earlier releases, open without a cluster. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { slow } from '../support/tags.ts';
import { openDemo } from './open-demo.ts';
import { SimInspector } from './sim-inspector.ts';
import { handleOf, openBrowser, Visitor } from './visitor.ts';

const root = join(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'regent-export-'));
let browser: Browser;
before(async () => {
  browser = await openBrowser();
});
after(async () => {
  await browser?.close();
  rmSync(folder, { recursive: true });
});

/** Runs `regent inspect FILE` until `end` is called. */
async function inspectFile(file: string): Promise<{ readonly url: string; readonly end: () => Promise<void> }> {
  const child = spawn(process.execPath, [join(root, 'src/bin/regent.ts'), 'inspect', file, '--json'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const line = await new Promise<string>((resolve, reject) => {
    let text = '';
    child.stdout.on('data', (chunk: Buffer) => {
      text += chunk.toString();
      if (text.includes('\n')) resolve(text);
    });
    child.once('close', () => reject(new Error(`it exited: ${text}`)));
  });
  return {
    url: (JSON.parse(line) as { url: string }).url,
    end: async () => {
      child.kill('SIGTERM');
      await ended;
    },
  };
}

async function exported(visitor: Visitor, what: RegExp): Promise<string> {
  const { page } = visitor;
  await page.keyboard.press('e');
  await page.getByRole('radio', { name: what }).check();
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'Download' }).click()]);
  const file = join(folder, download.suggestedFilename());
  assert.match(file, /\.inspector\.jsonl\.gz$/);
  await download.saveAs(file);
  return file;
}

test('an export of a selected incident has that incident, and no other', async () => {
  await using demo = await openDemo(browser);
  for (const fault of ['kill-leader', 'kill-follower']) {
    demo.world.strike(fault);
    await demo.pass(10_000);
  }
  await demo.visitor.show('Incidents');
  const row = demo.page.locator('.cause', { hasText: 'the leader' });
  const cause = await row.innerText();
  await row.click();
  await demo.page.keyboard.press('e');
  const [download] = await Promise.all([demo.page.waitForEvent('download'), demo.page.getByRole('link', { name: 'Download' }).click()]);
  const file = join(folder, download.suggestedFilename());
  await download.saveAs(file);
  const opened = await inspectFile(file);
  try {
    await using reader = await Visitor.open(browser, opened.url);
    await reader.ready();
    await reader.show('Incidents');
    assert.equal(await reader.text('.incidents .cause'), cause);
  } finally {
    await opened.end();
  }
});

test('an export of the full history has the same event log, and its moments can be visited', async () => {
  await using inspector = await SimInspector.open({ seed: 31 });
  await using visitor = await Visitor.open(browser, inspector.url);
  await visitor.ready();
  const victim = inspector.killFollower();
  await inspector.whole();
  await visitor.show('Event log');
  await visitor.page.locator('.story-line strong', { hasText: `${handleOf(victim)} is lost` }).waitFor();
  const file = await exported(visitor, /Full history/);
  const original = await visitor.page.locator('.story-line strong').allInnerTexts();
  visitor.assertClean();

  const opened = await inspectFile(file);
  try {
    await using reader = await Visitor.open(browser, opened.url);
    await reader.ready();
    const { page } = reader;
    await page.getByText('Recording', { exact: true }).waitFor();
    await page.getByText('Healthy', { exact: true }).waitFor();
    await reader.show('Event log');
    await page.locator('.story-line strong', { hasText: `${handleOf(victim)} is lost` }).waitFor();
    const again = await page.locator('.story-line strong').allInnerTexts();
    for (const sentence of again) assert.ok(original.includes(sentence), sentence);
    assert.ok(again.length > 5);
    await page
      .locator('.story-line strong', { hasText: `${handleOf(victim)} is lost` })
      .getByTitle('Go to this moment')
      .click();
    await reader.show('Cluster');
    await page.getByText('2 of 3 containers are members').waitFor();
    await reader.show('Statechart');
    await page.getByRole('application').waitFor();
    await reader.show('Sequence');
    await page.locator('.sequence [aria-current="true"]').waitFor();
    reader.assertClean();
  } finally {
    await opened.end();
  }
});

test('a single exported moment can be opened again', slow, async () => {
  await using inspector = await SimInspector.open({ seed: 32 });
  await using visitor = await Visitor.open(browser, inspector.url);
  await visitor.ready();
  const victim = inspector.killFollower();
  await inspector.whole();
  await visitor.show('Event log');
  await visitor.page
    .locator('.story-line strong', { hasText: `${handleOf(victim)} is lost` })
    .getByTitle('Go to this moment')
    .click();
  const file = await exported(visitor, /This moment/);
  const opened = await inspectFile(file);
  try {
    await using reader = await Visitor.open(browser, opened.url);
    await reader.ready();
    await reader.page.getByText('2 of 3 containers are members').waitFor();
    await reader.page.locator('.container', { hasText: victim }).locator('.standing', { hasText: /^Lost/ }).waitFor();
    reader.assertClean();
  } finally {
    await opened.end();
  }
});

for (const release of ['8e28db5', 'ebfde5d', '27ab5502', '48c385b3', '1656fd76', 'a038f423', '4c919674', '4ac42b21']) {
  test(`a recording of ${release} shows its failover in every view`, async () => {
    const opened = await inspectFile(join(root, `test/fixtures/recordings/${release}.recording.jsonl.gz`));
    try {
      await using reader = await Visitor.open(browser, opened.url);
      await reader.ready();
      const { page } = reader;
      await page.getByText('Healthy', { exact: true }).waitFor();
      await page.locator('.standing', { hasText: /hosting Jupyter/i }).waitFor();
      await reader.show('Incidents');
      await page.locator('.view').getByText('SIGKILL to the leader').first().waitFor();
      await reader.show('Event log');
      await page.locator('.story-line strong', { hasText: '(s0-i1) is lost' }).getByTitle('Go to this moment').click();
      await reader.show('Cluster');
      await page.getByText('2 of 3 containers are members').waitFor();
      await reader.show('Statechart');
      await page.getByRole('application').waitFor();
      await reader.show('Sequence');
      await page.locator('.sequence [aria-current="true"]').waitFor();
      reader.assertClean();
    } finally {
      await opened.end();
    }
  });
}
