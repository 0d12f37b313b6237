/** Calico's records of a cluster's hosts. Each host has a Node and an IP pool of its own. */
import { isDeepStrictEqual } from 'node:util';
import { createEtcdJsonClient, isUnanswered, type EtcdJsonClient, type EtcdServers, type KeyValue } from '../clients/etcd-json.ts';
import { isWithin } from '../../util/ipv4.ts';
import { retry } from '../../util/wait.ts';
import { assign, blockOf, emptyBlock, stringifyExact } from '../../protocols/calico/ipam.ts';
import { ipamPrefix, resourceKey, resourcesOf, type Resource } from '../../protocols/calico/resources.ts';
import { blockPrefix } from './collector.ts';
import { createCalicoDatastore } from './datastore.ts';
import { storePolicy, admitting } from './policies.ts';

export interface CalicoHost {
  readonly name: string;
  readonly address: string;
  readonly pool: string;
  /** Whether the host itself may connect to containers on other hosts. */
  readonly isAdmitted: boolean;
}

export interface CalicoNetwork {
  readonly name: string;
  readonly hosts: readonly CalicoHost[];
  /** Contains the addresses of all hosts, past and present. */
  readonly hostRange: string;
  readonly isVxlan: boolean;
}

const blockBits = 26;
const baseOf = (cidr: string): string => cidr.replace(/[/-]\d+$/, '');
const poolNameOf = ({ name }: CalicoNetwork, pool: string): string => `${name}-${baseOf(pool).replaceAll('.', '-')}`;
const tunnelAddress = (host: CalicoHost): string => baseOf(host.pool);

/** Adds or updates `host`, and deletes the records of former hosts. All hosts may do this at once. It outlasts elections in etcd. */
export function registerHost(servers: EtcdServers, network: CalicoNetwork, host: CalicoHost): Promise<void> {
  return retry(() => writeRecords(servers, network, host), 60_000, 500, isUnanswered);
}

async function writeRecords(servers: EtcdServers, network: CalicoNetwork, host: CalicoHost): Promise<void> {
  const etcd = createEtcdJsonClient(servers, 10_000);
  const datastore = createCalicoDatastore(servers, 10_000);
  await evictFormerHosts(etcd, network);
  const poolName = poolNameOf(network, host.pool);
  const node = { name: host.name, address: host.address, bits: Number(network.hostRange.split('/')[1]) };
  // With NAT, a container's traffic would be admitted as its host's.
  await datastore.initialize({ poolName, pool: host.pool, nodes: [node], natOutgoing: false });
  await reserveTunnelAddress(etcd, host);
  await patch(etcd, resourceKey('nodes', host.name), { ipv4VXLANTunnelAddr: network.isVxlan ? tunnelAddress(host) : undefined });
  await patch(etcd, resourceKey('ippools', poolName), { vxlanMode: network.isVxlan ? 'Always' : 'Never' });
  await datastore.allowEachOther(network.name);
  await admitHosts(etcd, network);
}

async function patch(etcd: EtcdJsonClient, key: string, fields: object): Promise<void> {
  const stored = await etcd.get(key);
  if (stored === null) return;
  const resource = JSON.parse(stored.value) as Resource;
  const value = JSON.stringify({ ...resource, spec: { ...resource.spec, ...fields } });
  if (!isDeepStrictEqual(JSON.parse(value), resource)) await etcd.put(key, value);
}

/**
 * Reserves the host's VXLAN tunnel address, as calico-node does on Kubernetes. The address is reserved in a routed network too, so that
 * VXLAN can be enabled later.
 */
async function reserveTunnelAddress(etcd: EtcdJsonClient, host: CalicoHost): Promise<void> {
  const cidr = blockOf(tunnelAddress(host), blockBits);
  const id = cidr.replace('/', '-');
  const handle = `vxlan-tunnel-addr-${host.name}`;
  const owner = { handle_id: handle, secondary: { node: host.name, type: 'vxlanTunnelAddress' } };
  await etcd.transaction(
    [{ key: `${blockPrefix}${id}`, absent: true }],
    [
      { put: `${blockPrefix}${id}`, value: stringifyExact(assign(emptyBlock(cidr, host.name, 0n), owner, 0)?.block) },
      { put: `${ipamPrefix}host/${host.name}/ipv4/block/${id}`, value: JSON.stringify({ state: 'confirmed', deleted: false }) },
      { put: `${ipamPrefix}handle/${handle}`, value: JSON.stringify({ block: { [cidr]: 1 }, deleted: false }) },
    ],
  );
}

/**
 * Stores a policy that admits the control hosts. The network's profile admits only containers, which would shut out the daemons and the
 * gateways.
 */
async function admitHosts(etcd: EtcdJsonClient, { name, hosts }: CalicoNetwork): Promise<void> {
  const nets = hosts.filter(({ isAdmitted }) => isAdmitted).flatMap((host) => [`${host.address}/32`, `${tunnelAddress(host)}/32`]);
  await storePolicy(etcd, `${name}-control-hosts`, admitting(nets, `has(${name})`), 'replace');
}

/**
 * Deletes the Calico records of former hosts. Matches by address, because a replacement may have its predecessor's name. Pools are deleted
 * last, so that an interrupted call can resume.
 */
async function evictFormerHosts(etcd: EtcdJsonClient, network: CalicoNetwork): Promise<void> {
  const { hosts, hostRange } = network;
  const formerPools = (await etcd.list(resourcesOf('ippools'))).keys.flatMap(({ value }) => {
    const { metadata, spec } = JSON.parse(value) as Resource<{ readonly cidr: string }>;
    return metadata.name === poolNameOf(network, spec.cidr) && !hosts.some(({ pool }) => pool === spec.cidr) ? [spec.cidr] : [];
  });
  if (formerPools.length === 0) return;
  const isFormer = (address: string): boolean =>
    [hostRange, ...formerPools].some((range) => isWithin(address, range)) && !hosts.some((host) => host.address === address);
  for (const prefix of [resourcesOf('workloadendpoints'), ipamPrefix, resourcesOf('nodes'), resourcesOf('ippools')]) {
    for (const record of (await etcd.list(prefix)).keys) {
      const { key, modRevision } = record;
      const cidr = networkOf(record);
      if (cidr !== undefined && isFormer(baseOf(cidr))) await etcd.transaction([{ key, modRevision }], [{ delete: key }]);
    }
  }
}

function networkOf({ key, value }: KeyValue): string | undefined {
  if (key.includes('/ipv4/block/')) return key.split('/').at(-1);
  const { spec, block = {} } = JSON.parse(value) as {
    readonly spec?: { readonly cidr?: string; readonly ipNetworks?: readonly string[]; readonly bgp?: { readonly ipv4Address?: string } };
    readonly block?: object;
  };
  return spec?.ipNetworks?.[0] ?? spec?.bgp?.ipv4Address ?? spec?.cidr ?? Object.keys(block)[0];
}
