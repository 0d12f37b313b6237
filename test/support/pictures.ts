/** Screenshots for the manual, which the tests save if `REGENT_PICTURES` is set. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page, PageScreenshotOptions } from 'playwright-core';

export const savesPictures = process.env['REGENT_PICTURES'] !== undefined;

/** Matches the names of this process's clusters (cluster-name.ts), and those of the contract tests' containers and gateway. */
const testNames = `\\b([a-z]+${process.pid.toString(36)}|contract(?=-s\\d)|^team$)\\b`;

/** Runs in the page, and returns a function that restores its text. */
const showDefaultName = `(() => {
  const changed = [];
  for (const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT); walker.nextNode(); ) {
    const node = walker.currentNode;
    const shown = node.data.replace(new RegExp(${JSON.stringify(testNames)}, 'g'), 'regent');
    if (shown !== node.data) changed.push([node, node.data, (node.data = shown)]);
  }
  return { restore: () => changed.forEach(([node, text, shown]) => node.data === shown && (node.data = text)) };
})()`;

/** A test's cluster has a unique name. The screenshot shows the default name instead, as the manual does. */
export async function takePicture(target: Page | Locator, options: PageScreenshotOptions = {}): Promise<Buffer> {
  await using change = await ('page' in target ? target.page() : target).evaluateHandle<{ restore: () => void }>(showDefaultName);
  const picture = await target.screenshot(options);
  await change.evaluate(({ restore }) => restore());
  return picture;
}

/** Saves a screenshot as `docs/images/NAME.png`. */
export async function savePicture(target: Page | Locator, name: string, options: PageScreenshotOptions = {}): Promise<void> {
  if (savesPictures) writeFileSync(join(import.meta.dirname, `../../docs/images/${name}.png`), await takePicture(target, options));
}
