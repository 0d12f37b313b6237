/** Measures the cluster's etcd for a metrics scrape, independently of the statecharts. */
import type { EtcdEndpoint } from '../../ports/etcd-cluster.ts';
import type { EtcdClients } from './clients.ts';

export interface MemberMeasurement {
  readonly fileBytes: number;
  /** Without free pages; the quota applies to this. */
  readonly usedBytes: number;
  /** Whether it completed a linearizable read, which needs a leader and a majority. */
  readonly hasQuorum: boolean;
}

const timeoutMs = 2_000;

/** `null` if the member does not respond. */
export async function measureMember(clients: EtcdClients, { address }: EtcdEndpoint): Promise<MemberMeasurement | null> {
  const client = clients.at(address);
  const options = { deadline: Date.now() + timeoutMs };
  const [status, read] = await Promise.allSettled([
    client.maintenance.status(options),
    client.cluster.memberList({ linearizable: true }, options),
  ]);
  if (status.status === 'rejected') return null;
  return { fileBytes: Number(status.value.dbSize), usedBytes: Number(status.value.dbSizeInUse), hasQuorum: read.status === 'fulfilled' };
}
