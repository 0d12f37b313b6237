/** The commands of the CNI specification. Results and error messages match those of Calico's plugin. */
import { readFileSync } from 'node:fs';
import { CniFailure, failureCode, type CniCall } from '../../../protocols/cni/call.ts';
import { addResult } from '../../../protocols/cni/result.ts';
import {
  endpointName,
  hostLinkName,
  profileOf,
  resourceKey,
  type EndpointSpec,
  type Resource,
} from '../../../protocols/calico/resources.ts';
import type { EtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { attach, detach, wiredMac } from './dataplane.ts';
import { connectDatastore } from './datastore.ts';
import { assignAddress, handleKey, releaseHandle } from './ipam.ts';

/** Returns the text for stdout. @throws {CniFailure} */
export async function runPlugin(call: CniCall): Promise<string> {
  if (call.command === 'CHECK') return 'OK\n';
  const etcd = connectDatastore(call.config);
  if (call.command === 'DEL') return remove(call, etcd);
  const { address, mac } = await add(call, etcd);
  const { config, link, netns: sandbox } = call;
  const result = { address: `${address}/32`, hostLink: hostLinkName(call.containerId), link, mac, sandbox, mtu: config.mtu };
  return `${JSON.stringify(addResult(config.cniVersion, result))}\n`;
}

interface Attachment {
  readonly address: string;
  readonly mac: string;
}

const handleOf = ({ config, containerId }: CniCall): string => `${config.name}.${containerId}`;
const endpointKeyOf = ({ config, containerId, link }: CniCall): string =>
  resourceKey('workloadendpoints', endpointName(config.node, containerId, link), 'default');

async function add(call: CniCall, etcd: EtcdJsonClient): Promise<Attachment> {
  const { config, containerId, link, netns } = call;
  rejectUnsupported(call);
  const hostLink = hostLinkName(containerId);
  const [node, stored, profile] = await Promise.all([
    etcd.get(resourceKey('nodes', config.node)),
    etcd.get(endpointKeyOf(call)),
    etcd.get(resourceKey('profiles', config.name)),
  ]);
  if (node === null) throw new CniFailure(failureCode.other, `resource does not exist: Node(${config.node}) with error: <nil>`);
  const known = stored === null ? null : (JSON.parse(stored.value) as Resource<EndpointSpec>);
  const address =
    known?.spec.ipNetworks[0]?.replace(/\/32$/, '') ??
    (await assignAddress(etcd, { node: config.node, handle: handleOf(call), pools: config.pools, address: call.address }));
  try {
    // A repeated ADD must not break connections, so keep an existing veth pair.
    const existingMac = known === null ? null : await wiredMac(netns, hostLink, link);
    const mac = existingMac ?? (await attach(netns, hostLink, link, address, config.mtu));
    if (config.policyType === null && profile === null) await createProfile(config.name, etcd);
    if (known === null || known.spec.mac !== mac) await writeEndpoint(call, etcd, { address, mac }, known);
    return { address, mac };
  } catch (error) {
    if (known === null) {
      await detach(hostLink);
      await releaseHandle(etcd, handleOf(call)).catch(() => undefined);
    }
    throw error;
  }
}

/** Rejects configurations that Calico's plugin would delegate to other programs, and those that need IPv6. */
function rejectUnsupported({ config: { ipamType, wantsIpv4, wantsIpv6, policyType } }: CniCall): void {
  const reason =
    ipamType === ''
      ? 'no plugin name provided'
      : ipamType !== 'calico-ipam'
        ? `unsupported IPAM plugin "${ipamType}": ipam.type must be "calico-ipam"`
        : wantsIpv6
          ? 'cannot find a qualified ippool'
          : !wantsIpv4
            ? 'IPAM plugin returned no IP addresses in result'
            : policyType === 'k8s'
              ? 'Kubernetes policies are not supported'
              : null;
  if (reason !== null) throw new CniFailure(failureCode.other, reason);
}

async function createProfile(name: string, etcd: EtcdJsonClient): Promise<void> {
  const key = resourceKey('profiles', name);
  const profile = {
    kind: 'Profile',
    apiVersion: 'projectcalico.org/v3',
    metadata: { name, uid: newUid(), creationTimestamp: now() },
    spec: profileOf(name),
  };
  await etcd.transaction([{ key, absent: true }], [{ put: key, value: JSON.stringify(profile) }]);
}

async function writeEndpoint(
  call: CniCall,
  etcd: EtcdJsonClient,
  { address, mac }: Attachment,
  before: Resource<EndpointSpec> | null,
): Promise<void> {
  const { config, containerId, link } = call;
  const labels =
    before?.metadata.labels ??
    Object.fromEntries(
      [...config.labels, ['projectcalico.org/namespace', 'default'] as const, ['projectcalico.org/orchestrator', 'cni'] as const].toSorted(
        ([a], [b]) => (a < b ? -1 : 1),
      ),
    );
  const endpoint: Resource<EndpointSpec> = {
    kind: 'WorkloadEndpoint',
    apiVersion: 'projectcalico.org/v3',
    metadata: {
      name: endpointName(config.node, containerId, link),
      namespace: 'default',
      uid: before?.metadata.uid ?? newUid(),
      creationTimestamp: before?.metadata.creationTimestamp ?? now(),
      labels,
    },
    spec: {
      orchestrator: 'cni',
      node: config.node,
      containerID: containerId,
      endpoint: link,
      ipNetworks: [`${address}/32`],
      profiles: [config.name],
      interfaceName: hostLinkName(containerId),
      mac,
    },
  };
  const key = endpointKeyOf(call);
  const value = JSON.stringify(endpoint);
  if (before !== null) return etcd.put(key, value);
  // If this call stalled for long, its address may have been released and reassigned. Write only if the handle still exists.
  const handle = await etcd.get(handleKey(handleOf(call)));
  const isWritten =
    handle !== null && (await etcd.transaction([{ key: handle.key, modRevision: handle.modRevision }], [{ put: key, value }]));
  if (!isWritten) throw new CniFailure(failureCode.other, `the address ${address} was released before ADD finished`);
}

async function remove(call: CniCall, etcd: EtcdJsonClient): Promise<string> {
  // Delete the link first, so that it no longer responds at an address that another container may get.
  await Promise.all([detach(hostLinkName(call.containerId)), etcd.delete(endpointKeyOf(call))]);
  await releaseHandle(etcd, handleOf(call));
  return '';
}

/** Reads the UUID from the kernel, because loading node:crypto takes 10 ms, a tenth of an ADD. */
const newUid = (): string => readFileSync('/proc/sys/kernel/random/uuid', 'utf8').trim();

function now(): string {
  return new Date().toISOString().replace(/\.\d+Z$/, 'Z');
}
