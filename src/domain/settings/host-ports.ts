/** The ports of the host that `egress` may open. */
import { resolverPort } from '../egress/routes.ts';
import { hostName, hostPortsOf } from '../egress/rules.ts';
import { UsageError } from '../errors.ts';
import { metricsPorts } from '../monitoring/metrics-ports.ts';
import { daemonPorts, keeperPort, monitorPort } from '../../domain/storage/ports.ts';
import type { Settings } from './table.ts';

export type Listeners = Pick<Settings, 'listen' | 'inspect' | 'apiListen' | 'metrics' | 'standbys'>;

const range = (first: number, last: number): readonly number[] => Array.from({ length: last - first + 1 }, (_, k) => first + k);
const portOf = (address = ''): number => Number(/\d+$/.exec(address)?.[0]);

/** Names the service of Regent that has this port in any mode, or returns `undefined`. */
function ownerOf(port: number, { listen, inspect, apiListen, metrics, standbys }: Listeners): string | undefined {
  const { daemons = [], gateway = NaN } = metricsPorts(metrics, standbys) ?? {};
  const owners: Readonly<Record<string, readonly number[]>> = {
    gateway: [portOf(listen)],
    inspector: [portOf(inspect)],
    API: [portOf(apiListen)],
    metrics: [...daemons, gateway],
    resolver: [53, resolverPort],
    etcd: [2379, 2380],
    Mesos: range(5050, 5052),
    ZooKeeper: [...range(2181, 2183), ...range(2881, 2883), ...range(3881, 3883), 2888, 3888],
    Calico: [9099],
    CephFS: [keeperPort, monitorPort, ...range(daemonPorts.first, daemonPorts.last)],
    'host service': [7444],
  };
  return Object.entries(owners).find(([, ports]) => ports.includes(port))?.[0];
}

/** Drops the entries for Regent's own ports. `up` may pick such a port after the entries were checked. */
export const withoutOwnPorts = (entries: readonly string[], ...clusters: readonly Listeners[]): readonly string[] =>
  entries.filter((entry) => hostPortsOf([entry]).every((port) => clusters.every((each) => ownerOf(port, each) === undefined)));

/**
 * Checks the host ports in `egress`.
 * @throws {UsageError} if `egress` names one of Regent's own ports, or a host port with `egress-mode: proxy`
 */
export function requireOpenableHostPorts(settings: Listeners & Pick<Settings, 'egress' | 'egressMode'>): void {
  for (const port of hostPortsOf(settings.egress)) {
    const owner = ownerOf(port, settings);
    if (owner !== undefined)
      throw new UsageError(`egress: "${hostName}:${port}" is a port of Regent's ${owner}, which notebooks must not reach`, {
        next: 'Move your server to another port.',
      });
    if (settings.egressMode === 'proxy')
      throw new UsageError(`egress: "${hostName}:${port}" needs egress-mode routed, but this cluster has only the proxy`, {
        next: 'Run `./regent down` and `./regent up --egress-mode routed`. On servers, set that key in the cluster file and deploy.',
      });
  }
}
