/**
 * Garbage-collects the addresses and endpoints of containers that have no link on any agent. A failed CNI DEL that is never retried leaks
 * them for the lifetime of the pool.
 *
 * A starting container also has no link while the CNI plugin runs. Records are therefore released only if every poll found them orphaned
 * and unchanged during a grace period that is longer than any plugin run. One transaction releases them, and fails if any was modified
 * meanwhile. A plugin that was frozen for longer does not write an endpoint whose handle is gone.
 */
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { addressOf, parseBlock, release, stringifyExact, type Block } from '../../protocols/calico/ipam.ts';
import { hostLinkName, ipamPrefix, resourcesOf, type EndpointSpec, type Resource } from '../../protocols/calico/resources.ts';
import { attempt } from '../../util/attempt.ts';
import type { EtcdJsonClient, KeyValue } from '../clients/etcd-json.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { tryJson } from '../../util/json.ts';

export interface CollectorOptions {
  /** The CNI network name, which prefixes the IPAM handles of its addresses. */
  readonly network: string;
  readonly report: ReportEvent;
  readonly lookEveryMs?: number;
  /** How long records must be orphaned before their release. The CNI plugin gives up after 10 s, and Mesos kills it after 15 s. */
  readonly graceMs?: number;
}

/** How orphaned records are detected: from the agents' links or, without access to the agents, by the caller. */
export type Evidence =
  | {
      /** Names of all agents. */
      readonly nodes: readonly string[];
      /** Lists the link names in an agent's network namespace; `null` if that fails. */
      readonly linksOf: (node: string) => Promise<ReadonlySet<string> | null>;
    }
  | { readonly findOrphans: (holdings: readonly ContainerRecords[]) => Promise<readonly ContainerRecords[]> };

/** The datastore's records for one container. */
export interface ContainerRecords {
  readonly containerId: string;
  /** The agents that the records name; may be empty. */
  readonly nodes: ReadonlySet<string>;
  readonly handles: ReadonlySet<string>;
  readonly addresses: readonly string[];
  /** The container's endpoints, its IPAM handle, and the blocks that contain its addresses. */
  readonly parts: readonly KeyValue[];
}

const endpointsPrefix = resourcesOf('workloadendpoints');
const handlePrefix = `${ipamPrefix}handle/`;
export const blockPrefix = `${ipamPrefix}assignment/ipv4/block/`;

/** Polls the datastore and releases orphaned records until it is stopped. */
export function collectCalico(etcd: EtcdJsonClient, options: CollectorOptions & Evidence): { stop(): void } {
  const { network, report, lookEveryMs = 10_000, graceMs = 40_000 } = options;
  /** Orphans by container id, with the time of their detection. A change to their record revisions restarts the grace period. */
  const suspected = new Map<string, { readonly revisions: string; readonly sinceMs: number }>();
  let lastFailure = '';
  let isStopped = false;
  let timer: NodeJS.Timeout | undefined;

  const poll = async (): Promise<void> => {
    // Read the datastore before the links, so that a container that starts between the two reads is not mistaken for an orphan.
    const [storedEndpoints, handles, blocks] = await Promise.all(
      [endpointsPrefix, handlePrefix, blockPrefix].map((prefix) => etcd.list(prefix)),
    );
    const holdings = groupByContainer(network, storedEndpoints?.keys ?? [], handles?.keys ?? [], blocks?.keys ?? []);
    const orphans = await orphansAmong(holdings, options);
    const nowMs = performance.now();
    for (const id of suspected.keys()) if (!orphans.some(({ containerId }) => containerId === id)) suspected.delete(id);
    for (const orphan of orphans) {
      // Blocks are excluded because they change with every container on their agent.
      const revisions = orphan.parts
        .filter(({ key }) => !key.startsWith(blockPrefix))
        .map(({ key, modRevision }) => `${key} ${modRevision}`)
        .join();
      const before = suspected.get(orphan.containerId);
      if (before?.revisions !== revisions) suspected.set(orphan.containerId, { revisions, sinceMs: nowMs });
      else if (nowMs - before.sinceMs >= graceMs && (await releaseRecords(orphan))) {
        suspected.delete(orphan.containerId);
        report(createEvent('calico.addresses_released', { containerId: orphan.containerId, addresses: orphan.addresses }));
      }
    }
  };
  /** Re-reads the blocks, because this poll may already have released addresses in them. Returns false on a write conflict. */
  const releaseRecords = async ({ parts, handles }: ContainerRecords): Promise<boolean> => {
    const read = await Promise.all(parts.filter(({ key }) => key.startsWith(blockPrefix)).map(({ key }) => etcd.get(key)));
    const blocks = read.filter((found) => found !== null);
    const others = parts.filter(({ key }) => !key.startsWith(blockPrefix));
    const revision = await etcd.transaction(
      [...others, ...blocks].map(({ key, modRevision }) => ({ key, modRevision })),
      [
        ...others.map(({ key }) => ({ delete: key })),
        ...blocks.map(({ key, value }) => ({
          put: key,
          value: stringifyExact([...handles].reduce((block, handle) => release(block, handle).block, parseBlock(value))),
        })),
      ],
    );
    return revision !== null;
  };
  const pollRepeatedly = async (): Promise<void> => {
    try {
      await poll();
      lastFailure = '';
    } catch (error) {
      const reason = errorMessageOf(error);
      if (reason !== lastFailure) report(createEvent('calico.collection_failed', { reason }));
      lastFailure = reason;
      // Restart the grace periods: a container may have had its link while polling failed.
      suspected.clear();
    }
    if (!isStopped) timer = setTimeout(() => void pollRepeatedly(), lookEveryMs);
  };
  void pollRepeatedly();
  return {
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}

async function orphansAmong(holdings: readonly ContainerRecords[], evidence: Evidence): Promise<readonly ContainerRecords[]> {
  if ('findOrphans' in evidence) return evidence.findOrphans(holdings);
  const links = new Map(await Promise.all(evidence.nodes.map(async (node) => [node, await evidence.linksOf(node)] as const)));
  return holdings.filter((holding) => isOrphan(holding, links));
}

/** @param links the link names of each agent, or `null` if they could not be listed */
export function isOrphan({ containerId, nodes }: ContainerRecords, links: ReadonlyMap<string, ReadonlySet<string> | null>): boolean {
  const link = hostLinkName(containerId);
  const candidates = nodes.size === 0 ? [...links.keys()] : [...nodes];
  // An unknown or unresponsive agent may have the link, so every candidate must confirm that it does not.
  return candidates.length > 0 && candidates.every((node) => links.get(node)?.has(link) === false);
}

/** Groups a network's records by container. Addresses whose handle does not belong to a container on this network are ignored. */
export function groupByContainer(
  network: string,
  endpoints: readonly KeyValue[],
  handles: readonly KeyValue[],
  blocks: readonly KeyValue[],
): readonly ContainerRecords[] {
  const found = new Map<string, { nodes: Set<string>; handles: Set<string>; addresses: string[]; parts: KeyValue[] }>();
  const recordsOf = (containerId: string) =>
    found.getOrInsert(containerId, { nodes: new Set(), handles: new Set(), addresses: [], parts: [] });
  const idIn = (handle: string): string | null => (handle.startsWith(`${network}.`) ? handle.slice(network.length + 1) : null);
  for (const entry of endpoints) {
    const spec = (tryJson(entry.value) as Resource<EndpointSpec> | undefined)?.spec;
    if (spec?.containerID === undefined || spec.profiles?.includes(network) !== true) continue;
    const holding = recordsOf(spec.containerID);
    holding.nodes.add(spec.node);
    holding.parts.push(entry);
  }
  for (const entry of handles) {
    const handle = entry.key.slice(handlePrefix.length);
    const id = idIn(handle);
    if (id === null || id === '') continue;
    const holding = recordsOf(id);
    holding.handles.add(handle);
    holding.parts.push(entry);
  }
  for (const entry of blocks) {
    const block = parsedBlock(entry.value);
    block?.attributes.forEach(({ handle_id: handle, secondary }, index) => {
      const id = idIn(handle ?? '');
      if (id === null || id === '') return;
      const holding = recordsOf(id);
      if (secondary?.['node'] !== undefined) holding.nodes.add(secondary['node']);
      holding.handles.add(handle);
      holding.addresses.push(...block.allocations.flatMap((held, ordinal) => (held === index ? [addressOf(block.cidr, ordinal)] : [])));
      holding.parts.push(entry);
    });
  }
  return [...found].map(([containerId, holding]) => ({ containerId, ...holding }));
}

/** Returns `null` for a corrupted block, which the datastore repair restores. */
export const parsedBlock = (text: string): Block | null => attempt(() => parseBlock(text));
