/** A file that is written in pieces of 8 kB on a local cluster, with `share-cache: 1s` against `on`. */
import { JupyterClient } from '../test/servers/hosts/site/jupyter-client.ts';
import { loadJobs, sizes, slowdown } from './everyday/jobs.ts';
import { regent, spread, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';

const writtenMb = 40;

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async ({ name, jupyterUrl }) => {
    const cached = spread(await timeWrites(jupyterUrl));
    regent('down', '--name', name, '--quiet');
    regent('up', '--name', name, '--listen', new URL(jupyterUrl).host, '--share-cache', '1s', '--quiet');
    const behind = spread(await timeWrites(jupyterUrl));
    const ratio = behind.medianMs / cached.medianMs;
    return [
      { what: `${writtenMb} MB in pieces of 8 kB, \`share-cache: on\``, measured: cached.text },
      { what: 'The same with `1s`', measured: behind.text, ratio: 1 / ratio, figure: ['small-writes.local', ratio] },
    ];
  });
}

async function timeWrites(jupyterUrl: string): Promise<number[]> {
  await using client = await JupyterClient.open(process.pid, jupyterUrl, { slowdown });
  const call = await loadJobs(client);
  const samples: number[] = [];
  for (let round = 0; round < sizes.rounds; round += 1) samples.push((await call(`write_in_pieces(${writtenMb})`))['pieces'] ?? Number.NaN);
  return samples;
}
