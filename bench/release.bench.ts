/**
 * This checkout against the last release, or against the checkout that REGENT_BENCH_BASELINE names. Each side has a cluster on this
 * machine. REGENT_BENCH_PARTS selects the parts.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { lastRelease, prepareRelease } from '../test/servers/hosts/releases.ts';
import { thisCheckout } from '../test/servers/hosts/test-host.ts';
import { launch } from './own-cluster.ts';
import { requestedParts, selectParts } from './parts.ts';
import { compareLocal, localParts } from './release/local.ts';
import { compareServers, serverParts } from './release/servers.ts';
import type { Row } from './run.ts';

const defaultParts = 'save,cells';

export default async function measure(): Promise<readonly Row[]> {
  const known = [...localParts.keys(), ...serverParts.keys()];
  const names = selectParts(new Map(known.map((name) => [name, name])), requestedParts ?? defaultParts);
  const local = names.flatMap((name) => localParts.get(name) ?? []);
  const servers = names.flatMap((name) => serverParts.get(name) ?? []);
  const baseline = await prepareBaseline(process.env['REGENT_BENCH_BASELINE']);
  process.stdout.write(`  baseline: ${baseline}\n`);
  return [
    ...(local.length > 0 ? await compareLocal(baseline, local) : []),
    ...(servers.length > 0 ? await compareServers(baseline, servers) : []),
  ];
}

/** Builds the node images of both sides, and resolves to the baseline's checkout. */
async function prepareBaseline(given: string | undefined): Promise<string> {
  assert.ok(given === undefined || existsSync(resolve(given, 'regent')), `REGENT_BENCH_BASELINE: "${given}" is not a checkout of Regent`);
  launch(join(thisCheckout, 'regent'), ['image']);
  if (given === undefined) return await prepareRelease(lastRelease.commit);
  launch(resolve(given, 'regent'), ['image']);
  return resolve(given);
}
