import { request } from 'node:http';
import { basename, dirname } from 'node:path';
import { RegentError } from '../domain/errors.ts';
import { hint } from '../domain/hint.ts';
import type { Order } from '../domain/orders.ts';
import type { ClusterStatus } from '../domain/status.ts';
import { completeStatus, upgradeRequired, type ReportedStatus } from './earlier-release.ts';

/** A daemon's socket is in the run folder that is named after its cluster. */
const clusterOf = (socketPath: string): string => basename(dirname(socketPath));

/** For a command whose work is under way: a busy machine must not make it fail. */
export const patientMs = 15_000;

/** Asks the daemon at its socket; `null` where none answers in time. */
export async function readStatus(socketPath: string, timeoutMs = 3_000): Promise<ClusterStatus | null> {
  const answer = await ask(socketPath, 'GET', '/v1/status', timeoutMs);
  return answer?.status === 200 ? completeStatus(JSON.parse(answer.body) as ReportedStatus) : null;
}

/** Has the daemon end its framework and containers; false where none answers. */
export async function tearDown(socketPath: string): Promise<boolean> {
  return (await ask(socketPath, 'POST', '/v1/tear-down', 30_000))?.status === 200;
}

/** @throws {RegentError} `REGENT_NOT_NOW` where the daemon cannot take it in its state, `REGENT_NO_DAEMON` where none answers */
export async function giveOrder(socketPath: string, order: Order): Promise<void> {
  const answer = await ask(socketPath, 'POST', '/v1/orders', 5_000, JSON.stringify(order));
  const next = `Run ${hint('status', clusterOf(socketPath))}.`;
  if (answer?.status === 404) throw upgradeRequired(clusterOf(socketPath));
  if (answer?.status !== 200) throw new RegentError('REGENT_NO_DAEMON', 'the daemon does not answer', { next });
  const { state, isTaken } = JSON.parse(answer.body) as { readonly state: string; readonly isTaken: boolean };
  if (!isTaken) throw new RegentError('REGENT_NOT_NOW', `the daemon cannot do that while its state is ${state}`, { next });
}

interface Answer {
  readonly status: number | undefined;
  readonly body: string;
}

function ask(socketPath: string, method: string, path: string, timeoutMs: number, body = ''): Promise<Answer | null> {
  return new Promise((resolve) => {
    const outgoing = request({ socketPath, method, path, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
      let answer = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => (answer += chunk));
      response.on('end', () => resolve({ status: response.statusCode, body: answer }));
      response.on('error', () => resolve(null));
    });
    outgoing.on('error', () => resolve(null));
    outgoing.end(body);
  });
}
