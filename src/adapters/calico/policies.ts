/**
 * Stores policies of the default tier. Calico 3.31 prefixes a policy's key with `default.`, while 3.32 uses the name as it is. Both find a
 * policy whose name includes the prefix, and `calicoctl datastore migrate-policy-names` leaves it alone.
 */
import type { EtcdJsonClient } from '../clients/etcd-json.ts';
import { resourceKey, resourcesOf, type PolicySpec, type Resource } from '../../protocols/calico/resources.ts';
import type { Policies } from '../../protocols/calico/verdict.ts';
import { tryJson } from '../../util/json.ts';
import { newResource } from './new-resource.ts';

const keyOf = (name: string): string => resourceKey('globalnetworkpolicies', name);
export const policyKeys = (shortName: string): readonly string[] => [shortName, `default.${shortName}`].map(keyOf);

/** A cluster's policies. The operator applies the `suggested` one, which sorts after `admission` so that its `Pass` cannot skip that. */
export const policyNames = (cluster: string): Readonly<Record<'isolation' | 'admission' | 'suggested', string>> => ({
  isolation: `regent-${cluster}`,
  admission: `ingress-regent-${cluster}`,
  suggested: `permit-regent-${cluster}`,
});

export async function listResources<Spec>(etcd: EtcdJsonClient, ...plurals: readonly string[]): Promise<readonly Resource<Spec>[]> {
  const lists = await Promise.all(plurals.map((plural) => etcd.list(resourcesOf(plural))));
  return lists.flatMap(({ keys }) => keys.map(({ value }) => JSON.parse(value) as Resource<Spec>));
}

export async function readPolicies(etcd: EtcdJsonClient): Promise<Policies> {
  const [tiers, policies, profiles, networkSets, hosts] = await Promise.all([
    listResources<Policies['tiers'][number]['spec']>(etcd, 'tiers'),
    listResources<PolicySpec>(etcd, 'globalnetworkpolicies', 'networkpolicies/default'),
    listResources<Policies['profiles'][number]['spec']>(etcd, 'profiles'),
    listResources<Policies['networkSets'][number]['spec']>(etcd, 'globalnetworksets', 'networksets'),
    listResources<{ readonly expectedIPs?: readonly string[] }>(etcd, 'hostendpoints'),
  ]);
  // A selector matches a host endpoint's addresses as it does those of a network set.
  const hostSets = hosts.map((host) => ({ ...host, spec: { nets: (host.spec.expectedIPs ?? []).map((address) => `${address}/32`) } }));
  return { tiers, policies, profiles, networkSets: [...networkSets, ...hostSets] };
}

/**
 * A stored policy may lack the prefix in its name, and Calico's migration may then have moved it to another key. One transaction
 * renames either form, which keeps the policy in force.
 *
 * @param existing what happens to the rules of an existing policy
 * @param lease an etcd lease, with which the policy expires
 */
export async function storePolicy(
  etcd: EtcdJsonClient,
  shortName: string,
  spec: PolicySpec,
  existing: 'keep' | 'replace',
  lease?: string,
): Promise<void> {
  const name = `default.${shortName}`;
  const key = keyOf(name);
  const migrated = await etcd.get(keyOf(shortName));
  const current = await etcd.get(key);
  const stored = parsePolicy((current ?? migrated)?.value);
  // Leave a corrupted value to the datastore repair, which restores it together with any manual changes.
  if (current !== null && stored === null && existing === 'keep') return;
  const policy = stored ?? newResource('GlobalNetworkPolicy', name, spec);
  const annotations = { ...policy.metadata.annotations, 'projectcalico.org/metadata': JSON.stringify({ name }) };
  const value = JSON.stringify({ ...policy, metadata: { ...policy.metadata, name, annotations }, ...(existing === 'replace' && { spec }) });
  if (value === current?.value && migrated === null) return;
  await etcd.transaction(
    [current === null ? { key, absent: true } : { key, modRevision: current.modRevision }],
    [{ put: key, value, ...(lease !== undefined && { lease }) }, ...(migrated === null ? [] : [{ delete: migrated.key }])],
  );
}

/** Allows ingress from these networks to the selected endpoints, and passes on all other traffic. */
export function admitting(nets: readonly string[], selector: string): PolicySpec {
  return {
    order: 100,
    ingress: [
      { action: 'Allow', source: { nets }, destination: {} },
      { action: 'Pass', source: {}, destination: {} },
    ],
    selector,
    types: ['Ingress'],
  };
}

export async function deletePolicy(etcd: EtcdJsonClient, shortName: string): Promise<void> {
  for (const key of policyKeys(shortName)) await etcd.delete(key);
}

function parsePolicy(value = ''): Resource<PolicySpec> | null {
  const policy = tryJson(value) as Partial<Resource<PolicySpec>> | undefined;
  return typeof policy?.metadata?.name === 'string' ? (policy as Resource<PolicySpec>) : null;
}
