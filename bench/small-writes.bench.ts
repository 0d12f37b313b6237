/** A file that is written in small pieces on a local cluster, against plain JupyterLab. REGENT_BENCH_PARTS selects the share's cache. */
import { compare } from './compare.ts';
import { withPlainAndCluster } from './everyday/plain.ts';
import { smallWrites } from './everyday/workloads.ts';
import type { LimitName } from './goals.ts';
import { selectParts } from './parts.ts';
import type { Row } from './run.ts';

const parts = new Map<string, { what: string; options: readonly string[]; limits: LimitName }>([
  ['default', { what: 'The default cache', options: [], limits: 'small-writes.default' }],
  ['on', { what: '`share-cache: on`', options: ['--share-cache', 'on'], limits: 'small-writes.on' }],
  ['1s', { what: '`share-cache: 1s`', options: ['--share-cache', '1s'], limits: 'small-writes.1s' }],
]);

export default async function measure(): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const { what, options, limits } of selectParts(parts)) {
    const workload = { ...smallWrites, subjects: { pieces: { what } } };
    rows.push(...(await withPlainAndCluster(options, (servers) => compare(workload, servers, () => limits))));
  }
  return rows;
}
