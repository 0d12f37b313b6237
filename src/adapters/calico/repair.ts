/**
 * Restores the endpoints of live containers and their IPAM records if they are deleted from Calico's datastore, and any corrupted value.
 * Without them, Felix disconnects the container or its address is allocated twice. Calico's own programs delete an endpoint together with
 * its link and after its addresses, so a record that is still missing after a settling time was deleted by someone else.
 */
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { isWithin } from '../../protocols/calico/ipam.ts';
import { ipamPrefix, resourcesOf, type EndpointSpec, type Resource } from '../../protocols/calico/resources.ts';
import { createEtcdJsonClient, type EtcdServers } from '../clients/etcd-json.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { tryJson } from '../../util/json.ts';
import { followPrefix } from '../clients/etcd-follow.ts';

export interface RepairOptions {
  /**
   * Whether an endpoint's container is alive and has its link; `null` if unknown. The link alone is no proof: Calico's plugin leaves its
   * removal to Linux, which deletes it with the network namespace, and unclosed connections keep that for up to two minutes after the
   * container exits (tcp(7), tcp_orphan_retries).
   */
  readonly isInUse: (endpoint: EndpointSpec) => Promise<boolean | null>;
  /** Recreates the resources that the datastore's owner created. Called after any deletion. */
  readonly complete: () => Promise<void>;
  readonly report: ReportEvent;
  /** The time that Calico's own programs may take to delete related records. Default: 1.5 s. */
  readonly settleMs?: number;
}

const prefix = '/calico/';
const retryMs = 500;
/** While deletions keep arriving, a repair is postponed by at most this many settling times. */
const maxSettlePeriods = 10;
/** A restored endpoint is checked this many times, once per settling time, because a link can outlive its container. */
const checksAfterRestore = 100;

/** Watches and repairs the datastore until it is stopped. */
export function startCalicoRepair(
  endpoints: EtcdServers,
  { isInUse, complete, report, settleMs = 1_500 }: RepairOptions,
): { stop(): void } {
  const etcd = createEtcdJsonClient(endpoints);
  /** The last valid value of each existing key. `lost` has those of deleted or corrupted keys, with the time of the loss. */
  const present = new Map<string, string>();
  const lost = new Map<string, { readonly value: string; readonly atMs: number }>();
  let isStopped = false;
  let repairTimer: NodeJS.Timeout | undefined;
  let lastFailure = '';
  const checks = new Set<NodeJS.Timeout>();

  const markLost = (key: string): void => {
    const value = present.get(key);
    present.delete(key);
    if (value !== undefined) lost.set(key, { value, atMs: performance.now() });
    repairTimer ??= setTimeout(() => void repair(), settleMs);
  };
  const put = (key: string, value: string): void => {
    if (!isJson(value)) return markLost(key);
    present.set(key, value);
    lost.delete(key);
  };
  const repair = async (): Promise<void> => {
    const nowMs = performance.now();
    const agesMs = [...lost.values()].map(({ atMs }) => nowMs - atMs);
    // Wait for deletions to settle, so that related ones are evaluated together, but not indefinitely.
    if (Math.min(...agesMs, settleMs) < settleMs && Math.max(...agesMs) < maxSettlePeriods * settleMs) {
      repairTimer = setTimeout(() => void repair(), settleMs - Math.min(...agesMs));
      return;
    }
    try {
      await complete();
      const settled = new Map([...lost].flatMap(([key, { value, atMs }]) => (nowMs - atMs >= settleMs ? [[key, value] as const] : [])));
      const used: string[] = [];
      /** Endpoints whose use is unknown. They stay in `lost`, and their addresses stay reserved. */
      const unsure: string[] = [];
      for (const [key, value] of settled) {
        const spec = endpointIn(key, value);
        const isUsed = spec !== null && (await isInUse(spec));
        if (isUsed !== false) (isUsed === null ? unsure : used).push(key);
      }
      const specs = [
        ...[...present].flatMap(([key, value]) => endpointIn(key, value) ?? []),
        ...[...used, ...unsure].flatMap((key) => endpointIn(key, settled.get(key) ?? '') ?? []),
      ];
      const needed = new Set([...neededIpamKeys(settled.keys(), specs), ...used]);
      // IPAM keys sort first, so addresses are reserved again before their endpoints are restored.
      for (const [key, value] of [...settled].toSorted(([one], [other]) => (one < other ? -1 : 1))) {
        if (unsure.includes(key)) continue;
        const found = await etcd.get(key);
        if (lost.get(key)?.value === value) lost.delete(key);
        if (found === null ? !needed.has(key) : isJson(found.value)) continue;
        const isDone = await etcd.transaction(
          [found === null ? { key, absent: true } : { key, modRevision: found.modRevision }],
          [{ put: key, value }],
        );
        if (!isDone) continue;
        report(createEvent('calico.key_restored', { path: key, damage: found === null ? 'deleted' : 'corrupted' }));
        checkLater(key, value);
      }
      repairTimer = lost.size === 0 || isStopped ? undefined : setTimeout(() => void repair(), settleMs);
      lastFailure = '';
    } catch (error) {
      const reason = errorMessageOf(error);
      if (reason !== lastFailure) report(createEvent('calico.restore_failed', { reason }));
      lastFailure = reason;
      repairTimer = isStopped ? undefined : setTimeout(() => void repair(), retryMs);
    }
  };
  /** A container may exit just as its endpoint is restored. If so, this deletes the endpoint and its IPAM handle again. */
  const checkLater = (key: string, value: string, checksLeft = checksAfterRestore): void => {
    const spec = endpointIn(key, value);
    if (spec === null || checksLeft === 0) return;
    const deleteIfUnused = async (): Promise<void> => {
      if (present.get(key) !== value) return;
      if ((await isInUse(spec)) !== false) return checkLater(key, value, checksLeft - 1);
      const isItsHandle = (other: string): boolean => other.startsWith(`${ipamPrefix}handle/`) && other.endsWith(`.${spec.containerID}`);
      for (const gone of [key, ...[...present.keys()].filter(isItsHandle)]) {
        present.delete(gone);
        await etcd.delete(gone);
      }
    };
    const check = setTimeout(() => {
      checks.delete(check);
      deleteIfUnused().catch((error: unknown) => report(createEvent('calico.check_failed', { path: key, reason: errorMessageOf(error) })));
    }, settleMs);
    checks.add(check);
  };
  const following = followPrefix(etcd, prefix, {
    onList(keys) {
      const listed = new Set(keys.map(({ key }) => key));
      for (const key of present.keys()) if (!listed.has(key)) markLost(key);
      for (const { key, value } of keys) put(key, value);
    },
    onEvents(events) {
      for (const { type, key, value } of events)
        if (type === 'put') put(key, value);
        else markLost(key);
    },
    onFailure: () => retryMs,
  });
  return {
    stop() {
      isStopped = true;
      clearTimeout(repairTimer);
      for (const check of checks) clearTimeout(check);
      following.stop();
    },
  };
}

/** The lost IPAM keys that these endpoints depend on. */
function neededIpamKeys(lost: Iterable<string>, endpoints: readonly Pick<EndpointSpec, 'containerID' | 'ipNetworks'>[]): readonly string[] {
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
  return (tryJson(value) as Resource<EndpointSpec> | undefined)?.spec ?? null;
}

function isJson(text: string): boolean {
  return typeof tryJson(text) === 'object';
}
