/** What a user reads about an incident, in its row and in its playback. */
import type { Locator } from 'playwright-core';

export const laptop = { width: 1280, height: 720 };

export interface Reading {
  readonly downtime: string;
  readonly faults: readonly string[];
  /** The lines that blame a fault for downtime. */
  readonly outages: readonly string[];
  readonly steps: readonly string[];
  /** The summary beside the playback, by heading. */
  readonly outcome: Readonly<Record<string, string>>;
}

/** Reads a row of the Incidents view, and then watches it to its last step. */
export async function readIncident(row: Locator): Promise<Reading> {
  const page = row.page();
  const textsOf = (selector: string): Promise<string[]> => page.locator(selector).allInnerTexts();
  const faults = (await row.locator('.cause').innerText()).trim().split('; ');
  const [downtime, outages] = [await row.locator('td.bad').innerText(), await row.locator('.outages li').allInnerTexts()];
  await row.getByText('Watch this failover').click();
  await page.locator('.watch-steps button', { hasText: 'healthy again' }).click();
  await page.locator('.watch-sentence', { hasText: 'healthy again' }).waitFor();
  const values = await textsOf('.watch-outcome dd');
  const outcome = Object.fromEntries((await textsOf('.watch-outcome dt')).map((term, index) => [term, values[index] ?? '']));
  return { downtime, faults, outages, steps: await textsOf('.watch-steps button > :nth-child(2)'), outcome };
}
