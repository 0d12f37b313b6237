/** The operations on Calico's datastore that a local cluster, the daemon and `verify` need. They write what calicoctl would write. */
import { randomUUID } from 'node:crypto';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { overlap, routesTo } from '../../protocols/calico/ipam.ts';
import { profileOf, resourceKey, resourcesOf, type PolicySpec, type Rule } from '../../protocols/calico/resources.ts';
import { succeeds } from '../../util/attempt.ts';
import { createEtcdJsonClient, endpointsOf, type EtcdJsonClient, type EtcdServers } from '../clients/etcd-json.ts';
import { followPrefix } from '../clients/etcd-follow.ts';
import { blockPrefix, groupByContainer, parsedBlock } from './collector.ts';
import { endpointsIn } from './inventory.ts';
import { newResource } from './new-resource.ts';
import { admitting, listResources, storePolicy } from './policies.ts';

export interface CalicoNode {
  readonly name: string;
  /** The agent's IPv4 address on one of its links. */
  readonly address: string;
  /** Prefix length of that link's network. */
  readonly bits: number;
}

export interface CalicoInitOptions {
  readonly poolName: string;
  readonly pool: string;
  readonly nodes: readonly CalicoNode[];
  /** Whether traffic to destinations outside all pools is masqueraded as the agent. Default: true, as in calicoctl's examples. */
  readonly natOutgoing?: boolean;
  /** The action for traffic from an endpoint to its own agent, after the policies have allowed it. Default: `Accept`. */
  readonly endpointToHost?: 'Accept' | 'Drop';
}

export interface CalicoService {
  readonly address: string;
  readonly port: number;
}

export interface CalicoEndpoint {
  readonly node: string;
  readonly containerId: string;
  readonly addresses: readonly string[];
}

export interface CalicoDatastore {
  answers(): Promise<boolean>;
  /** Deletes all of Calico's keys. */
  clear(): Promise<void>;
  /**
   * Creates the resources that Felix needs at its start: pool, tiers, cluster information, nodes and Felix configuration.
   *
   * @throws {RegentError} if the pool overlaps another one
   */
  initialize(options: CalicoInitOptions): Promise<void>;
  /** Allows ingress from an address that is not an endpoint. Other policies and profiles decide on the remaining traffic. */
  allowSource(policyName: string, address: string): Promise<void>;
  /** Creates the profile that lets a network's endpoints reach each other, as the CNI plugin does for the first endpoint. */
  allowEachOther(network: string): Promise<void>;
  /** Denies all egress except to these networks and TCP services, which remain subject to other policies and profiles. */
  restrictEgress(policyName: string, networks: readonly string[], services?: readonly CalicoService[]): Promise<void>;
  endpoints(): Promise<readonly CalicoEndpoint[]>;
  /** The network's allocated addresses, each with its container. */
  allocations(network: string): Promise<readonly { readonly address: string; readonly containerId: string }[]>;
  /** Reports the routes from pool addresses to agents that an outside machine needs, at once and after each change. */
  watchRoutes(onRoutes: (routes: ReturnType<typeof routesTo>) => void): { stop(): void };
}

/**
 * Requests reject with `REGENT_CALICO_UNREACHABLE` if the underlying etcd is unreachable or refuses them.
 *
 * @param timeoutMs timeout of a request to one etcd endpoint
 */
export function createCalicoDatastore(endpoints: EtcdServers, timeoutMs = 5_000): CalicoDatastore {
  const etcd = withCalicoErrors(createEtcdJsonClient(endpoints, timeoutMs), endpoints);

  return {
    answers: () => succeeds(etcd.get('/calico')),
    clear: () => etcd.deleteAll('/calico/'),

    async initialize({ poolName, pool, nodes, natOutgoing = true, endpointToHost = 'Accept' }) {
      await refuseOverlap(etcd, poolName, pool);
      await Promise.all([
        create(etcd, 'clusterinformations', 'ClusterInformation', 'default', {
          clusterGUID: randomUUID().replaceAll('-', ''),
          datastoreReady: true,
        }),
        create(etcd, 'tiers', 'Tier', 'adminnetworkpolicy', { order: 1_000, defaultAction: 'Pass' }),
        create(etcd, 'tiers', 'Tier', 'baselineadminnetworkpolicy', { order: 10_000_000, defaultAction: 'Pass' }),
        create(etcd, 'tiers', 'Tier', 'default', { order: 1_000_000, defaultAction: 'Deny' }),
        create(etcd, 'ippools', 'IPPool', poolName, {
          cidr: pool,
          vxlanMode: 'Never',
          ipipMode: 'Never',
          natOutgoing,
          blockSize: 26,
          nodeSelector: 'all()',
          allowedUses: ['Workload', 'Tunnel'],
          assignmentMode: 'Automatic',
        }),
        create(etcd, 'felixconfigurations', 'FelixConfiguration', 'default', {
          defaultEndpointToHostAction: endpointToHost,
          programClusterRoutes: 'Enabled',
          bpfLogLevel: '',
          bpfConnectTimeLoadBalancing: 'TCP',
          bpfHostNetworkedNATWithoutCTLB: 'Enabled',
          floatingIPs: 'Disabled',
        }),
        ...nodes.map(({ name, address, bits }) =>
          create(
            etcd,
            'nodes',
            'Node',
            name,
            { bgp: { ipv4Address: `${address}/${bits}` }, addresses: [{ address, type: 'InternalIP' }] },
            { status: {} },
          ),
        ),
      ]);
    },

    allowSource: (policyName, address) => storePolicy(etcd, policyName, admitting([`${address}/32`], 'all()'), 'keep'),

    async allowEachOther(network) {
      await create(etcd, 'profiles', 'Profile', network, profileOf(network));
    },

    async restrictEgress(policyName, networks, services = []) {
      const spec: PolicySpec = {
        order: 100,
        egress: [
          { action: 'Pass', source: {}, destination: { nets: networks } },
          ...services.map(({ address, port }): Rule => ({
            action: 'Pass',
            protocol: 'TCP',
            source: {},
            destination: { nets: [`${address}/32`], ports: [port] },
          })),
          { action: 'Deny', source: {}, destination: {} },
        ],
        selector: 'all()',
        types: ['Egress'],
      };
      await storePolicy(etcd, policyName, spec, 'keep');
    },

    async endpoints() {
      const { keys } = await etcd.list(resourcesOf('workloadendpoints'));
      return endpointsIn(keys).map(({ node, containerId, addresses }) => ({ node, containerId, addresses }));
    },

    async allocations(network) {
      const { keys } = await etcd.list(blockPrefix);
      return groupByContainer(network, [], [], keys).flatMap(({ containerId, addresses }) =>
        addresses.map((address) => ({ address, containerId })),
      );
    },

    watchRoutes(onRoutes) {
      const blocks = new Map<string, ReturnType<typeof routesTo>>();
      const recordBlock = (key: string, value: string): void => {
        const block = parsedBlock(value);
        if (block !== null) blocks.set(key, routesTo(block));
      };
      const publish = (): void => onRoutes([...blocks.values()].flat());
      return followPrefix(etcd, blockPrefix, {
        onList(keys) {
          blocks.clear();
          for (const { key, value } of keys) recordBlock(key, value);
          publish();
        },
        onEvents(events) {
          for (const event of events)
            if (event.type === 'put') recordBlock(event.key, event.value);
            else blocks.delete(event.key);
          publish();
        },
        onFailure: () => 500,
      });
    },
  };
}

/** Wraps the requests that this file makes, so that their errors name Calico's datastore and a next step. */
function withCalicoErrors(etcd: EtcdJsonClient, servers: EtcdServers): EtcdJsonClient {
  const rethrow = (error: unknown): never => {
    if (error instanceof RegentError) throw error;
    const reason = errorMessageOf(error);
    throw new RegentError(
      'REGENT_CALICO_UNREACHABLE',
      `request to Calico's datastore (etcd at ${endpointsOf(servers).join(', ')}) failed: ${reason}`,
      {
        cause: error,
        next: 'Check that this etcd is running (on a local cluster: `./regent logs infra-etcd`), then retry.',
      },
    );
  };
  return {
    ...etcd,
    get: (key) => etcd.get(key).catch(rethrow),
    list: (prefix) => etcd.list(prefix).catch(rethrow),
    deleteAll: (prefix) => etcd.deleteAll(prefix).catch(rethrow),
    transaction: (compares, operations) => etcd.transaction(compares, operations).catch(rethrow),
  };
}

/** Overlapping pools would allocate an address twice. */
async function refuseOverlap(etcd: EtcdJsonClient, name: string, cidr: string): Promise<void> {
  for (const { metadata, spec } of await listResources<{ readonly cidr: string }>(etcd, 'ippools')) {
    if (metadata.name === name || !overlap(spec.cidr, cidr)) continue;
    throw new RegentError('REGENT_CALICO_POOL', `IPPool(${name}) CIDR overlaps with IPPool(${metadata.name}) CIDR ${spec.cidr}`, {
      next: 'Choose a range that no pool uses.',
    });
  }
}

/** Creates a resource if it is absent. An existing one is left unchanged, because nodes must not be edited while Felix runs. */
async function create(
  etcd: EtcdJsonClient,
  plural: string,
  kind: string,
  name: string,
  spec: object,
  more: Readonly<Record<string, unknown>> = {},
): Promise<void> {
  const key = resourceKey(plural, name);
  const value = { ...newResource(kind, name, spec), ...more };
  await etcd.transaction([{ key, absent: true }], [{ put: key, value: JSON.stringify(value) }]);
}
