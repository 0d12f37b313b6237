/** The server side of the host service. Each operation loads its own code. */
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { encodeError, unsupportedByDaemon } from '../../../api/errors.ts';
import { defaultSocketPath } from '../../../api/socket-path.ts';
import { splice } from '../../../api/splice.ts';
import { openConnection } from '../../../api/transport.ts';
import { readJournal } from './journal.ts';
import { logHeartbeatMs, readMessage, writeMessage, type LogQuery, type Operation, type Operations, type Reply } from '../protocol.ts';
import { readPlacement } from './this-host.ts';
import { installedUnits } from './units.ts';
import type { Placement } from '../part.ts';

interface Request<Input> {
  readonly input: Input;
  readonly client: Duplex;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
}

const requestTimeoutMs = 20_000;
const daemonPollMs = 200;

const handlers: { readonly [K in Operation]: (placement: Placement, request: Request<Operations[K]['input']>) => Promise<Reply<K>> } = {
  report: async (placement) => (await import('./report.ts')).reportHost(placement),
  addresses: async () => (await import('../../../adapters/local-addresses.ts')).localAddresses(),
  inventory: async (placement, { signal }) => (await import('./inventory.ts')).takeInventory(placement, signal),
  verify: async (placement) => (await import('./verify.ts')).verifyDeployment(placement),
  agents: async (placement) => (await import('./site-agents.ts')).examineSiteAgents(placement),
  token: async (placement) => (await import('./stored.ts')).storedToken(placement),
  logs: sendLogs,
  api: relayApi,
};

/** Resolves when the client has disconnected. The transport must have authenticated it. Never rejects. */
export async function serveRequest(name: string, client: Duplex): Promise<void> {
  const disconnected = new AbortController();
  const { signal } = disconnected;
  for (const event of ['end', 'close', 'error']) client.on(event, () => disconnected.abort());
  try {
    const { operation, input } = (await readMessage(client, AbortSignal.timeout(requestTimeoutMs))) as {
      operation: Operation;
      input: never;
    };
    if (!Object.hasOwn(handlers, operation)) throw unsupportedByDaemon();
    // Only a flowing stream reports its end. The stream notices on the next tick that it is no longer read line by line.
    process.nextTick(() => client.resume());
    const handler: (placement: Placement, request: Request<never>) => Promise<unknown> = handlers[operation];
    writeMessage(client, { reply: await handler(readPlacement(name), { input, client, signal }) });
  } catch (error) {
    writeMessage(client, encodeError(error));
  }
  if (!signal.aborted) await once(signal, 'abort');
  client.destroy();
}

async function sendLogs(placement: Placement, { input, client, signal }: Request<LogQuery>): Promise<null> {
  using _heartbeat = setInterval(() => writeMessage(client, { reply: { entries: [] } }), logHeartbeatMs);
  for await (const reply of readJournal(installedUnits(placement), input, signal))
    if (!writeMessage(client, { reply })) await once(client, 'drain', { signal });
  return null;
}

/** The reply precedes the relayed bytes, because the client waits for it and an HTTP server never sends first. */
async function relayApi({ deployment }: Placement, { client, signal }: Request<null>): Promise<null> {
  for (;;) {
    const daemon = await openConnection({ socket: defaultSocketPath(deployment.name) }, signal).catch(() => null);
    if (daemon !== null) {
      // Over SSH, the client sees the end of the output only when this process exits.
      client.once('finish', () => client.destroy());
      splice(client, daemon);
      return null;
    }
    await delay(daemonPollMs, undefined, { signal });
  }
}
