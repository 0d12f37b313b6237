/**
 * Gives back what belongs to no container: addresses and endpoints whose container's link is on no agent. A CNI DEL that failed and was
 * never repeated leaves them, and each is one address less for as long as the pool lives.
 *
 * An address that a container is just getting has no link either, for as long as the CNI plugin works. So only what was without a
 * link, and unchanged, at all looks of a period longer than any plugin works is given back, in one transaction that fails where any
 * part of it was written meanwhile. A plugin that was frozen for longer than that does not write an endpoint whose handle is gone.
 */
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { addressOf, parseBlock, release, stringifyExact, type Block } from '../../protocols/calico/ipam.ts';
import { hostLinkName, ipamPrefix, resourcesOf, type EndpointSpec, type Resource } from '../../protocols/calico/resources.ts';
import { createEtcdJsonClient, type EtcdServers, type KeyValue } from '../../clients/etcd-json.ts';
import { wordsOf } from '../../domain/errors.ts';

export interface Collecting {
  /** Name of the CNI network, with which the handles of its addresses begin. */
  readonly network: string;
  readonly report: ReportEvent;
  readonly lookEveryMs?: number;
  /** How long something must be without a link; the CNI plugin gives up after 10 s, and Mesos ends it after 15 s. */
  readonly graceMs?: number;
}

/** How containers that are gone are recognized: by the agents' links or, without access to the agents, by the caller. */
export type Evidence =
  | {
      /** Names of all agents. */
      readonly nodes: readonly string[];
      /** All links in an agent's network; `null` if they cannot be listed. */
      readonly linksOf: (node: string) => Promise<ReadonlySet<string> | null>;
    }
  | { readonly findOrphans: (holdings: readonly Holding[]) => Promise<readonly Holding[]> };

/** What stands in the datastore for one container. */
export interface Holding {
  readonly containerId: string;
  /** The agents that its parts name; empty where none does. */
  readonly nodes: ReadonlySet<string>;
  readonly handles: ReadonlySet<string>;
  readonly addresses: readonly string[];
  /** Its endpoints, its handle and the blocks that it has addresses of. */
  readonly parts: readonly KeyValue[];
}

const endpointsPrefix = resourcesOf('workloadendpoints');
const handlePrefix = `${ipamPrefix}handle/`;
export const blockPrefix = `${ipamPrefix}assignment/ipv4/block/`;

/** Looks until it is stopped. */
export function collectCalico(endpoints: EtcdServers, options: Collecting & Evidence): { stop(): void } {
  const { network, report, lookEveryMs = 10_000, graceMs = 40_000 } = options;
  const etcd = createEtcdJsonClient(endpoints);
  /** Since when each is without a link, and as what: a part that changes begins anew. */
  const suspected = new Map<string, { readonly as: string; readonly sinceMs: number }>();
  let trouble = '';
  let isStopped = false;
  let again: NodeJS.Timeout | undefined;

  const look = async (): Promise<void> => {
    // The datastore first: what it shows now has had its link for longer than what the agents show after it.
    const [shown, handles, blocks] = await Promise.all([endpointsPrefix, handlePrefix, blockPrefix].map((prefix) => etcd.list(prefix)));
    const holdings = holdingsIn(network, shown?.keys ?? [], handles?.keys ?? [], blocks?.keys ?? []);
    const orphans = await orphansAmong(holdings, options);
    const nowMs = performance.now();
    for (const id of suspected.keys()) if (!orphans.some(({ containerId }) => containerId === id)) suspected.delete(id);
    for (const orphan of orphans) {
      // Blocks change with every container of their agent, and prove nothing of this one.
      const as = orphan.parts
        .filter(({ key }) => !key.startsWith(blockPrefix))
        .map(({ key, modRevision }) => `${key} ${modRevision}`)
        .join();
      const before = suspected.get(orphan.containerId);
      if (before?.as !== as) suspected.set(orphan.containerId, { as, sinceMs: nowMs });
      else if (nowMs - before.sinceMs >= graceMs && (await giveBack(orphan))) {
        suspected.delete(orphan.containerId);
        report(createEvent('calico.addresses_released', { containerId: orphan.containerId, addresses: orphan.addresses }));
      }
    }
  };
  /** Several in turn may change the same block, so what it holds is read anew. */
  const giveBack = async ({ parts, handles }: Holding): Promise<boolean> => {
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
  const repeat = async (): Promise<void> => {
    try {
      await look();
      trouble = '';
    } catch (error) {
      const reason = wordsOf(error);
      if (reason !== trouble) report(createEvent('calico.collection_failed', { reason }));
      trouble = reason;
      // What was not seen meanwhile may have changed and changed back.
      suspected.clear();
    }
    if (!isStopped) again = setTimeout(() => void repeat(), lookEveryMs);
  };
  void repeat();
  return {
    stop() {
      isStopped = true;
      clearTimeout(again);
    },
  };
}

async function orphansAmong(holdings: readonly Holding[], evidence: Evidence): Promise<readonly Holding[]> {
  if ('findOrphans' in evidence) return evidence.findOrphans(holdings);
  const links = new Map(await Promise.all(evidence.nodes.map(async (node) => [node, await evidence.linksOf(node)] as const)));
  return holdings.filter((holding) => isOrphan(holding, links));
}

/** @param links for each agent, the names of its links, or `null` where they cannot be told */
export function isOrphan({ containerId, nodes }: Holding, links: ReadonlyMap<string, ReadonlySet<string> | null>): boolean {
  const link = hostLinkName(containerId);
  const asked = nodes.size === 0 ? [...links.keys()] : [...nodes];
  // An agent that is not ours, or does not answer, may have it.
  return asked.length > 0 && asked.every((node) => links.get(node)?.has(link) === false);
}

/** Of one network, a container each; an address that no container's handle has is left to its owner. */
export function holdingsIn(
  network: string,
  endpoints: readonly KeyValue[],
  handles: readonly KeyValue[],
  blocks: readonly KeyValue[],
): readonly Holding[] {
  const found = new Map<string, { nodes: Set<string>; handles: Set<string>; addresses: string[]; parts: KeyValue[] }>();
  const of = (containerId: string): { nodes: Set<string>; handles: Set<string>; addresses: string[]; parts: KeyValue[] } => {
    const holding = found.get(containerId) ?? { nodes: new Set(), handles: new Set(), addresses: [], parts: [] };
    found.set(containerId, holding);
    return holding;
  };
  const idIn = (handle: string): string | null => (handle.startsWith(`${network}.`) ? handle.slice(network.length + 1) : null);
  for (const entry of endpoints) {
    const spec = parsed<Resource<EndpointSpec>>(entry.value)?.spec;
    if (spec?.containerID === undefined || spec.profiles?.includes(network) !== true) continue;
    const holding = of(spec.containerID);
    holding.nodes.add(spec.node);
    holding.parts.push(entry);
  }
  for (const entry of handles) {
    const handle = entry.key.slice(handlePrefix.length);
    const id = idIn(handle);
    if (id === null || id === '') continue;
    const holding = of(id);
    holding.handles.add(handle);
    holding.parts.push(entry);
  }
  for (const entry of blocks) {
    const block = parsedBlock(entry.value);
    block?.attributes.forEach(({ handle_id: handle, secondary }, index) => {
      const id = idIn(handle ?? '');
      if (id === null || id === '') return;
      const holding = of(id);
      if (secondary?.['node'] !== undefined) holding.nodes.add(secondary['node']);
      holding.handles.add(handle);
      holding.addresses.push(...block.allocations.flatMap((held, ordinal) => (held === index ? [addressOf(block.cidr, ordinal)] : [])));
      holding.parts.push(entry);
    });
  }
  return [...found].map(([containerId, holding]) => ({ containerId, ...holding }));
}

function parsed<T>(text: string): T | null {
  try {
    return JSON.parse(text) as T;
  } catch {
    return null;
  }
}

/** What other hands have spoilt, the keeper puts right. */
export function parsedBlock(text: string): Block | null {
  try {
    return parseBlock(text);
  } catch {
    return null;
  }
}
