/** Matches containers to their workload endpoints, and adds the task labels that an executor did not pass to the CNI plugin. */
import type { EtcdJsonClient } from '../clients/etcd-json.ts';
import { resourcesOf, type EndpointSpec, type Resource } from '../../protocols/calico/resources.ts';

export interface AttachedContainer {
  readonly taskId: string;
  readonly address: string;
  readonly containerId: string | null;
}

export type Endpoint = Resource<Partial<EndpointSpec>>;

export const hasAddress = ({ spec }: Endpoint, address: string): boolean => spec.ipNetworks?.includes(`${address}/32`) === true;

/** The container id must match too, because the address of a dead container may already belong to another workload. */
export async function labelEndpoints(etcd: EtcdJsonClient, cluster: string, containers: readonly AttachedContainer[]): Promise<void> {
  for (const { key, value, modRevision } of (await etcd.list(resourcesOf('workloadendpoints'))).keys) {
    const endpoint = JSON.parse(value) as Endpoint;
    const { metadata, spec } = endpoint;
    const owner = containers.find(({ address, containerId }) => containerId === spec.containerID && hasAddress(endpoint, address));
    if (owner === undefined || metadata.labels?.['regent-cluster'] !== undefined) continue;
    const labels = { ...metadata.labels, 'regent-cluster': cluster, 'regent-task': owner.taskId };
    await etcd.transaction(
      [{ key, modRevision }],
      [{ put: key, value: JSON.stringify({ ...endpoint, metadata: { ...metadata, labels } }) }],
    );
  }
}

/** Why the network's policies do not determine what a container can reach; `null` if they do. */
export function whyUnverifiable({ taskId, address }: AttachedContainer, endpoints: readonly Endpoint[], network: string): string | null {
  const own = endpoints.filter((endpoint) => hasAddress(endpoint, address));
  if (own.length === 0) return `${taskId} has no Calico endpoint`;
  // clusterd's Docker executor attaches Calico as eth1, beside a Docker network on eth0.
  if (own.some(({ spec }) => spec.endpoint !== 'eth0')) return `${taskId} has an interface outside Calico`;
  return own.every(({ spec }) => spec.profiles?.join() === network) ? null : `${taskId} has other profiles than ${network}`;
}
