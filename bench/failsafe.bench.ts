/** Five minutes without the infra etcd under 50 requests per second. The target is no failed request. */
import { GatewayClient } from '../src/adapters/gateway-client.ts';
import { infraOutage } from './infra-outage.ts';
import { withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async ({ name, jupyterUrl, token }) => {
    const gateway = new GatewayClient(new URL(jupyterUrl).host);
    const result = await infraOutage(gateway, { name, token, durationMs: 300_000, perSecond: 50 }).finally(() => void gateway.close());
    const { requests, failures, slowestMs } = result;
    const isKept = result.keptKernel && result.keptWebSocket;
    for (const failure of new Set(failures)) process.stderr.write(`${failure}\n`);
    return [
      {
        what: 'Successful requests',
        measured: `${requests - failures.length} of ${requests}`,
        ratio: 1 - failures.length / requests,
        atLeast: 1,
      },
      { what: 'Slowest request', measured: `${Math.round(slowestMs)} ms` },
      { what: 'Kernel and WebSocket', measured: isKept ? 'kept' : 'lost', ratio: Number(isKept), atLeast: 1 },
    ];
  });
}
