/** Probes a gateway at `ADDRESS:PORT`. The connection is reused, so a probe costs no TLS handshake. */
import type { IncomingMessage } from 'node:http';
import { Agent, get } from 'node:https';
import { json } from 'node:stream/consumers';
import { gatewayReadinessPath, readinessTimeoutMs } from '../../../../domain/monitoring/readiness.ts';
import type { GatewayState } from './eligibility.ts';

const routeTimeoutMs = 1_500;

// No secret is sent, and the gateway reports an expired certificate itself.
const agent = new Agent({ keepAlive: true, timeout: 4_000, rejectUnauthorized: false });

async function request(url: string, timeoutMs: number): Promise<{ readonly state?: unknown; readonly ready?: unknown } | null> {
  try {
    const options = { agent, signal: AbortSignal.timeout(timeoutMs) };
    return (await json(await new Promise<IncomingMessage>((resolve, reject) => get(url, options, resolve).on('error', reject)))) as object;
  } catch {
    return null;
  }
}

/** A cheap probe, whose `ready` only means that the gateway has a route. */
export async function probeRoute(gateway: string): Promise<GatewayState> {
  const { state } = (await request(`https://${gateway}/.regent/health`, routeTimeoutMs)) ?? {};
  return state === 'open' ? 'ready' : state === undefined ? 'down' : 'unready';
}

/** Also checks that the gateway reaches Jupyter. A slow Jupyter or share does not count, because no other gateway would do better. */
export async function probeReadiness(gateway: string): Promise<GatewayState> {
  const route = await probeRoute(gateway);
  if (route !== 'ready') return route;
  return (await request(`https://${gateway}${gatewayReadinessPath}`, readinessTimeoutMs + 500))?.ready === true ? 'ready' : 'unready';
}
