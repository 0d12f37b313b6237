/**
 * This checkout against the last release, or against the checkout that REGENT_BENCH_BASELINE names. Each side has a cluster on this
 * machine. REGENT_BENCH_PARTS selects the parts.
 */
import { requestedParts, selectParts } from './parts.ts';
import { prepareBaseline } from './release/baseline.ts';
import { compareLocal, localParts } from './release/local.ts';
import { compareServers, serverParts } from './release/servers.ts';
import type { Row } from './run.ts';

const defaultParts = 'save,cells';

export default async function measure(): Promise<readonly Row[]> {
  const known = [...localParts.keys(), ...serverParts.keys()];
  const names = selectParts(new Map(known.map((name) => [name, name])), requestedParts ?? defaultParts);
  const local = names.flatMap((name) => localParts.get(name) ?? []);
  const servers = names.flatMap((name) => serverParts.get(name) ?? []);
  const baseline = await prepareBaseline();
  return [
    ...(local.length > 0 ? await compareLocal(baseline, local) : []),
    ...(servers.length > 0 ? await compareServers(baseline, servers, () => 'release.noSlower') : []),
  ];
}
