/**
 * Backups in a restic repository. Each is two snapshots tagged with its id: the archive, then the manifest. restic also saves a stream that
 * ended early, so an archive counts only once its manifest exists.
 */
import { createHash, randomBytes } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { expiredBackups, isSameCluster, type Backup, type ClusterIdentity } from '../../domain/backup/backups.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { formats, withLogins } from '../../domain/formats.ts';
import { isClusterName } from '../../domain/settings.ts';
import { version } from '../../util/installation.ts';
import { isHang, listUserFolder } from '../../util/user-paths.ts';
import type { RepositoryAccess } from './access.ts';
import { damagedBackup, parseManifest, type ClusterState, type Manifest } from './manifest.ts';
import { restic, type ResticOptions } from './restic.ts';

/** Throws if the archive is incomplete. It may be called again, to start over. */
export type ArchiveSource = NonNullable<ResticOptions['input']>;

interface Part {
  readonly snapshotId: string;
  readonly path: string | undefined;
  readonly backup: Backup;
  /** The backup's date, raised above that of every earlier backup. Unlike the date, it gives their order even if a clock was wrong. */
  readonly order: number;
}

interface ResticSnapshot {
  readonly id: string;
  readonly paths: readonly string[];
  readonly tags: readonly string[];
}

const archivePath = '/files.tar';
const manifestPath = '/manifest.json';
const repositoryEntries = ['data', 'index', 'keys', 'locks', 'snapshots', 'lost+found'];
const timeoutsMs = { open: 60_000, transfer: 15 * 60_000, prune: 6 * 3_600_000 };
const transientCodes = ['REGENT_BACKUP_LOCKED', 'REGENT_BACKUP_STALE_FILE'];
const retryDelaysMs = [0, 3_000, 10_000];

export class BackupRepository {
  readonly #access: RepositoryAccess;
  #signal: AbortSignal | undefined;
  /** The snapshots that the latest `list` returned. */
  #parts: readonly Part[] = [];

  constructor(access: RepositoryAccess, signal?: AbortSignal) {
    this.#access = access;
    this.#signal = signal;
  }

  /** The complete backups of all clusters, newest first. Reading takes no lock, so the repository may be read-only. */
  async list(): Promise<readonly Backup[]> {
    const json = await text(this.#run(['snapshots', '--no-lock', '--json', '--tag=regent'], timeoutsMs.open));
    this.#parts = ((JSON.parse(json) ?? []) as readonly ResticSnapshot[]).flatMap(parsePart).toSorted((a, b) => b.order - a.order);
    return this.#complete();
  }

  /** Saves a backup. Creates the repository if it is missing, unless `mustExist` is set. */
  async save(
    cluster: ClusterIdentity,
    archive: ArchiveSource,
    readState: () => Promise<ClusterState>,
    { mustExist = false, isScheduled = false } = {},
  ): Promise<Backup> {
    await this.list().catch((error: unknown) =>
      hasCode(error, 'REGENT_NO_REPOSITORY') && !mustExist ? this.#create() : Promise.reject(error),
    );
    const { backup, archiveSha256 } = await this.#retry(() => this.#saveArchive({ ...cluster, isScheduled }, archive));
    const repository = this.#access.location;
    const state = await readState();
    const format = state.settings['logins'] === 'true' ? withLogins(formats.backup) : formats.backup;
    const manifest: Manifest = { format, regentVersion: version, repository, archiveSha256, ...state };
    await this.#retry(() => this.#upload(backup, manifestPath, () => [Buffer.from(JSON.stringify(manifest))]));
    if (!(await this.list()).some(({ id }) => id === backup.id))
      throw new RegentError('REGENT_BACKUP_REPOSITORY', `the new backup is missing from ${repository}`);
    return backup;
  }

  /** After `save`, deletes that cluster's expired backups and the remains of its failed ones. Returns the ids of the expired ones. */
  async expire(latest: Backup, keep: string, signal = this.#signal): Promise<readonly string[]> {
    this.#signal = signal;
    const complete = this.#complete();
    const expired = expiredBackups(complete, latest, keep).map(({ id }) => id);
    const isAbandoned = (backup: Backup): boolean =>
      isSameCluster(backup, latest) && backup.atMs < latest.atMs && !complete.some(({ id }) => id === backup.id);
    await this.#forget((backup) => expired.includes(backup.id) || isAbandoned(backup));
    return expired;
  }

  /**
   * Deletes a backup, and returns it.
   * @param owner only a backup of this cluster is found
   * @throws {RegentError} `REGENT_NO_BACKUP`
   */
  async remove(id: string, owner?: ClusterIdentity): Promise<Backup> {
    const backup = (await this.list()).find((each) => each.id === id && isSameCluster(each, owner ?? each));
    if (backup === undefined)
      throw new RegentError('REGENT_NO_BACKUP', `the repository has no backup "${id}"${owner === undefined ? '' : ' of this cluster'}`, {
        next: 'Pass a whole id from `./regent backup list`.',
      });
    await this.#forget((each) => each.id === id);
    return backup;
  }

  /**
   * Reads a backup's manifest.
   * @param backup from `list`
   */
  async readManifest(backup: Backup): Promise<Manifest> {
    return parseManifest(await text(this.#dump(backup, manifestPath)), backup.id);
  }

  /** Streams a backup's archive. Throws after the last chunk if the checksum differs. */
  async *readArchive(backup: Backup, { archiveSha256 }: Manifest): AsyncGenerator<Buffer> {
    const hash = createHash('sha256');
    for await (const chunk of this.#dump(backup, archivePath)) {
      hash.update(chunk);
      yield chunk;
    }
    if (hash.digest('hex') !== archiveSha256) throw damagedBackup(backup.id, 'its archive has the wrong checksum');
  }

  #complete(): readonly Backup[] {
    const byId = (wanted: string): ReadonlyMap<string, Backup> =>
      new Map(this.#parts.filter(({ path }) => path === wanted).map(({ backup }) => [backup.id, backup]));
    const archives = byId(archivePath);
    return [...byId(manifestPath).values()].filter(({ id }) => archives.has(id));
  }

  async #forget(isUnwanted: (backup: Backup) => boolean): Promise<void> {
    const ids = this.#parts.filter(({ backup }) => isUnwanted(backup)).map(({ snapshotId }) => snapshotId);
    if (ids.length > 0) await this.#retry(() => text(this.#run(['forget', '--quiet', '--prune', ...ids], timeoutsMs.prune)));
  }

  #dump({ id }: Backup, path: string): AsyncGenerator<Buffer> {
    const part = this.#parts.find((each) => each.backup.id === id && each.path === path);
    if (part === undefined) throw damagedBackup(id, `${path} is missing`);
    return this.#run(['dump', '--no-lock', '--quiet', part.snapshotId, path], timeoutsMs.transfer);
  }

  async #create(): Promise<void> {
    const { location } = this.#access;
    const entries = location.startsWith('/') ? await listUserFolder(location).catch(ignoreMissing) : [];
    if (entries.some((entry) => !repositoryEntries.includes(entry)))
      throw new UsageError(`${location} is neither empty nor a backup repository`, { next: 'Choose a new or empty folder.' });
    await text(this.#run(['init'], timeoutsMs.open));
  }

  /** Uploads the archive. Each attempt has its own id, so that a manifest never refers to the remains of an earlier one. */
  async #saveArchive(
    origin: ClusterIdentity & Pick<Backup, 'isScheduled'>,
    archive: ArchiveSource,
  ): Promise<{ backup: Backup; archiveSha256: string }> {
    const backup = { id: randomBytes(6).toString('hex'), ...origin, atMs: Date.now(), bytes: 0 };
    const hash = createHash('sha256');
    await this.#upload(backup, archivePath, async function* (signal) {
      for await (const chunk of archive(signal)) {
        hash.update(chunk);
        backup.bytes += chunk.length;
        yield chunk;
      }
    });
    return { backup, archiveSha256: hash.digest('hex') };
  }

  async #upload({ id, cluster, clusterId, atMs, bytes, isScheduled }: Backup, path: string, input: ArchiveSource): Promise<void> {
    const previous = this.#parts.find((part) => part.path === manifestPath && part.backup.cluster === cluster);
    const manifestTags = path === manifestPath ? `,bytes=${bytes},order=${Math.max(atMs, (previous?.order ?? 0) + 1)}` : '';
    const kindTag = isScheduled === true ? ',scheduled' : '';
    const tags = `regent,backup=${id},cluster=${cluster},cluster-id=${clusterId},at=${atMs}${kindTag}${manifestTags}`;
    const args = ['backup', '--quiet', '--force', '--stdin', `--stdin-filename=${path}`, `--host=${cluster}`, `--tag=${tags}`];
    await text(this.#run(args, timeoutsMs.transfer, input));
  }

  async #retry<T>(write: () => Promise<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await write();
      } catch (error) {
        if (!transientCodes.some((code) => hasCode(error, code)) || attempt === retryDelaysMs.length) throw error;
      }
      await delay(retryDelaysMs[attempt], undefined, { signal: this.#signal });
      // `restic unlock` removes only stale locks.
      await text(this.#run(['unlock'], timeoutsMs.open));
    }
  }

  #run(args: readonly string[], idleTimeoutMs: number, input?: ArchiveSource): AsyncGenerator<Buffer> {
    return restic(this.#access, args, { signal: this.#signal, idleTimeoutMs, ...(input !== undefined && { input }) });
  }
}

/** restic reports a folder that it cannot create or read, but would wait for one that hangs. */
const ignoreMissing = (error: unknown): Promise<readonly string[]> => (isHang(error) ? Promise.reject(error) : Promise.resolve([]));

const hasCode = (error: unknown, code: string): boolean => error instanceof RegentError && error.code === code;

/** Parses a restic snapshot as a part of a backup. Snapshots of other programs are ignored, and so never deleted. */
function parsePart({ id: snapshotId, paths: [path], tags }: ResticSnapshot): readonly Part[] {
  const tag = (name: string): string => tags.find((each) => each.startsWith(`${name}=`))?.slice(name.length + 1) ?? '';
  const backup = {
    id: tag('backup'),
    cluster: tag('cluster'),
    clusterId: tag('cluster-id'),
    atMs: Number(tag('at')),
    bytes: Number(tag('bytes')),
    isScheduled: tags.includes('scheduled'),
  };
  const isOurs = /^[0-9a-f]+$/.test(backup.id) && isClusterName(backup.cluster) && (path === archivePath || path === manifestPath);
  return isOurs && backup.atMs > 0 ? [{ snapshotId, path, backup, order: Number(tag('order')) || backup.atMs }] : [];
}
