/**
 * Puts back what other hands delete or spoil in Calico's datastore while it is in use: the endpoint of a container that lives,
 * and the addresses that endpoints have. Without them Felix takes the container off the network, or its address is given away
 * twice. Calico's own programs delete an endpoint together with its link, and its addresses before it, so what is still missing after a
 * while was deleted by another program or by hand.
 */
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { isWithin } from '../../protocols/calico/ipam.ts';
import { ipamPrefix, resourcesOf, type EndpointSpec, type Resource } from '../../protocols/calico/resources.ts';
import { createEtcdJsonClient, type EtcdServers } from '../../clients/etcd-json.ts';
import { wordsOf } from '../../domain/errors.ts';

export interface Keeping {
  /**
   * Whether an endpoint's container lives and has its link; `null` where it cannot be told. A link alone proves nothing: Apache Calico's
   * plugin leaves it to Linux, which ends it with its network namespace, and connections that were not closed keep that for up to two
   * minutes after their container (tcp(7), tcp_orphan_retries).
   */
  readonly isInUse: (endpoint: EndpointSpec) => Promise<boolean | null>;
  /** Makes again what the datastore's owner made; called after anything was deleted. */
  readonly complete: () => Promise<void>;
  readonly report: ReportEvent;
  /** How long Calico's own programs may take to delete what belongs together; 1.5 s where absent. */
  readonly settleMs?: number;
}

const prefix = '/calico/';
const againMs = 500;
/** Times of settling that losses may follow each other before some are judged without the rest. */
const patience = 10;
/** Times of settling for which it is looked at whether an endpoint that was put back is in use: links go later than their containers. */
const looksAfter = 100;

/** Follows the datastore until it is stopped. */
export function keepCalico(endpoints: EtcdServers, { isInUse, complete, report, settleMs = 1_500 }: Keeping): { stop(): void } {
  const etcd = createEtcdJsonClient(endpoints);
  /** The last good values of what stands, and of what was lost and when. */
  const standing = new Map<string, string>();
  const lost = new Map<string, { readonly value: string; readonly atMs: number }>();
  let isStopped = false;
  let watch: { stop(): void } | undefined;
  let again: NodeJS.Timeout | undefined;
  let mending: NodeJS.Timeout | undefined;
  let trouble = '';
  const checks = new Set<NodeJS.Timeout>();

  const lose = (key: string): void => {
    const value = standing.get(key);
    standing.delete(key);
    if (value !== undefined) lost.set(key, { value, atMs: performance.now() });
    mending ??= setTimeout(() => void mend(), settleMs);
  };
  const put = (key: string, value: string): void => {
    if (!isJson(value)) return lose(key);
    standing.set(key, value);
    lost.delete(key);
  };
  const mend = async (): Promise<void> => {
    const nowMs = performance.now();
    const agesMs = [...lost.values()].map(({ atMs }) => nowMs - atMs);
    // What is lost together is judged together, unless it never comes to rest.
    if (Math.min(...agesMs, settleMs) < settleMs && Math.max(...agesMs) < patience * settleMs) {
      mending = setTimeout(() => void mend(), settleMs - Math.min(...agesMs));
      return;
    }
    try {
      await complete();
      const settled = new Map([...lost].flatMap(([key, { value, atMs }]) => (nowMs - atMs >= settleMs ? [[key, value] as const] : [])));
      const used: string[] = [];
      /** They stay lost until it can be told; their addresses are kept from others. */
      const unsure: string[] = [];
      for (const [key, value] of settled) {
        const spec = endpointIn(key, value);
        const isUsed = spec !== null && (await isInUse(spec));
        if (isUsed !== false) (isUsed === null ? unsure : used).push(key);
      }
      const specs = [
        ...[...standing].flatMap(([key, value]) => endpointIn(key, value) ?? []),
        ...[...used, ...unsure].flatMap((key) => endpointIn(key, settled.get(key) ?? '') ?? []),
      ];
      const missed = new Set([...missedAddresses(settled.keys(), specs), ...used]);
      // Keys of IPAM come first in the alphabet: addresses are reserved again before their endpoints are back.
      for (const [key, value] of [...settled].toSorted(([one], [other]) => (one < other ? -1 : 1))) {
        if (unsure.includes(key)) continue;
        const found = await etcd.get(key);
        if (lost.get(key)?.value === value) lost.delete(key);
        if (found === null ? !missed.has(key) : isJson(found.value)) continue;
        const isDone = await etcd.transaction(
          [found === null ? { key, absent: true } : { key, modRevision: found.modRevision }],
          [{ put: key, value }],
        );
        if (!isDone) continue;
        report(createEvent('calico.key_restored', { path: key, damage: found === null ? 'deleted' : 'corrupted' }));
        checkLater(key, value);
      }
      mending = lost.size === 0 || isStopped ? undefined : setTimeout(() => void mend(), settleMs);
      trouble = '';
    } catch (error) {
      const reason = wordsOf(error);
      if (reason !== trouble) report(createEvent('calico.restore_failed', { reason }));
      trouble = reason;
      mending = isStopped ? undefined : setTimeout(() => void mend(), againMs);
    }
  };
  /** The container may have ended just then. Then all of it goes. */
  const checkLater = (key: string, value: string, looks = looksAfter): void => {
    const spec = endpointIn(key, value);
    if (spec === null || looks === 0) return;
    const look = async (): Promise<void> => {
      if (standing.get(key) !== value) return;
      if ((await isInUse(spec)) !== false) return checkLater(key, value, looks - 1);
      const isItsHandle = (other: string): boolean => other.startsWith(`${ipamPrefix}handle/`) && other.endsWith(`.${spec.containerID}`);
      for (const gone of [key, ...[...standing.keys()].filter(isItsHandle)]) {
        standing.delete(gone);
        await etcd.delete(gone);
      }
    };
    const check = setTimeout(() => {
      checks.delete(check);
      look().catch((error: unknown) => report(createEvent('calico.check_failed', { path: key, reason: wordsOf(error) })));
    }, settleMs);
    checks.add(check);
  };
  const begin = async (): Promise<void> => {
    const { keys, revision } = await etcd.list(prefix);
    if (isStopped) return;
    const there = new Set(keys.map(({ key }) => key));
    for (const key of standing.keys()) if (!there.has(key)) lose(key);
    for (const { key, value } of keys) put(key, value);
    watch = etcd.watch(
      prefix,
      String(BigInt(revision) + 1n),
      (events) => {
        for (const { type, key, value } of events)
          if (type === 'put') put(key, value);
          else lose(key);
      },
      later,
    );
  };
  const later = (): void => {
    if (!isStopped) again = setTimeout(() => void begin().catch(later), againMs);
  };
  void begin().catch(later);
  return {
    stop() {
      isStopped = true;
      clearTimeout(again);
      clearTimeout(mending);
      for (const check of checks) clearTimeout(check);
      watch?.stop();
    },
  };
}

/** Of the keys of IPAM that were lost, those that endpoints live by. */
function missedAddresses(
  lost: Iterable<string>,
  endpoints: readonly Pick<EndpointSpec, 'containerID' | 'ipNetworks'>[],
): readonly string[] {
  const addresses = endpoints.flatMap(({ ipNetworks }) => ipNetworks.map((net) => net.replace(/\/\d+$/, '')));
  return [...lost].filter((key) => {
    if (!key.startsWith(ipamPrefix)) return false;
    const name = key.slice(ipamPrefix.length);
    if (name === 'config') return true;
    if (name.startsWith('handle/'))
      return endpoints.some(({ containerID }) => containerID !== undefined && name.endsWith(`.${containerID}`));
    const [, network, bits] = /\/block\/([\d.]+)-(\d+)$/.exec(name) ?? [];
    return network !== undefined && addresses.some((address) => isWithin(address, `${network}/${bits ?? ''}`));
  });
}

function endpointIn(key: string, value: string): EndpointSpec | null {
  if (!key.startsWith(resourcesOf('workloadendpoints'))) return null;
  try {
    return (JSON.parse(value) as Resource<EndpointSpec>).spec;
  } catch {
    return null;
  }
}

function isJson(text: string): boolean {
  try {
    return typeof JSON.parse(text) === 'object';
  } catch {
    return false;
  }
}
