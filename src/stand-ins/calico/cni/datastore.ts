import { CniFailure, failureCode, type NetworkConfig } from '../../../protocols/cni/call.ts';
import { createEtcdJsonClient, type EtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';

/** Total time for trying each endpoint once. Calico's own plugin would wait forever for an unresponsive datastore. */
const totalTimeoutMs = 8_000;
const maxRequestTimeoutMs = 4_000;

export function connectDatastore({ etcd, datastoreType }: NetworkConfig): EtcdJsonClient {
  if (datastoreType !== 'etcdv3')
    throw new CniFailure(failureCode.other, `error creating calico client: unknown datastore type: ${datastoreType}`);
  return createEtcdJsonClient(etcd, Math.ceil(Math.min(maxRequestTimeoutMs, totalTimeoutMs / etcd.endpoints.length)));
}
