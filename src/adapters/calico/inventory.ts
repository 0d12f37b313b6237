/** Reads the pools and endpoints of a Calico installation that other workloads may share. */
import { createEtcdJsonClient, type EtcdServers, type KeyValue } from '../clients/etcd-json.ts';
import type { EndpointOwner } from '../../domain/containers/leaked-endpoints.ts';
import { resourcesOf, type EndpointSpec, type Resource } from '../../protocols/calico/resources.ts';

const endpointsPrefix = resourcesOf('workloadendpoints');

export interface OwnedEndpoint extends EndpointOwner {
  readonly containerId: string;
  readonly addresses: readonly string[];
}

/** The IPv4 pools, in CIDR notation. */
export async function readPools(servers: EtcdServers): Promise<readonly string[]> {
  const { keys } = await createEtcdJsonClient(servers).list(resourcesOf('ippools'));
  return keys.map(({ value }) => (JSON.parse(value) as Resource<{ cidr: string }>).spec.cidr).filter((cidr) => !cidr.includes(':'));
}

export async function readEndpoints(servers: EtcdServers): Promise<readonly OwnedEndpoint[]> {
  return endpointsIn((await createEtcdJsonClient(servers).list(endpointsPrefix)).keys);
}

/** Parses the workload endpoints among these entries. */
export function endpointsIn(entries: readonly KeyValue[]): readonly OwnedEndpoint[] {
  return entries
    .filter(({ key }) => key.startsWith(endpointsPrefix))
    .map(({ value }) => {
      const { metadata, spec } = JSON.parse(value) as Resource<Pick<EndpointSpec, 'node'> & Partial<EndpointSpec>>;
      return {
        node: spec.node,
        cluster: metadata.labels?.['regent-cluster'],
        taskId: metadata.labels?.['regent-task'],
        containerId: spec.containerID ?? '',
        addresses: (spec.ipNetworks ?? []).map((network) => network.replace(/\/\d+$/, '')),
      };
    });
}
