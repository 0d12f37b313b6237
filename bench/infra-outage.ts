/** Freezes the infra etcd of a local cluster under load, with a kernel running and its WebSocket open. */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { WebSocket } from 'ws';
import { waitUntil } from '../src/util/wait.ts';
import { runCell } from '../src/operations/verify/jupyter-probe.ts';
import type { GatewayClient } from '../src/adapters/gateway-client.ts';
import { ApiClient } from '../src/api/client.ts';
import { readClusterFiles, socketPath } from '../src/modes/local/access/cluster-files.ts';
import { isOperational } from '../src/domain/monitoring/status.ts';
import { servicesFolder } from '../src/modes/local/description.ts';
import { servicePid } from '../src/modes/local/host/services.ts';
import { deferCleanup } from './cleanup.ts';
import { steadyLoad, type LoadResult } from './steady-load.ts';

interface Outage {
  readonly name: string;
  readonly token: string;
  readonly durationMs: number;
  readonly perSecond: number;
}

interface OutageResult extends LoadResult {
  readonly keptKernel: boolean;
  readonly keptWebSocket: boolean;
}

async function freezeAndRecover({ name, durationMs }: Outage): Promise<void> {
  const api = new ApiClient({ socket: socketPath(name) });
  const before = await api.status();
  const pid = servicePid(servicesFolder(readClusterFiles(name).cluster), 'infra-etcd');
  if (pid === null) throw new Error('the infra etcd is not running');
  {
    using _thaw = deferCleanup(() => void process.kill(pid, 'SIGCONT'));
    process.kill(pid, 'SIGSTOP');
    await delay(durationMs);
  }
  const hasRecovered = (): Promise<boolean> =>
    api.status().then(
      (status) => status.pid !== before.pid && isOperational(status),
      () => false,
    );
  if (!(await waitUntil(hasRecovered, 120_000, 500))) throw new Error('no new daemon reports a healthy cluster');
}

/** The load continues until a new daemon has adopted the cluster. */
export async function infraOutage(gateway: GatewayClient, outage: Outage): Promise<OutageResult> {
  const headers = { authorization: `token ${outage.token}` };
  const { id } = (await (await gateway.ask('/api/kernels', { method: 'POST', headers })).json()) as { id: string };
  const url = `${gateway.socketUrl}/api/kernels/${id}/channels`;
  const options = { ...gateway.socketOptions, headers };
  await runCell(url, 'answer = 42', false, options);
  const socket = new WebSocket(url, options).on('error', () => undefined);
  await once(socket, 'open');
  const load = steadyLoad(gateway, outage.token, outage.perSecond);
  try {
    await freezeAndRecover(outage);
    const printed = await runCell(url, 'print(answer)', false, options).catch(String);
    return { ...(await load.stop()), keptKernel: printed.trim() === '42', keptWebSocket: socket.readyState === WebSocket.OPEN };
  } finally {
    await load.stop();
    socket.terminate();
    await gateway.ask(`/api/kernels/${id}`, { method: 'DELETE', headers });
  }
}
