/** Saving a large notebook over an earlier one, through the gateway of a local cluster. The time must grow no faster than the size. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { spread, withCluster, type OwnCluster } from './own-cluster.ts';
import { roundsOr } from './rounds.ts';
import type { Row } from './run.ts';

const rounds = roundsOr(5);
const [smallMb, largeMb] = [5, 50];
const allowedRatio = 12;
const outputBytes = 500_000;

/** Each returns an output of about `outputBytes` with new content. */
const outputs: Readonly<Record<string, () => object>> = {
  images: () => ({ output_type: 'display_data', metadata: {}, data: { 'image/png': randomBytes(outputBytes * 0.75).toString('base64') } }),
  text() {
    const lines = Array.from({ length: outputBytes / 50 }, (_, k) => `step ${k} loss ${Math.random()}`.padEnd(48).concat('\n'));
    return { output_type: 'stream', name: 'stdout', text: lines.join('') };
  },
};

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async (cluster) => {
    const rows: Row[] = [];
    for (const [kind, output] of Object.entries(outputs)) {
      const small = spread(await timeSaves(cluster, smallMb, output));
      const large = spread(await timeSaves(cluster, largeMb, output));
      rows.push(
        { what: `Save ${smallMb} MB of ${kind}`, measured: small.text },
        { what: `Save ${largeMb} MB of ${kind}`, measured: large.text, ratio: small.medianMs / large.medianMs, atLeast: 1 / allowedRatio },
      );
    }
    return rows;
  });
}

/** The first save creates the file and is not counted. The history stores the earlier saves while the later ones run. */
async function timeSaves({ jupyterUrl, token }: OwnCluster, megabytes: number, output: () => object): Promise<number[]> {
  const request = async (method: string, path: string, body?: Buffer<ArrayBuffer>): Promise<number> => {
    const startMs = performance.now();
    const response = await fetch(new URL(path, jupyterUrl), { method, headers: { authorization: `token ${token}` }, body: body ?? null });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return performance.now() - startMs;
  };
  const times: number[] = [];
  for (let round = 0; round <= rounds; round += 1)
    times.push(await request('PUT', '/api/contents/large.ipynb', notebook(megabytes, output)));
  // This waits for the history, whose work would otherwise slow the next series.
  await request('DELETE', '/api/regent/versions?path=large.ipynb');
  await request('DELETE', '/api/contents/large.ipynb');
  return times.slice(1);
}

function notebook(megabytes: number, output: () => object): Buffer<ArrayBuffer> {
  const cells = Array.from({ length: (megabytes * 1e6) / outputBytes }, (_, k) => ({
    id: `cell-${k}`,
    cell_type: 'code',
    source: 'train()',
    metadata: { trusted: true },
    execution_count: k + 1,
    outputs: [output()],
  }));
  return Buffer.from(JSON.stringify({ type: 'notebook', content: { cells, metadata: {}, nbformat: 4, nbformat_minor: 5 } }));
}
