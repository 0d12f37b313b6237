/**
 * The daemon's own state in the infra etcd. A leased lock says which daemon is in charge; every write is a transaction that compares it,
 * so that a deposed daemon changes nothing.
 */
import { createPublicKey, randomUUID, type KeyObject } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { RegentError } from '../../domain/errors.ts';
import {
  closing,
  isLetGo,
  isSameExposure,
  mayReplace,
  nothingExposed,
  parseExposure,
  parseGatewayReport,
  type Exposure,
  type GatewayReport,
} from '../../domain/exposure.ts';
import { formats } from '../../domain/formats.ts';
import { noOrders } from '../../domain/orders.ts';
import type { ClusterStore, LaunchIntent, StoredCluster } from '../../ports/cluster-store.ts';
import {
  createEtcdJsonClient,
  type Compare,
  type EtcdJsonClient,
  type EtcdServers,
  type KeyValue,
  type Operation,
} from '../../clients/etcd-json.ts';
import { readSigned, signJson } from '../../protocols/signed-json.ts';
import { exposureKey } from './exposure-key.ts';
import { storeFailure } from './failure.ts';
import { Mirror } from './mirror.ts';
import { ensureKeyFile, markBound, readKeyFile, type SealingKey } from './key-file.ts';
import { isBoundSecret, openSecret, sealSecret } from './secrets.ts';
import { formatKey, requireStoreFormat } from './store-format.ts';
import {
  isCorrupt,
  parseFrameworkId,
  parseHolder,
  parseIntent,
  parseNames,
  parseOrders,
  parseStoredExposure,
  readValue,
  type Holder,
} from './values.ts';

export interface ClusterStoreOptions {
  readonly endpoints: EtcdServers;
  readonly clusterName: string;
  /** Holds the 32 bytes that the secrets are encrypted with; made, with mode 0600, where it is missing. */
  readonly keyFile: string;
  readonly leaseTtlSeconds?: number;
  /** Never creates or migrates the key file or a secret: a daemon of an earlier release may be using them. */
  readonly readOnly?: boolean;
}

const betweenTriesMs = 50;
/** How often who stands by looks whether the daemon in charge lives, where both are on one machine. */
const lookAtHolderMs = 100;

interface Standing {
  readonly key: string;
  readonly value: string;
}

/** Holds as long as nothing was written there since it was read. */
const asItStands = (key: string, standing: KeyValue | null): Compare =>
  standing === null ? { key, absent: true } : { key, modRevision: standing.modRevision };

interface KnownExposure {
  readonly exposure: Exposure;
  readonly asItStands: Compare;
}

interface Charge {
  readonly createRevision: string;
  readonly lease: string;
  /** The value of the daemon's key. */
  readonly holder: string;
}

export function createClusterStore(options: ClusterStoreOptions): ClusterStore {
  const { endpoints, clusterName, keyFile, leaseTtlSeconds = 5, readOnly = false } = options;
  const prefix = `/regent/${clusterName}/`;
  const key = {
    format: formatKey(clusterName),
    daemon: `${prefix}daemon`,
    frameworkId: `${prefix}framework-id`,
    names: `${prefix}names`,
    exposure: `${prefix}exposure`,
    orders: `${prefix}orders`,
    intents: `${prefix}intents/`,
    gateways: `${prefix}gateway/`,
    secrets: `${prefix}secrets/`,
  };
  const etcd = createEtcdJsonClient(endpoints);
  /** Renewals must have time for a second try, and for another endpoint, within the lease. */
  const heart = createEtcdJsonClient(endpoints, (leaseTtlSeconds * 1000) / 5);
  const mirror = new Mirror();
  /** The exposure that this daemon wrote last. */
  let latest: KnownExposure | null = null;
  let charge: Charge | null = null;
  /** Until when the lease lives at least, by this process's monotonic clock, which goes on while the process is frozen. */
  let aliveUntilMs = 0;
  let renewal: NodeJS.Timeout | undefined;
  let lapse: NodeJS.Timeout | undefined;
  let onLost: (why: string) => void = () => undefined;
  let onRestored: (keys: readonly string[]) => void = () => undefined;

  const unreachable = (error: unknown): never => {
    throw storeFailure(endpoints, error);
  };

  const checkFormat = async (): Promise<void> => requireStoreFormat(await etcd.get(key.format).catch(unreachable));
  const readKey = readOnly ? readKeyFile : ensureKeyFile;

  let signing: { readonly own: KeyObject; readonly common: KeyObject } | undefined;
  const signer = (): { readonly own: KeyObject; readonly common: KeyObject } => {
    if (signing === undefined) {
      const own = exposureKey(keyFile, readKey);
      signing = { own, common: createPublicKey(own) };
    }
    return signing;
  };
  const signed = (exposure: Exposure): string => signJson(signer().own, key.exposure, JSON.stringify(exposure));
  const isForged = (standing: Standing): boolean =>
    standing.key === key.exposure && readSigned(signer().common, key.exposure, standing.value) === null;
  /** What other hands wrote: no daemon's value, or one of an epoch that is past. Later epochs are this daemon's next ones. */
  const isSpoilt = (standing: Standing): boolean =>
    isCorrupt(standing) ||
    isForged(standing) ||
    (standing.key === key.exposure && epochOf(standing.value) < epochOf(mirror.get(key.exposure)));

  /** The daemon's charge, or what it is told when it has none. */
  const inCharge = (): Charge => {
    if (charge === null) throw new RegentError('REGENT_DEPOSED', 'this daemon is not in charge');
    return charge;
  };

  async function write(operations: readonly Operation[]): Promise<void> {
    mirror.forgetDeleted(operations);
    const isWritten = (): Promise<boolean> =>
      etcd
        .transaction([{ key: key.daemon, createRevision: inCharge().createRevision }], operations)
        .then((revision) => revision !== null, unreachable);
    // The key may have been deleted by other hands: then it is this daemon's again, and the write is tried once more.
    if (!(await isWritten()) && ((await standingInCharge()) === null || !(await isWritten())))
      throw new RegentError('REGENT_DEPOSED', 'another daemon is in charge, so nothing was written');
    mirror.noteWritten(operations);
  }

  /**
   * Whether the daemon's key stands as this daemon wrote it. Where other hands deleted or changed it while the lease lives, it is written
   * again, if nothing else was written by another daemon meanwhile; else this daemon's charge is over.
   *
   * @returns what was found in the infra etcd; `null` where the charge is over
   */
  async function standingInCharge(): Promise<readonly KeyValue[] | null> {
    const held = inCharge();
    const { keys } = await etcd.list(prefix).catch(unreachable);
    if (charge !== held) return charge === null ? null : keys;
    const standing = keys.find(({ key: path }) => path === key.daemon);
    if (standing?.value === held.holder) {
      // Another write of this daemon may have put it back already.
      if (standing.createRevision !== held.createRevision) charge = { ...held, createRevision: standing.createRevision };
      return keys;
    }
    const isOwn = standing === undefined || standing.createRevision === held.createRevision;
    const known = keys.filter((kept) => isMirrored(kept.key) && !isSpoilt(kept));
    if (!isOwn || !mirror.isWhatStands(known)) {
      onLost(`the key ${key.daemon} is gone from the infra etcd, and another daemon has written there since`);
      return null;
    }
    const isBack = await etcd
      .transaction(
        [standing === undefined ? { key: key.daemon, absent: true } : { key: key.daemon, modRevision: standing.modRevision }],
        [{ put: key.daemon, value: held.holder, lease: held.lease }],
      )
      .catch(unreachable);
    // Another write of this daemon may have been quicker: what counts is whose key stands now.
    const now = await etcd.get(key.daemon).catch(unreachable);
    if (charge !== held) return charge === null ? null : keys;
    if (now?.value !== held.holder) return null;
    charge = { ...held, createRevision: now.createRevision };
    if (isBack !== null) onRestored([key.daemon]);
    return keys;
  }

  /** Keys that only the daemon in charge writes. */
  const isMirrored = (path: string): boolean =>
    path === key.frameworkId || path === key.names || path === key.exposure || path === key.orders || path.startsWith(key.intents);

  /** A sealed secret can be read by its owner only, so that another value than the one that is known is as good as none. */
  const isExchanged = ({ key: path, value }: { readonly key: string; readonly value: string }): boolean =>
    path.startsWith(key.secrets) && value !== mirror.get(path);

  /** Puts back what other hands deleted, exchanged, or made unreadable: only the daemon in charge writes there. */
  async function restore(): Promise<void> {
    const keys = await standingInCharge();
    if (keys === null) return;
    const corrupt = keys.filter((standing) => mirror.get(standing.key) !== null && (isSpoilt(standing) || isExchanged(standing)));
    const missing = mirror.missing(new Set(keys.map((standing) => standing.key)));
    const restored: string[] = [];
    for (const { key: path, value } of [
      ...missing,
      ...corrupt.map((standing) => ({ ...standing, value: mirror.get(standing.key) ?? '' })),
    ]) {
      if (charge === null) return;
      const standing = corrupt.find((candidate) => candidate.key === path);
      const isBack = await etcd.transaction(
        [
          { key: key.daemon, createRevision: charge.createRevision },
          standing === undefined ? { key: path, absent: true } : { key: path, modRevision: standing.modRevision },
        ],
        [{ put: path, value }],
      );
      // Deleted by this daemon meanwhile.
      if (mirror.get(path) === null) await write([{ delete: path }]);
      else if (isBack) restored.push(path);
    }
    if (restored.length > 0) onRestored(restored);
  }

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
    if (isRestored) onRestored([key.exposure]);
  }

  async function lookAtExposure(): Promise<KnownExposure> {
    inCharge();
    const standing = await etcd.get(key.exposure).catch(unreachable);
    return { exposure: currentExposure(standing), asItStands: asItStands(key.exposure, standing) };
  }

  /** By the revision of what stands, and not by its value: a write that was given up may arrive after the same value was written again. */
  async function writeExposure(asItStands: Compare, next: Exposure, meanwhile: 'read' | 'written'): Promise<void> {
    const written = { put: key.exposure, value: signed(next) };
    const revision = await etcd
      .transaction([{ key: key.daemon, createRevision: inCharge().createRevision }, asItStands], [written])
      .catch(unreachable);
    if (revision === null) {
      latest = null;
      // What is gone by other hands is put back for the next try.
      await standingInCharge();
      throw new RegentError('REGENT_EXPOSURE_CHANGED', `the exposure or the charge changed while it was ${meanwhile}`);
    }
    mirror.noteWritten([written]);
    latest = { exposure: next, asItStands: { key: key.exposure, modRevision: revision } };
  }

  const put = (path: string, value: unknown): Promise<void> => write([{ put: path, value: JSON.stringify(value) }]);

  /** The key of the secrets; those that the version before sealed, bound to nothing, are sealed anew before, all in one write. */
  async function sealingKey(): Promise<SealingKey> {
    await checkFormat();
    for (;;) {
      const sealing = readKey(keyFile);
      if (sealing.isBound || readOnly) return sealing;
      const { keys } = await etcd.list(key.secrets).catch(unreachable);
      const loose = keys.filter(({ value }) => !isBoundSecret(value));
      const sealedAnew = loose.map(({ key: path, value }) => {
        const place = { clusterName, name: path.slice(key.secrets.length) };
        return { put: path, value: sealSecret(sealing, openSecret(sealing, value, place), place) };
      });
      const unchanged = loose.map(({ key: path, modRevision }) => ({ key: path, modRevision }));
      if (loose.length > 0 && !(await etcd.transaction(unchanged, sealedAnew).catch(unreachable))) continue;
      markBound(keyFile);
      return sealing;
    }
  }

  async function tryToTakeCharge(): Promise<boolean> {
    await checkFormat();
    const askedMs = performance.now();
    const lease = await etcd.grantLease(leaseTtlSeconds);
    const holder = JSON.stringify({ daemonId: randomUUID(), ...thisProcess(), lease } satisfies Holder);
    const taken = await etcd.transaction(
      [{ key: key.daemon, absent: true }],
      [
        { put: key.daemon, value: holder, lease },
        { put: key.format, value: String(formats.store) },
      ],
    );
    if (!taken) {
      await etcd.revokeLease(lease).catch(() => undefined);
      return false;
    }
    // This process may have slept since then, and another daemon may have taken charge.
    const standing = await etcd.get(key.daemon);
    if (standing?.value !== holder) return false;
    charge = { createRevision: standing.createRevision, lease, holder };
    aliveUntilMs = askedMs + leaseTtlSeconds * 1000;
    return true;
  }

  /**
   * Resolves when the daemon in charge may have let go: its key is gone, or the stream that says so broke. One that died on this very
   * machine is not waited for: its lease is ended.
   */
  async function succession(signal: AbortSignal): Promise<void> {
    const { keys, revision } = await etcd.list(key.daemon);
    const [standing] = keys;
    if (standing === undefined) return;
    const holder = readValue(standing, parseHolder);
    const isOfThisMachine = holder.bootId === thisProcess().bootId;
    // A process that is only stopped keeps its lease: it may go on at any moment, and believes in it by its own clock.
    const look = setInterval(() => {
      if (isOfThisMachine && startTicksOf(holder.pid) !== holder.startTicks) void etcd.revokeLease(holder.lease).catch(() => undefined);
    }, lookAtHolderMs);
    try {
      await changed(etcd, key.daemon, revision, signal);
    } finally {
      clearInterval(look);
    }
  }

  function keepAlive(onDeposed: (why: string) => void): void {
    const everyMs = (leaseTtlSeconds * 1000) / 3;
    const lose = (why: string): void => {
      if (charge === null) return;
      charge = null;
      clearTimeout(renewal);
      clearTimeout(lapse);
      onDeposed(why);
    };
    onLost = lose;
    // The lease ends whether or not a renewal is under way.
    const armLapse = (): void => {
      clearTimeout(lapse);
      lapse = setTimeout(
        () => lose('for longer than the lease lasts the infra etcd did not answer, or this process stood still'),
        Math.max(0, aliveUntilMs - performance.now()),
      );
    };
    const renew = async (): Promise<void> => {
      const lease = charge?.lease;
      if (lease === undefined) return;
      const askedMs = performance.now();
      const ttl = await heart.keepAlive(lease).catch(() => null);
      if (charge?.lease !== lease) return;
      if (ttl === 0) {
        lose('the lease ran out');
        return;
      }
      if (ttl !== null) {
        aliveUntilMs = askedMs + ttl * 1000;
        armLapse();
        void restore().catch(() => undefined);
      }
      renewal = setTimeout(() => void renew(), ttl === null ? everyMs / 8 : everyMs);
    };
    armLapse();
    renewal = setTimeout(() => void renew(), everyMs);
  }

  return {
    async takeCharge({ signal, onDeposed, onRestored: tellRestored = () => undefined }) {
      onRestored = tellRestored;
      while (!(await tryToTakeCharge().catch(unreachable))) {
        await succession(signal).catch(unreachable);
        // A stream that broke says nothing.
        await pause(betweenTriesMs, undefined, { signal });
      }
      // What was read before another daemon was in charge may have changed since.
      mirror.noteRead([]);
      keepAlive(onDeposed);
    },

    // Two clocks may differ, and a message may be under way: in the last tenth of the lease no daemon acts.
    isInCharge: () => charge !== null && performance.now() < aliveUntilMs - leaseTtlSeconds * 100,

    async load(): Promise<StoredCluster> {
      await checkFormat();
      const [frameworkId, names, exposure, orders, intents, secrets] = await Promise.all([
        etcd.get(key.frameworkId),
        etcd.get(key.names),
        etcd.get(key.exposure),
        etcd.get(key.orders),
        etcd.list(key.intents),
        etcd.list(key.secrets),
      ]).catch(unreachable);
      const stored = {
        frameworkId: frameworkId === null ? null : readValue(frameworkId, parseFrameworkId),
        names: names === null ? [] : readValue(names, parseNames),
        orders: orders === null ? noOrders : readValue(orders, parseOrders),
        intents: intents.keys.map((standing) => readIntent(standing)),
      };
      const known = exposure === null ? null : readExposed(exposure);
      // No task is launched before the id is written down: without it Mesos would call every task of the cluster gone.
      if (stored.frameworkId === null && stored.intents.length > 0)
        throw new RegentError(
          'REGENT_STORE_CORRUPT',
          `the key ${key.frameworkId} is missing in the infra etcd, though ${stored.intents.length} containers are written down there`,
          {
            next:
              `Write it again with \`etcdctl put ${key.frameworkId} '"ID"'\`; the id is in the Mesos master's list of frameworks. ` +
              `Where none of the containers lives, delete ${key.intents} instead.`,
          },
        );
      const trusted = [frameworkId, names, orders, known === null ? null : exposure].filter((found) => found !== null);
      mirror.noteRead([...trusted, ...intents.keys, ...secrets.keys]);
      return {
        generation: charge === null ? '0' : intents.revision,
        ...stored,
        exposure: known ?? (charge === null ? nothingExposed : await closeLost().catch(unreachable)),
      };
    },

    saveFrameworkId: (frameworkId) => put(key.frameworkId, frameworkId),
    saveIntent: (intent) => put(`${key.intents}${intent.taskId}`, intent),
    deleteIntent: (taskId) => write([{ delete: `${key.intents}${taskId}` }]),
    saveNames: (names) => put(key.names, names),
    saveOrders: (orders) => put(key.orders, orders),

    async readExposure() {
      const standing = await etcd.get(key.exposure).catch(unreachable);
      const exposure = currentExposure(standing);
      if (charge !== null) await writeOnceMore(standing, exposure);
      return exposure;
    },

    async replaceExposure(expected: Exposure, next: Exposure) {
      // What this daemon wrote last is expected to stand as it was written, which spares a question.
      const known = latest !== null && isSameExposure(latest.exposure, expected) ? latest : await lookAtExposure();
      if (isSameExposure(known.exposure, next) && !('absent' in known.asItStands)) return;
      if (!isSameExposure(known.exposure, expected) || !mayReplace(known.exposure, next))
        throw new RegentError('REGENT_EXPOSURE_CHANGED', `epoch ${known.exposure.epoch} stands where epoch ${expected.epoch} was expected`);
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

    gatewaysFollowed(epoch, signal) {
      return new Promise((resolve, reject) => {
        let watch: { stop(): void } | undefined;
        let settled = false;
        const settle = (finish: () => void): void => {
          if (settled) return;
          settled = true;
          watch?.stop();
          signal.removeEventListener('abort', abort);
          finish();
        };
        const fail = (why: string): void =>
          settle(() => reject(new RegentError('REGENT_STORE_UNREACHABLE', `the gateways' reports cannot be followed: ${why}`)));
        const abort = (): void =>
          settle(() => reject(new RegentError('REGENT_STORE_UNREACHABLE', 'the wait for the gateways was cancelled')));
        signal.addEventListener('abort', abort);
        const reports = new Map<string, GatewayReport>();
        const take = (path: string, value: string): void => {
          const report = parseGatewayReport(value);
          if (report !== null) reports.set(path, report);
        };
        const look = (): void => {
          if (isLetGo(epoch, [...reports.values()])) settle(() => resolve([...reports.values()]));
        };

        etcd.list(key.gateways).then(
          ({ keys, revision }) => {
            for (const { key: path, value } of keys) take(path, value);
            look();
            if (settled) return;
            watch = etcd.watch(
              key.gateways,
              String(BigInt(revision) + 1n),
              (events) => {
                for (const { type, key: path, value } of events) {
                  // A lease that ran out takes its report away.
                  if (type === 'delete') reports.delete(path);
                  else take(path, value);
                }
                look();
              },
              fail,
            );
          },
          (error: unknown) => fail(String(error)),
        );
      });
    },

    async secret(name, create) {
      const sealing = await sealingKey();
      const path = `${key.secrets}${name}`;
      const place = { clusterName, name };
      for (;;) {
        const standing = await etcd.get(path).catch(unreachable);
        if (standing !== null) {
          const secret = openSecret(sealing, standing.value, place);
          // Lost, it would be made anew, and what runs would know the old one.
          mirror.noteWritten([{ put: path, value: standing.value }]);
          return secret;
        }
        const known = mirror.get(path);
        if (known !== null) return openSecret(sealing, known, place);
        const made = await create();
        if (readOnly) throw new RegentError('REGENT_NOT_UP', `${clusterName} has no secret ${name}`);
        await etcd.transaction([{ key: path, absent: true }], [{ put: path, value: sealSecret(sealing, made, place) }]).catch(unreachable);
      }
    },

    async replaceSecret(name, secret) {
      const sealing = await sealingKey();
      const path = `${key.secrets}${name}`;
      // Else the old one could be put back while the new one is written.
      mirror.forgetDeleted([{ delete: path }]);
      await write([{ put: path, value: sealSecret(sealing, secret, { clusterName, name }) }]);
    },

    async erase() {
      for (;;) {
        if (charge === null) throw new RegentError('REGENT_DEPOSED', 'this daemon is not in charge');
        const [{ keys }, standing] = await Promise.all([etcd.list(key.intents), etcd.get(key.exposure)]).catch(unreachable);
        const exposure = standing === null || isCorrupt(standing) ? nothingExposed : currentExposure(standing);
        const close = exposure.container === null ? [] : [{ put: key.exposure, value: signed(closing(exposure)) }];
        const unchanged: Compare =
          standing === null ? { key: key.exposure, absent: true } : { key: key.exposure, modRevision: standing.modRevision };
        const operations = [
          ...close,
          ...keys.map(({ key: path }) => ({ delete: path })),
          { delete: key.frameworkId },
          { delete: key.names },
          { delete: key.orders },
        ];
        mirror.forgetDeleted(operations);
        const done = await etcd
          .transaction([{ key: key.daemon, createRevision: charge.createRevision }, unchanged], operations)
          .catch(unreachable);
        if (done) return mirror.noteWritten(operations);
        // Moved meanwhile, or deposed: an empty write tells which.
        await write([]);
      }
    },

    async close() {
      clearTimeout(renewal);
      clearTimeout(lapse);
      const lease = charge?.lease;
      charge = null;
      if (lease !== undefined) await etcd.revokeLease(lease).catch(() => undefined);
    },
  };
}

function epochOf(exposure: string | null): number {
  return exposure === null ? 0 : (parseExposure(exposure)?.epoch ?? 0);
}

/** An intent under the key that a daemon writes it to. */
function readIntent(standing: { readonly key: string; readonly value: string }): LaunchIntent {
  return readValue(standing, (value) => {
    const intent = parseIntent(value);
    return intent !== undefined && standing.key.endsWith(`/${intent.taskId}`) ? intent : undefined;
  });
}

/** Resolves when a key was written or deleted after that revision, or when the stream that says so breaks. */
function changed(etcd: EtcdJsonClient, key: string, revision: string, signal: AbortSignal): Promise<void> {
  return new Promise<void>((resolve) => {
    const done = (): void => {
      watch.stop();
      signal.removeEventListener('abort', done);
      resolve();
    };
    const watch = etcd.watch(key, String(BigInt(revision) + 1n), done, done);
    signal.addEventListener('abort', done);
    if (signal.aborted) done();
  });
}

function thisProcess(): { pid: number; bootId: string; startTicks: string } {
  // A process id means something only in its own namespace.
  const bootId = `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()} ${readlinkSync('/proc/self/ns/pid')}`;
  return { pid: process.pid, bootId, startTicks: startTicksOf(process.pid) ?? '' };
}

/** proc(5), /proc/pid/stat field 22; `null` where there is no such process. */
function startTicksOf(pid: number): string | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? null;
  } catch {
    return null;
  }
}
