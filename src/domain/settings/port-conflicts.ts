import { UsageError } from '../errors.ts';
import { metricsPorts } from '../monitoring/metrics-ports.ts';
import { parseListen } from './addresses.ts';
import type { Settings } from './table.ts';

const next = 'Choose another port.';

/**
 * Checks the listeners' ports for conflicts. `listen` and `inspect` may have the same address, which saved settings can hold.
 * @throws {UsageError} if a port of `metrics` or `api-listen` does not exist, or belongs to another listener
 */
export function requireDistinctPorts({ metrics, standbys, listen, inspect, apiListen }: Settings): void {
  const api = parseListen(apiListen ?? '');
  const apiConflict = api && findConflict(api.address, [api.port], { listen, inspect });
  if (apiConflict !== null) throw new UsageError(`--api-listen: needs its own port, but ${apiConflict}`, { next });

  const ports = metricsPorts(metrics, standbys);
  if (ports === null) return;
  const all = [...ports.daemons, ports.gateway].sort((a, b) => a - b);
  const conflict = all.some((port) => port > 65_535)
    ? 'the highest port is 65535'
    : findConflict(ports.address, all, { listen, inspect, 'api-listen': apiListen });
  if (conflict !== null) throw new UsageError(`--metrics: needs the ports ${all.join(', ')}, but ${conflict}`, { next });
}

function findConflict(address: string, ports: readonly number[], others: Readonly<Record<string, string | undefined>>): string | null {
  for (const [flag, text] of Object.entries(others)) {
    const other = parseListen(text ?? '');
    if (other === null || !ports.includes(other.port)) continue;
    if (other.address === address || [other.address, address].includes('0.0.0.0')) return `--${flag} uses ${other.port}`;
  }
  return null;
}
