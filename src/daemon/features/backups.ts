/** Runs the backups statechart on the active daemon, and serves backups in the API and the status. */
import { randomUUID } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { createActor } from 'xstate';
import {
  checkAccess,
  configuredAccess,
  refuseContainerFiles,
  requirePasswordFile,
  type RepositoryAccess,
} from '../../adapters/backup/access.ts';
import { createBackup, listBackups, removeBackup } from '../../api/routes/backups.ts';
import { backupStatusOf, composeBackups } from '../../composition.ts';
import type { BackupResult } from '../../domain/backup/backups.ts';
import { parseTimeOfDay } from '../../domain/backup/time-of-day.ts';
import { RegentError } from '../../domain/errors.ts';
import { isOperational } from '../../domain/monitoring/status.ts';
import { Queues } from '../../domain/queues.ts';
import { durationMs } from '../../domain/settings/units.ts';
import { interrupted } from '../../machines/backups/backups.machine.ts';
import type { BackupStore } from '../../ports/backup-store.ts';
import { historyIn } from '../backup/history.ts';
import type { SavedBackup } from '../backup/take-backup.ts';
import type { Feature } from '../context.ts';

const progressEveryMs = 1_000;

/** Imports the backup code on demand, so that a daemon that takes no backups never loads it. */
const load = () => import('../backup/take-backup.ts');

export const backups: Feature = (daemon) => {
  const { settings, api, store, inspector } = daemon;
  const { backupRepository = null } = settings;
  if (backupRepository !== null) requirePasswordFile(settings);
  /** The requests' credentials stay here, because the inspector shows and records the statechart's events. */
  const requests = new Map<string, { readonly given: RepositoryAccess | undefined; bytes: number }>();
  let saved: SavedBackup | undefined;
  const port: BackupStore = {
    ...historyIn(store),
    list: async (signal) => (await load()).listOwn(daemon, await configuredAccess(settings), signal),
    async save({ id, kind }, mustExist, onProgress, signal) {
      signal.throwIfAborted();
      const request = requests.get(id) ?? { given: undefined, bytes: 0 };
      const access = request.given ?? (await configuredAccess(settings));
      const usesOwnPassword = request.given === undefined && daemon.status().isLocal === true;
      await refuseContainerFiles(access.location, usesOwnPassword ? settings.backupPasswordFile : undefined);
      let reported = 0;
      const progress = setInterval(() => request.bytes !== reported && onProgress((reported = request.bytes)), 5 * progressEveryMs);
      using _ = { [Symbol.dispose]: () => clearInterval(progress) };
      const options = { mustExist, isScheduled: kind === 'scheduled', onProgress: (read: number) => (request.bytes = read) };
      const taken = await (await load()).takeBackup(daemon, access, signal, options);
      // An abandoned backup must not replace its successor.
      signal.throwIfAborted();
      return (saved = taken).result;
    },
    expire: async (latest, keep, signal) => (await saved?.repository.expire(latest, keep, signal)) ?? [],
  };
  const writes = new Queues();
  const machine = composeBackups(port, () => ({ wallMs: Date.now(), uptimeMs: Math.round(performance.now()) }), {
    holdsLease: () => store.holdsLease(),
    isHealthy: () => isOperational(daemon.status()),
    pause: (ms, signal) => delay(ms, undefined, { signal }),
    writes,
  });
  const input = {
    repository: backupRepository,
    intervalMs: backupRepository === null ? null : durationMs(settings.backupInterval),
    time: parseTimeOfDay(settings.backupTime ?? ''),
    keep: String(settings.backupKeep),
  };
  const actor = createActor(machine, { id: 'backups', input, inspect: inspector.inspect });
  actor.on('decision', ({ type: _type, ...event }) => daemon.emit(event));
  /** Absent on a standby. An error in the statechart has no observer, so that it ends the daemon instead of only the backups. */
  let ended: Promise<void> | undefined;
  daemon.onActive(() => void (ended = new Promise((complete) => actor.start().subscribe({ complete }))));
  daemon.beforeStop(() => {
    actor.send({ type: 'daemon.stopping' });
    return ended;
  });
  daemon.onStop(() => writes.ended());
  daemon.extendStatus(() => ({ backup: backupStatusOf(actor.getSnapshot().context, actor.getSnapshot().hasTag('running')) }));

  api.handle(listBackups, async (_, { signal }) => ({
    backups: await (await load()).listRepository(await configuredAccess(settings), signal),
  }));
  api.handle(removeBackup, async ({ id }, { signal }) => ({
    removed: await (await load()).removeOwn(daemon, await configuredAccess(settings), id, signal),
  }));

  api.stream(createBackup, async ({ repository }, { signal, send, client }) => {
    // A backup contains the key file and the API's CA, which would outlast the client's certificate.
    if (repository !== undefined && client !== null)
      throw new RegentError('REGENT_FORBIDDEN', 'a remote client can back up only to the configured repository', {
        next: "Omit --repository, or run the command on the daemon's host.",
      });
    const { location } = await (repository === undefined ? configuredAccess(settings) : checkAccess(repository));
    const request = { given: repository && { ...repository, location }, bytes: 0 };
    if (ended === undefined)
      throw new RegentError('REGENT_NOT_NOW', 'this daemon is not the active one', { next: 'Run `./regent status`.' });
    signal.throwIfAborted();
    const id = randomUUID();
    const { promise, resolve, reject } = Promise.withResolvers<BackupResult>();
    const answers = actor.on(
      'backup.answered',
      (answer) => answer.id === id && ('result' in answer ? resolve(answer.result) : reject(answer.error)),
    );
    const progress = setInterval(() => send({ bytes: request.bytes }), progressEveryMs);
    using _ = addAbortListener(signal, () => reject(signal.reason));
    void ended.then(() => reject(interrupted));
    requests.set(id, request);
    actor.send({
      type: 'backup.request',
      job: { id, kind: repository === undefined ? 'manual' : 'adHoc', repository: location },
    });
    const backup = await promise.finally(() => {
      if (signal.aborted) actor.send({ type: 'backup.withdraw', id });
      requests.delete(id);
      answers.unsubscribe();
      clearInterval(progress);
    });
    send({ bytes: request.bytes, backup });
  });
};
