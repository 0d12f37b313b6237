/** The checkout that this one is compared with: the last release, or the one that REGENT_BENCH_BASELINE names. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { lastRelease, prepareRelease } from '../../test/servers/hosts/releases.ts';
import { thisCheckout } from '../../test/servers/hosts/test-host.ts';
import { launch } from '../own-cluster.ts';

/** Builds the node images of both sides, and resolves to the baseline's checkout. */
export async function prepareBaseline(given = process.env['REGENT_BENCH_BASELINE']): Promise<string> {
  assert.ok(given === undefined || existsSync(resolve(given, 'regent')), `REGENT_BENCH_BASELINE: "${given}" is not a checkout of Regent`);
  launch(join(thisCheckout, 'regent'), ['image']);
  if (given !== undefined) launch(resolve(given, 'regent'), ['image']);
  const baseline = given === undefined ? await prepareRelease(lastRelease.commit) : resolve(given);
  process.stdout.write(`  baseline: ${baseline}\n`);
  return baseline;
}
