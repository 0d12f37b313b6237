/** Jupyter's route in the infra etcd. Its epoch only grows, whatever other clients or delayed writes do to the key. */
import type { Compare, KeyValue } from '../clients/etcd-json.ts';
import { RegentError } from '../../domain/errors.ts';
import {
  closing,
  isSameRoute,
  mayReplace,
  initialRoute,
  parseGatewayReport,
  type JupyterRoute,
} from '../../domain/jupyter/jupyter-route.ts';
import type { ClusterStore } from '../../ports/cluster-store.ts';
import { unchangedGuard, type StoreConnection } from './connection.ts';
import type { StoreLock } from './daemon-lock.ts';
import type { FencedWrites } from './fenced-writes.ts';
import type { TamperCheck } from './tamper-check.ts';
import { parseStoredRoute, readValue, type StoredEntry } from './values.ts';

interface KnownRoute {
  readonly route: JupyterRoute;
  readonly unchangedGuard: Compare;
}

export interface RouteStore extends Pick<ClusterStore, 'readRoute' | 'replaceRoute'> {
  readonly closeLostRoute: () => Promise<JupyterRoute>;
  readonly effectiveRoute: (standing: StoredEntry | null) => JupyterRoute;
  readonly readVerifiedRoute: (standing: StoredEntry) => JupyterRoute | null;
}

export function createRouteStore(
  { etcd, key, mirror, unreachable }: StoreConnection,
  lock: StoreLock,
  { signed, isForged, isTampered }: TamperCheck,
  { write, verifyLockAndList }: FencedWrites,
): RouteStore {
  /** The route that this daemon wrote last. */
  let latest: KnownRoute | null = null;

  /** Replaces a lost route with a closed one, at an epoch above any that a gateway has reported. */
  async function closeLostRoute(): Promise<JupyterRoute> {
    const { keys } = await etcd.list(key.gateways);
    const highestEpoch = Math.max(0, ...keys.map(({ value }) => parseGatewayReport(value)?.epoch ?? 0));
    if (highestEpoch === 0) return initialRoute;
    const closed = closing({ epoch: highestEpoch, container: null });
    await write([{ put: key.route, value: signed(closed) }]);
    return closed;
  }

  /**
   * Returns the stored route. Falls back to the mirrored route if another client deleted or corrupted the key, because epochs must only
   * increase.
   */
  function effectiveRoute(standing: StoredEntry | null): JupyterRoute {
    const last = mirror.get(key.route);
    if (last !== null && (standing === null || isTampered(standing))) return readValue({ key: key.route, value: last }, parseStoredRoute);
    return (standing === null ? null : readVerifiedRoute(standing)) ?? initialRoute;
  }

  /**
   * Parses a stored route, and returns `null` if it has no valid signature.
   * @throws {RegentError} if the value is not a route
   */
  function readVerifiedRoute(standing: StoredEntry): JupyterRoute | null {
    const route = readValue(standing, parseStoredRoute);
    return isForged(standing) ? null : route;
  }

  /**
   * Writes the current route again after a write with an unknown outcome. If that write is still in flight, it then fails its revision
   * check (`./regent lab exposure --mutant doubt-only-read`).
   */
  async function rewriteRoute(standing: KeyValue | null, route: JupyterRoute): Promise<void> {
    const isRestored = mirror.get(key.route) !== null && (standing === null || isTampered(standing));
    await writeRoute(unchangedGuard(key.route, standing), route, 'read');
    if (isRestored) lock.onRestored([key.route]);
  }

  async function fetchRoute(): Promise<KnownRoute> {
    lock.require();
    const standing = await etcd.get(key.route).catch(unreachable);
    return { route: effectiveRoute(standing), unchangedGuard: unchangedGuard(key.route, standing) };
  }

  /**
   * Writes the route if it is unchanged and this daemon is active. Compares the revision, not the value, because an abandoned write may
   * arrive after the same value has been written again.
   */
  async function writeRoute(unchangedGuard: Compare, next: JupyterRoute, meanwhile: 'read' | 'written'): Promise<void> {
    const written = { put: key.route, value: signed(next) };
    const served = next.container === null ? [] : [{ put: key.served, value: 'true' }];
    const revision = await etcd
      .transaction([{ key: key.daemon, createRevision: lock.require().createRevision }, unchangedGuard], [written, ...served])
      .catch(unreachable);
    if (revision === null) {
      latest = null;
      // If another client deleted the lock key, restore it for the next attempt.
      await verifyLockAndList();
      throw new RegentError('REGENT_EXPOSURE_CHANGED', `the route or the active daemon changed while the route was ${meanwhile}`);
    }
    mirror.recordWritten([written]);
    latest = { route: next, unchangedGuard: { key: key.route, modRevision: revision } };
  }

  return {
    closeLostRoute,
    effectiveRoute,
    readVerifiedRoute,

    async readRoute() {
      const standing = await etcd.get(key.route).catch(unreachable);
      const route = effectiveRoute(standing);
      if (lock.charge !== null) await rewriteRoute(standing, route);
      return route;
    },

    async replaceRoute(expected: JupyterRoute, next: JupyterRoute) {
      // Assume that this daemon's last write is still current, which saves a read. The transaction checks it.
      const known = latest !== null && isSameRoute(latest.route, expected) ? latest : await fetchRoute();
      if (isSameRoute(known.route, next) && !('absent' in known.unchangedGuard)) return;
      if (!isSameRoute(known.route, expected) || !mayReplace(known.route, next))
        throw new RegentError('REGENT_EXPOSURE_CHANGED', `expected route epoch ${expected.epoch}, found ${known.route.epoch}`);
      try {
        await writeRoute(known.unchangedGuard, next, 'written');
      } catch (error) {
        const isChanged = error instanceof RegentError && error.code === 'REGENT_EXPOSURE_CHANGED';
        if (!isChanged || 'absent' in known.unchangedGuard) throw error;
        // If another client deleted the key, write the new route in its place.
        const { unchangedGuard: standing } = await fetchRoute();
        if (!('absent' in standing)) throw error;
        await writeRoute(standing, next, 'written');
      }
    },
  };
}
