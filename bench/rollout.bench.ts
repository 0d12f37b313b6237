/** Rolling changes of three containers under 50 requests per second. The target is no failed request. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { GatewayClient } from '../src/adapters/gateway-client.ts';
import { spread, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';
import { steadyLoad } from './steady-load.ts';

const launcher = join(import.meta.dirname, '../regent');

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async ({ name, jupyterUrl, token }) => {
    const gateway = new GatewayClient(new URL(jupyterUrl).host);
    const load = steadyLoad(gateway, token, 50);
    const tookMs: number[] = [];
    try {
      for (const mem of ['1100', '1200', '1300']) {
        const startedMs = performance.now();
        await promisify(execFile)(launcher, ['apply', '--name', name, '--mem', mem]);
        tookMs.push(performance.now() - startedMs);
      }
    } finally {
      await load.stop();
      await gateway.close();
    }
    const { requests, failures, slowestMs } = await load.stop();
    for (const failure of new Set(failures)) process.stderr.write(`${failure}\n`);
    return [
      {
        what: 'Successful requests',
        measured: `${requests - failures.length} of ${requests}`,
        ratio: 1 - failures.length / requests,
        atLeast: 1,
      },
      { what: 'Slowest request', measured: `${Math.round(slowestMs)} ms` },
      { what: 'Duration of a rollout', measured: spread(tookMs).text },
    ];
  });
}
