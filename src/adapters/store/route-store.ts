/** Jupyter's route in the infra etcd. Its epoch only grows, whatever other clients or delayed writes do to the key. */
import type { Compare, KeyValue } from '../../clients/etcd-json.ts';
import { RegentError } from '../../domain/errors.ts';
import { closing, isSameExposure, mayReplace, nothingExposed, parseGatewayReport, type Exposure } from '../../domain/exposure.ts';
import type { ClusterStore } from '../../ports/cluster-store.ts';
import { asItStands, type StoreConnection } from './connection.ts';
import type { DaemonLock } from './daemon-lock.ts';
import type { FencedWrites } from './fenced-writes.ts';
import type { TamperCheck } from './tamper-check.ts';
import { parseStoredExposure, readValue, type Standing } from './values.ts';

interface KnownExposure {
  readonly exposure: Exposure;
  readonly asItStands: Compare;
}

export interface RouteStore extends Pick<ClusterStore, 'readExposure' | 'replaceExposure'> {
  readonly closeLost: () => Promise<Exposure>;
  readonly currentExposure: (standing: Standing | null) => Exposure;
  readonly readExposed: (standing: Standing) => Exposure | null;
}

export function createRouteStore(
  { etcd, key, mirror, unreachable }: StoreConnection,
  lock: DaemonLock,
  { signed, isForged, isSpoilt }: TamperCheck,
  { write, standingInCharge }: FencedWrites,
): RouteStore {
  /** The exposure that this daemon wrote last. */
  let latest: KnownExposure | null = null;

  /** A lost exposure is closed above every epoch that a gateway has heard of. */
  async function closeLost(): Promise<Exposure> {
    const { keys } = await etcd.list(key.gateways);
    const heard = Math.max(0, ...keys.map(({ value }) => parseGatewayReport(value)?.epoch ?? 0));
    if (heard === 0) return nothingExposed;
    const closed = closing({ epoch: heard, container: null });
    await write([{ put: key.exposure, value: signed(closed) }]);
    return closed;
  }

  /** Where the key was deleted or spoilt by other hands, what stood last counts: epochs only grow. */
  function currentExposure(standing: Standing | null): Exposure {
    const last = mirror.get(key.exposure);
    if (last !== null && (standing === null || isSpoilt(standing)))
      return readValue({ key: key.exposure, value: last }, parseStoredExposure);
    return (standing === null ? null : readExposed(standing)) ?? nothingExposed;
  }

  /**
   * `null` for one that other hands wrote.
   *
   * @throws {RegentError} where it is no exposure at all
   */
  function readExposed(standing: Standing): Exposure | null {
    const exposure = readValue(standing, parseStoredExposure);
    return isForged(standing) ? null : exposure;
  }

  /**
   * The daemon in charge reads what is exposed when it does not know what became of a write. That write may still be under way, so what
   * stands is written once more: the late one then finds another revision (`./regent lab exposure --mutant doubt-only-read`).
   */
  async function writeOnceMore(standing: KeyValue | null, exposure: Exposure): Promise<void> {
    const isRestored = mirror.get(key.exposure) !== null && (standing === null || isSpoilt(standing));
    await writeExposure(asItStands(key.exposure, standing), exposure, 'read');
    if (isRestored) lock.onRestored([key.exposure]);
  }

  async function lookAtExposure(): Promise<KnownExposure> {
    lock.require();
    const standing = await etcd.get(key.exposure).catch(unreachable);
    return { exposure: currentExposure(standing), asItStands: asItStands(key.exposure, standing) };
  }

  /** By the revision of what stands, and not by its value: a write that was given up may arrive after the same value was written again. */
  async function writeExposure(asItStands: Compare, next: Exposure, meanwhile: 'read' | 'written'): Promise<void> {
    const written = { put: key.exposure, value: signed(next) };
    const revision = await etcd
      .transaction([{ key: key.daemon, createRevision: lock.require().createRevision }, asItStands], [written])
      .catch(unreachable);
    if (revision === null) {
      latest = null;
      // What is gone by other hands is put back for the next try.
      await standingInCharge();
      throw new RegentError('REGENT_EXPOSURE_CHANGED', `the route or the active daemon changed while the route was ${meanwhile}`);
    }
    mirror.noteWritten([written]);
    latest = { exposure: next, asItStands: { key: key.exposure, modRevision: revision } };
  }

  return {
    closeLost,
    currentExposure,
    readExposed,

    async readExposure() {
      const standing = await etcd.get(key.exposure).catch(unreachable);
      const exposure = currentExposure(standing);
      if (lock.charge !== null) await writeOnceMore(standing, exposure);
      return exposure;
    },

    async replaceExposure(expected: Exposure, next: Exposure) {
      // What this daemon wrote last is expected to stand as it was written, which spares a question.
      const known = latest !== null && isSameExposure(latest.exposure, expected) ? latest : await lookAtExposure();
      if (isSameExposure(known.exposure, next) && !('absent' in known.asItStands)) return;
      if (!isSameExposure(known.exposure, expected) || !mayReplace(known.exposure, next))
        throw new RegentError('REGENT_EXPOSURE_CHANGED', `expected route epoch ${expected.epoch}, found ${known.exposure.epoch}`);
      try {
        await writeExposure(known.asItStands, next, 'written');
      } catch (error) {
        const isChanged = error instanceof RegentError && error.code === 'REGENT_EXPOSURE_CHANGED';
        if (!isChanged || 'absent' in known.asItStands) throw error;
        // Where other hands deleted it, this daemon's next one takes its place.
        const { asItStands: standing } = await lookAtExposure();
        if (!('absent' in standing)) throw error;
        await writeExposure(standing, next, 'written');
      }
    },
  };
}
