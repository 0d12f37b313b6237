import assert from 'node:assert/strict';
import { get, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import type { TestHost } from './test-host.ts';

/** Asks a daemon's socket on the host, which is cheap enough for polling. */
export async function daemonStatus(host: TestHost, socket: string): Promise<ClusterStatus> {
  const options = { socketPath: host.path(socket), path: '/v1/status', agent: false };
  const response = await new Promise<IncomingMessage>((respond, reject) => {
    get({ ...options, signal: AbortSignal.timeout(5_000) }, respond).on('error', reject);
  });
  const status = (await json(response)) as ClusterStatus;
  assert.equal(response.statusCode, 200);
  return status;
}
