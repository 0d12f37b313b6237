/**
 * Isolates a cluster's containers with a Calico policy, outside local clusters. Notebooks run untrusted code, and Mesos and etcd may accept
 * any request that reaches them. Reports the control plane services that remain reachable.
 */
import type { EtcdJsonClient } from '../clients/etcd-json.ts';
import { createEvent, eventKey, type RegentEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { allowedBy, type Policies } from '../../protocols/calico/egress.ts';
import { resourcesOf, type PolicySpec, type Resource, type Rule } from '../../protocols/calico/resources.ts';
import { hasAddress, labelEndpoints, whyUnverifiable, type AttachedContainer, type Endpoint } from './container-endpoints.ts';
import type { CalicoService } from './datastore.ts';
import { deletePolicy, storePolicy } from './policies.ts';
import { errorMessageOf } from '../../domain/errors.ts';

export interface ControlPlane {
  readonly services: readonly (CalicoService & { readonly of: string })[];
  /** Host TCP ports that containers need: Mesos' own executors run in the container's network and connect to their agent. */
  readonly neededPorts: readonly number[];
  /** Probes a service at one of those ports, and rejects if it does not respond. Default: no login is required. */
  readonly requiresLogin?: (service: CalicoService) => Promise<boolean>;
  /** A newly elected master lists no agents yet. The stored policy then stays, and nothing is reported. */
  readonly isIncomplete?: boolean;
}

export interface IsolationOptions {
  readonly cluster: string;
  /** Name of the CNI network. */
  readonly network: string;
  /** Whether to write the policy and missing endpoint labels. All policies are evaluated either way. */
  readonly writes: boolean;
  readonly containers: () => readonly AttachedContainer[];
  readonly controlPlane: () => Promise<ControlPlane>;
  /** Called when the findings change. */
  readonly report: ReportEvent;
  /** Interval between checks. Default: one minute. */
  readonly lookEveryMs?: number;
}

const retryMs = 5_000;

/** Checks periodically and on `check`. `stop` also deletes the policy if the cluster has no endpoint left. */
export function reconcileIsolation(etcd: EtcdJsonClient, enclosure: IsolationOptions) {
  const { cluster, network, writes, controlPlane, report, lookEveryMs = 60_000 } = enclosure;
  const policyName = `regent-${cluster}`;
  let reportedKeys: readonly string[] = [];
  let timer: NodeJS.Timeout | undefined;
  let isStopped = false;

  const list = async <Spec>(...plurals: readonly string[]): Promise<readonly Resource<Spec>[]> =>
    (await Promise.all(plurals.map((plural) => etcd.list(resourcesOf(plural))))).flatMap(({ keys }) =>
      keys.map(({ value }) => JSON.parse(value) as Resource<Spec>),
    );
  const evaluate = async (): Promise<readonly RegentEvent[]> => {
    const containers = enclosure.containers();
    if (writes && containers.length > 0) await labelEndpoints(etcd, cluster, containers);
    const plane = await controlPlane();
    const { neededPorts, isIncomplete = false } = plane;
    if (writes) await storePolicy(etcd, policyName, isolationPolicy(cluster, network, neededPorts), isIncomplete ? 'keep' : 'replace');
    if (containers.length === 0 || isIncomplete) return [];
    const [endpoints, tiers, policies, profiles, networkSets] = await Promise.all([
      list<Endpoint['spec']>('workloadendpoints'),
      list<Policies['tiers'][number]['spec']>('tiers'),
      list<PolicySpec>('globalnetworkpolicies', 'networkpolicies/default'),
      list<Policies['profiles'][number]['spec']>('profiles'),
      list<Policies['networkSets'][number]['spec']>('globalnetworksets', 'networksets'),
    ]);
    const own = endpoints.filter((endpoint) => containers.some(({ address }) => hasAddress(endpoint, address)));
    const exposures = await Promise.all(
      plane.services.map((service) => {
        const allowing = own.flatMap(
          ({ metadata }) => allowedBy(service, { tiers, policies, profiles, networkSets }, network, metadata.labels ?? {}) ?? [],
        );
        return exposureOf(service, allowing, plane);
      }),
    );
    const open = exposures.flatMap((exposure) => exposure.open ?? []);
    const reasons = [
      ...containers.flatMap((container) => whyUnverifiable(container, own, network) ?? []),
      ...exposures.flatMap(({ doubt }) => doubt ?? []),
    ];
    const findings = [
      ...(open.length === 0 ? [] : [createEvent('policy.open', { services: [...new Set(open)] })]),
      ...(reasons.length === 0 ? [] : [createEvent('policy.unverified', { reasons })]),
    ];
    return findings.length === 0 ? [createEvent('policy.enforced', {})] : findings;
  };
  const runCheck = async (): Promise<void> => {
    clearTimeout(timer);
    const events = await evaluate().catch((error: unknown) => [createEvent('policy.check_failed', { reason: errorMessageOf(error) })]);
    if (isStopped) return;
    for (const event of events) if (!reportedKeys.includes(eventKey(event))) report(event);
    reportedKeys = events.map((event) => eventKey(event));
    // After a failure, a new container may still lack its labels.
    timer = setTimeout(check, events[0]?.code === 'policy.check_failed' ? Math.min(retryMs, lookEveryMs) : lookEveryMs);
  };
  const check = (): void => {
    checking = checking.then(() => (isStopped ? undefined : runCheck()));
  };
  let checking = runCheck();

  const stop = async (): Promise<void> => {
    isStopped = true;
    clearTimeout(timer);
    // A check in progress may be about to write the policy.
    await checking;
    if (!writes) return;
    const endpoints = await list('workloadendpoints');
    if (endpoints.every(({ metadata }) => metadata.labels?.['regent-cluster'] !== cluster)) await deletePolicy(etcd, policyName);
  };
  return { check, stop };
}

/**
 * A port that containers need cannot be closed, so its service counts as open only if it requires no login.
 *
 * @param allowing the policies and profiles that let a container reach the service
 */
async function exposureOf(
  service: ControlPlane['services'][number],
  allowing: readonly string[],
  { neededPorts, requiresLogin }: ControlPlane,
): Promise<{ readonly open?: readonly string[]; readonly doubt?: string }> {
  const { address, port, of } = service;
  const isGuarded = allowing.length > 0 && neededPorts.includes(port) && (await requiresLogin?.(service).catch(() => null));
  if (isGuarded === null) return { doubt: `${of} does not respond, and may require no login` };
  return isGuarded === true ? {} : { open: allowing.map((by) => `${of} at ${address}:${port} (by ${by})`) };
}

/**
 * Denies all egress outside the network, because no list of control plane ports is complete. An operator's policy with a lower order can
 * allow more.
 */
function isolationPolicy(cluster: string, network: string, neededPorts: readonly number[]): PolicySpec {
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
