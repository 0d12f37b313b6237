/**
 * Isolates a cluster's containers with a Calico policy, outside local clusters. Notebooks run untrusted code, and Mesos and etcd may accept
 * any request that reaches them. Reports the control plane services that remain reachable.
 */
import { allowedBy } from '../../protocols/calico/verdict.ts';
import type { EtcdJsonClient } from '../clients/etcd-json.ts';
import { createEvent, type RegentEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import type { PolicySpec, Rule } from '../../protocols/calico/resources.ts';
import { startChecks, type Checks } from './checks.ts';
import { hasAddress, labelEndpoints, whyUnverifiable, type AttachedContainer, type Endpoint } from './container-endpoints.ts';
import type { CalicoService } from './datastore.ts';
import { listResources, policyNames, readPolicies, storePolicy } from './policies.ts';

type Service = CalicoService & { readonly of: string };

export interface ControlPlane {
  /** Rejects if a name does not resolve, which must not keep the policy from opening a new agent's port. */
  readonly findServices: () => Promise<readonly Service[]>;
  /** Host TCP ports that containers need: Mesos' own executors run in the container's network and connect to their agent. */
  readonly neededPorts: readonly number[];
  /** The hosts at which those ports may be opened. Default: any. */
  readonly agents?: readonly (CalicoService & { readonly hostname: string })[];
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

/** Checks periodically and on `check`. */
export function reconcileIsolation(etcd: EtcdJsonClient, enclosure: IsolationOptions): Checks {
  const { cluster, network, writes, controlPlane, report, lookEveryMs = 60_000 } = enclosure;
  const policyName = policyNames(cluster).isolation;

  const evaluate = async (): Promise<readonly RegentEvent[]> => {
    const containers = enclosure.containers();
    if (writes && containers.length > 0) await labelEndpoints(etcd, cluster, containers);
    const plane = await controlPlane();
    const { neededPorts, isIncomplete = false } = plane;
    const endpoints = await listResources<Endpoint['spec']>(etcd, 'workloadendpoints');
    if (writes) {
      const spec = isolationPolicy(cluster, network, neededPorts, await agentNets(etcd, cluster, plane, endpoints));
      await storePolicy(etcd, policyName, spec, isIncomplete ? 'keep' : 'replace');
    }
    if (containers.length === 0 || isIncomplete) return [];
    const policies = await readPolicies(etcd);
    const own = endpoints.filter((endpoint) => containers.some(({ address }) => hasAddress(endpoint, address)));
    const exposures = await Promise.all(
      (await plane.findServices()).map((service) => {
        const allowing = own.flatMap(({ metadata }) => allowedBy(service, policies, network, metadata.labels ?? {}) ?? []);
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
  return startChecks(evaluate, report, () => lookEveryMs);
}

/**
 * The addresses of the agents whose port the containers may reach; `undefined` for any address. These are the agents that require a login,
 * and those that run a container, because its executor must reconnect within seconds when that agent restarts. For the same reason, the
 * stored addresses stay while Mesos does not list the agent of some container. An agent that does not respond keeps its stored state.
 */
async function agentNets(
  etcd: EtcdJsonClient,
  cluster: string,
  { agents = [], neededPorts, requiresLogin }: ControlPlane,
  endpoints: readonly Endpoint[],
): Promise<readonly string[] | undefined> {
  if (agents.length === 0 || neededPorts.length === 0) return undefined;
  const inUse = endpoints.filter(({ metadata }) => metadata.labels?.['regent-cluster'] === cluster).map(({ spec }) => spec.node);
  const policy = (await listResources<PolicySpec>(etcd, 'globalnetworkpolicies')).find(
    ({ metadata }) => metadata.name === `default.${policyNames(cluster).isolation}`,
  );
  const rule = policy?.spec.egress?.find(({ protocol }) => protocol === 'TCP');
  const stored = policy !== undefined && rule === undefined ? [] : rule?.destination?.nets;
  const kept = inUse.every((node) => agents.some(({ hostname }) => hostname === node)) ? [] : stored;
  if (kept === undefined) return undefined;
  const netOf = ({ address }: CalicoService): string => `${address}/32`;
  const used = agents.filter(({ hostname }) => inUse.includes(hostname)).map(netOf);
  const probes = agents.map(async (agent) => {
    const isSafe = used.includes(netOf(agent)) || (await requiresLogin?.(agent).catch(() => stored?.includes(netOf(agent))));
    return isSafe === true ? null : netOf(agent);
  });
  const unsafe = await Promise.all(probes);
  return [...new Set([...kept, ...agents.map(netOf)])].filter((net) => !unsafe.includes(net)).toSorted();
}

/**
 * A port that containers need cannot be closed, so its service counts as open only if it requires no login.
 *
 * @param allowing the policies and profiles that let a container reach the service
 */
async function exposureOf(
  service: Service,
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
export function isolationPolicy(
  cluster: string,
  network: string,
  ports: readonly number[],
  nets: readonly string[] | undefined,
): PolicySpec {
  const needed: readonly Rule[] =
    // Calico reads an empty list of networks as any address.
    ports.length === 0 || nets?.length === 0
      ? []
      : [{ action: 'Pass', protocol: 'TCP', source: {}, destination: { ...(nets && { nets }), ports } }];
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
