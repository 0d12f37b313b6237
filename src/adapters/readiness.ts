/** Probes a gateway for readiness: whether users can work. */
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { text } from 'node:stream/consumers';
import {
  readinessOfJupyter,
  readinessPath,
  readinessTimeoutMs,
  ready,
  unready,
  unreadyReasons,
  type Readiness,
} from '../domain/monitoring/readiness.ts';
import type { Settings } from '../domain/settings.ts';

const timeoutMs = readinessTimeoutMs + 2_000;

type Gateway = Pick<Settings, 'listen'> & Partial<Pick<Settings, 'tlsCert' | 'hostNames'>>;

/** Probes the gateway's readiness. Never rejects. */
export async function probeGateway({ listen, tlsCert, hostNames: [hostName] = [] }: Gateway): Promise<Readiness> {
  const signal = AbortSignal.timeout(timeoutMs);
  const readiness = await probe(listen, tlsCert !== undefined, signal);
  // A wildcard address does not say which host runs the gateway.
  const mayBeRemote = readiness.reason === 'gateway_unreachable' && listen.startsWith('0.0.0.0:') && hostName !== undefined;
  return mayBeRemote ? probe(listen.replace('0.0.0.0', hostName), tlsCert !== undefined, signal) : readiness;
}

async function probe(address: string, isSecure: boolean, signal: AbortSignal): Promise<Readiness> {
  // No secret is sent, and the certificate file may differ from the certificate in use. The gateway reports its expiry itself.
  const options = { agent: false, rejectUnauthorized: false, signal };
  const [get, scheme] = isSecure ? [getSecure, 'https'] : [getPlain, 'http'];
  const ask = async (path: string): Promise<{ readonly status: number | undefined; readonly body: string }> => {
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      get(`${scheme}://${address}${path}`, options, resolve).on('error', reject),
    );
    return { status: response.statusCode, body: await text(response) };
  };
  try {
    // The health route tells a closed route from a server that is no gateway.
    const { state } = JSON.parse((await ask('/.regent/health')).body) as { readonly state?: unknown };
    if (state !== 'open') return unready(state === 'closed' ? 'no_route' : 'gateway_unreachable');
    const { status, body } = await ask(readinessPath);
    if (status === 200) return ready;
    if (status !== 503) return readinessOfJupyter(status ?? null);
    const { reason } = JSON.parse(body) as { readonly reason?: unknown };
    return unready(unreadyReasons.find((known) => known === reason) ?? 'gateway_unreachable');
  } catch {
    return unready('gateway_unreachable');
  }
}
