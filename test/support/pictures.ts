import { join } from 'node:path';
import type { Page, PageScreenshotOptions } from 'playwright-core';

/** Saves a screenshot for the manual as `docs/images/NAME.png`, if `REGENT_PICTURES` is set. */
export async function savePicture(target: Pick<Page, 'screenshot'>, name: string, options: PageScreenshotOptions = {}): Promise<void> {
  if (process.env['REGENT_PICTURES'] === undefined) return;
  await target.screenshot({ ...options, path: join(import.meta.dirname, `../../docs/images/${name}.png`) });
}
