import { randomUUID } from 'node:crypto';
import { createEtcdJsonClient } from '../../../../src/adapters/clients/etcd-json.ts';
import { assignAddress } from '../../../../src/stand-ins/calico/cni/ipam.ts';
import { endpointName, hostLinkName, resourceKey } from '../../../../src/protocols/calico/resources.ts';
import { site } from './cluster.ts';

/** Writes what a failed CNI DEL leaves in Calico's datastore, and returns the address. */
export async function leakAddress(labels: Readonly<Record<string, string>>, node = 'agent1'): Promise<string> {
  const { infraEtcd, network, pool } = site();
  const etcd = createEtcdJsonClient(infraEtcd);
  const containerID = randomUUID();
  const address = await assignAddress(etcd, { node: 'agent1', handle: `${network}.${containerID}`, pools: [pool], address: null });
  const name = endpointName(node, containerID, 'eth0');
  const endpoint = {
    kind: 'WorkloadEndpoint',
    apiVersion: 'projectcalico.org/v3',
    metadata: { name, namespace: 'default', labels },
    spec: {
      orchestrator: 'cni',
      node,
      containerID,
      endpoint: 'eth0',
      ipNetworks: [`${address}/32`],
      profiles: [network],
      interfaceName: hostLinkName(containerID),
    },
  };
  await etcd.put(resourceKey('workloadendpoints', name, 'default'), JSON.stringify(endpoint));
  return address;
}
