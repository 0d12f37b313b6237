/** The `metrics` setting names the first of several consecutive ports, so that all processes can share a host and a config file. */
import { UsageError } from './errors.ts';
import { parseListen } from './settings/addresses.ts';
import type { Settings } from './settings/table.ts';

export interface MetricsPorts {
  readonly address: string;
  /** Each daemon takes the first that is free. */
  readonly daemons: readonly number[];
  readonly gateway: number;
}

/** `null` if metrics are off. */
export function metricsPorts(setting: string | undefined, standbys = 0): MetricsPorts | null {
  const first = parseListen(setting ?? 'off');
  if (first === null) return null;
  const { address, port } = first;
  return { address, daemons: [port, ...Array.from({ length: standbys }, (_, k) => port + 2 + k)], gateway: port + 1 };
}

/** @throws {UsageError} if the ports do not exist, or include that of Jupyter or the inspector */
export function requireMetricsPorts({ metrics, standbys, listen, inspect }: Settings): void {
  const ports = metricsPorts(metrics, standbys);
  if (ports === null) return;
  const all = [...ports.daemons, ports.gateway].sort((a, b) => a - b);
  const refuse = (conflict: string): never => {
    throw new UsageError(`--metrics: needs the ports ${all.join(', ')}, but ${conflict}`, { next: 'Choose another port.' });
  };
  if (all.some((port) => port > 65_535)) refuse('the highest port is 65535');
  for (const [flag, text] of Object.entries({ listen, inspect })) {
    const other = parseListen(text);
    if (other === null || !all.includes(other.port)) continue;
    if (other.address === ports.address || [other.address, ports.address].includes('0.0.0.0')) refuse(`--${flag} uses ${other.port}`);
  }
}

/** The gateway's command-line flags for the setting. */
export function gatewayMetricsFlags(setting: string | undefined): readonly string[] {
  const ports = metricsPorts(setting);
  return ports === null ? [] : [`--metrics-listen=${ports.address}:${ports.gateway}`];
}
