/**
 * Keeps a cluster's containers to their own network, by a policy of Calico's, on hosts that are not a rig's: notebooks run whatever their
 * users type, and Mesos and etcd obey what reaches them. Says what is open all the same.
 */
import { createEtcdJsonClient, type EtcdServers } from '../../clients/etcd-json.ts';
import { createEvent, eventKey, type RegentEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { passageTo, type Policies } from '../../protocols/calico/egress.ts';
import { resourceKey, resourcesOf, type PolicySpec, type Resource, type Rule } from '../../protocols/calico/resources.ts';
import { createPolicy, type CalicoService } from './datastore.ts';
import { wordsOf } from '../../domain/errors.ts';

export interface ControlPlane {
  readonly services: readonly (CalicoService & { readonly of: string })[];
  /** TCP ports of hosts that containers need: Mesos' own executors live in their network, and speak to their agent. */
  readonly neededPorts: readonly number[];
}

export interface Enclosure {
  readonly cluster: string;
  /** Name of the CNI network. */
  readonly network: string;
  /** Whether a policy is written. Those of others are looked at in any case. */
  readonly writes: boolean;
  readonly controlPlane: () => Promise<ControlPlane>;
  /** Called on every change. */
  readonly report: ReportEvent;
  /** A minute where absent. */
  readonly lookEveryMs?: number;
}

/** The task's labels, which Calico's plugin gives to the endpoint (src/domain/task-info.ts). */
const labelOf = (cluster: string) => ({ 'regent-cluster': cluster });

/** As Calico names policies of its default tier. */
const policyOf = (cluster: string): string => `regent-${cluster}`;
const keyOf = (cluster: string): string => resourceKey('globalnetworkpolicies', `default.${policyOf(cluster)}`);

/** Looks again and again; what it answers ends that, and takes the policy away where the cluster has no container any more. */
export function keepEnclosed(servers: EtcdServers, { cluster, network, writes, controlPlane, report, lookEveryMs = 60_000 }: Enclosure) {
  const etcd = createEtcdJsonClient(servers);
  let before = '';
  let timer: NodeJS.Timeout | undefined;
  let isOver = false;

  const list = async <Spec>(...plurals: readonly string[]): Promise<readonly Resource<Spec>[]> =>
    (await Promise.all(plurals.map((plural) => etcd.list(resourcesOf(plural))))).flatMap(({ keys }) =>
      keys.map(({ value }) => JSON.parse(value) as Resource<Spec>),
    );
  const write = async (spec: PolicySpec): Promise<void> => {
    const standing = await etcd.get(keyOf(cluster));
    if (standing === null) return createPolicy(etcd, policyOf(cluster), spec);
    const policy = JSON.parse(standing.value) as Resource<PolicySpec>;
    if (JSON.stringify(policy.spec) === JSON.stringify(spec)) return;
    await etcd.transaction(
      [{ key: standing.key, modRevision: standing.modRevision }],
      [{ put: standing.key, value: JSON.stringify({ ...policy, spec }) }],
    );
  };
  const look = async (): Promise<RegentEvent> => {
    const { services, neededPorts } = await controlPlane();
    if (writes) await write(enclosing(cluster, network, neededPorts));
    const [tiers, policies, profiles, networkSets] = await Promise.all([
      list<Policies['tiers'][number]['spec']>('tiers'),
      list<PolicySpec>('globalnetworkpolicies', 'networkpolicies/default'),
      list<Policies['profiles'][number]['spec']>('profiles'),
      list<Policies['networkSets'][number]['spec']>('globalnetworksets', 'networksets'),
    ]);
    const open = services.flatMap(({ address, port, of }) => {
      const by = passageTo({ address, port }, { tiers, policies, profiles, networkSets }, network, labelOf(cluster));
      return by === null ? [] : [`${of} at ${address}:${port} (by ${by})`];
    });
    return open.length === 0 ? createEvent('policy.enforced', {}) : createEvent('policy.open', { services: open });
  };
  const again = async (): Promise<void> => {
    const event = await look().catch((error: unknown) => createEvent('policy.check_failed', { reason: wordsOf(error) }));
    if (isOver) return;
    if (eventKey(event) !== before) report(event);
    before = eventKey(event);
    timer = setTimeout(() => {
      looking = again();
    }, lookEveryMs);
  };
  let looking = again();

  return async (): Promise<void> => {
    isOver = true;
    clearTimeout(timer);
    // It may be about to write.
    await looking;
    if (!writes) return;
    const endpoints = await list('workloadendpoints');
    if (endpoints.every(({ metadata }) => metadata.labels?.['regent-cluster'] !== cluster)) await etcd.delete(keyOf(cluster));
  };
}

/** What is not of the network is denied, also what no list of control ports could name. An operator's policy of a lower order may open more. */
function enclosing(cluster: string, network: string, neededPorts: readonly number[]): PolicySpec {
  const needed: readonly Rule[] =
    neededPorts.length === 0 ? [] : [{ action: 'Pass', protocol: 'TCP', source: {}, destination: { ports: neededPorts } }];
  return {
    order: 100,
    egress: [
      { action: 'Pass', source: {}, destination: { selector: `has(${network})` } },
      ...needed,
      { action: 'Deny', source: {}, destination: {} },
    ],
    selector: `regent-cluster == '${cluster}'`,
    types: ['Egress'],
  };
}
