/** Evaluates the stored policies for a container that does not exist yet. */
import { allowedBy } from '../../protocols/calico/verdict.ts';
import type { EtcdJsonClient } from '../clients/etcd-json.ts';
import type { CalicoService } from './datastore.ts';
import { readPolicies } from './policies.ts';

/** The targets to which a new container of the cluster could connect. Rejects if the policies are unreadable. */
export async function reachableTargets<T extends CalicoService>(
  etcd: EtcdJsonClient,
  { cluster, network }: { readonly cluster: string; readonly network: string },
  targets: readonly T[],
): Promise<readonly T[]> {
  if (targets.length === 0) return [];
  const policies = await readPolicies(etcd);
  return targets.filter((target) => allowedBy(target, policies, network, { 'regent-cluster': cluster }) !== null);
}
