/** The `metrics` setting names the first of several consecutive ports, so that all processes can share a host and a config file. */
import { parseListen } from '../settings/addresses.ts';

export interface MetricsPorts {
  readonly address: string;
  /** Each daemon takes the first that is free. */
  readonly daemons: readonly number[];
  readonly gateway: number;
}

/** Returns the metrics ports of the daemons and the gateway; `null` if metrics are off. */
export function metricsPorts(setting: string | undefined, standbys = 0): MetricsPorts | null {
  const first = parseListen(setting ?? 'off');
  if (first === null) return null;
  const { address, port } = first;
  return { address, daemons: [port, ...Array.from({ length: standbys }, (_, k) => port + 2 + k)], gateway: port + 1 };
}

/** The gateway's command-line flags for the setting. */
export function gatewayMetricsFlags(setting: string | undefined): readonly string[] {
  const ports = metricsPorts(setting);
  return ports === null ? [] : [`--metrics-listen=${ports.address}:${ports.gateway}`];
}
