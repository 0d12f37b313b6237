import { probeGateway } from '../adapters/readiness.ts';
import { hasCode } from '../api/errors.ts';
import { getReadiness } from '../api/routes/monitoring.ts';
import { readinessTimeoutMs, type Readiness } from '../domain/monitoring/readiness.ts';
import type { Cluster } from './target.ts';

/**
 * Asks the daemon, or else the gateway: users can work without a daemon.
 *
 * @param findGateway returns `null` if only the daemon knows the gateway's address
 */
export async function readReadiness(
  connect: () => Promise<Cluster>,
  findGateway: () => Parameters<typeof probeGateway>[0] | null,
): Promise<Readiness> {
  try {
    return await (await connect()).api.call(getReadiness, undefined, { timeoutMs: readinessTimeoutMs + 4_000 });
  } catch (error) {
    const gateway = hasCode(error, 'REGENT_NO_DAEMON') ? findGateway() : null;
    if (gateway === null) throw error;
    return probeGateway(gateway);
  }
}
