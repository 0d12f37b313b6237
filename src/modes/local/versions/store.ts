/**
 * The immutable copies of Regent that local clusters run from, below the state root:
 *
 *     .versions/ID          a copy, which appears and disappears by a rename
 *     .versions/NAME@ID     a pin: the cluster NAME needs that copy
 *     NAME/current          a link to the copy that the cluster runs, and starts from at boot
 *
 * Pins are outside the state folders, because the disk of a stopped cluster may be unmounted. Every change holds one lock.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { MachineError, errorMessageOf } from '../../../domain/errors.ts';
import { formats } from '../../../domain/formats.ts';
import { command } from '../../../util/process.ts';
import { stateRoot } from '../description.ts';
import { withLock } from '../../../util/lock.ts';
import { addPage, copyInstallation, idOf, type Installation } from '../../../host/versions/contents.ts';
import { manifestFile, readManifest, type Manifest } from '../../../host/versions/manifest.ts';

const syncedFile = '.cache/synced';
const lockWaitMs = 300_000;

const bootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();

export class VersionStore {
  readonly #root: string;
  readonly #folder: string;
  readonly #lockFolder: string | undefined;

  constructor(root: string, lockFolder?: string) {
    this.#root = root;
    this.#folder = join(root, '.versions');
    this.#lockFolder = lockFolder;
  }

  path(id: string): string {
    return join(this.#folder, id);
  }

  link(name: string): string {
    return join(this.#root, name, 'current');
  }

  current(name: string): Manifest | null {
    return readManifest(this.link(name));
  }

  /**
   * Creates the copy unless it exists, and pins it for the cluster, whose state folder must exist.
   *
   * @throws {MachineError} if the disk is full, or the installation no longer has that id
   */
  add(name: string, id: string, installation: Installation): Promise<void> {
    return this.#locked(() => {
      mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
      if (installation.root !== this.path(id) && !this.#isIntact(id)) this.#create(id, installation);
      addPage(installation, this.path(id));
      writeFileSync(this.path(`${name}@${id}`), '');
    });
  }

  /** Adds a folder of the cache to a pinned copy that lacks it. Nothing edits such a folder, so they can share its files. */
  addCached(id: string, folder: string): Promise<void> {
    return this.#locked(async () => {
      const [partial, target] = [this.path('.partial'), join(this.path(id), '.cache', basename(folder))];
      if (existsSync(target)) return;
      const copy = (method: string): Promise<string> => {
        this.#remove('.partial');
        return command('cp', ['--archive', method, folder, partial], { timeoutMs: lockWaitMs });
      };
      await copy('--link').catch(() => copy('--reflink=auto'));
      await command('sync', ['--file-system', partial], { timeoutMs: lockWaitMs });
      renameSync(partial, target);
    });
  }

  /** Writes a pinned copy to disk. This can take seconds, and matters only if the copy must start a cluster at boot. */
  async sync(id: string): Promise<void> {
    await command('sync', ['--file-system', this.path(id)], { timeoutMs: lockWaitMs });
    writeFileSync(join(this.path(id), syncedFile), '');
  }

  /** Makes a pinned copy the cluster's current one. */
  select(name: string, id: string): void {
    const partial = `${this.link(name)}.partial`;
    rmSync(partial, { force: true });
    symlinkSync(this.path(id), partial);
    renameSync(partial, this.link(name));
  }

  /** Unpins all but the cluster's current copy, and deletes the copies that no cluster needs. */
  collect(name: string): Promise<void> {
    return this.#locked(() => {
      if (!existsSync(this.#folder)) return;
      const entries = readdirSync(this.#folder);
      const needed = entries.flatMap((entry) => {
        const [cluster = '', id] = entry.split('@');
        const isPinned = cluster === name ? id === this.current(name)?.id : existsSync(join(this.#root, cluster));
        return id !== undefined && isPinned ? [entry, id] : [];
      });
      for (const entry of entries) if (!needed.includes(entry)) this.#remove(entry);
      if (needed.length === 0) rmdirSync(this.#folder);
    });
  }

  /** A power cut may have truncated the files of a copy that was never synced. */
  #isIntact(id: string): boolean {
    const manifest = readManifest(this.path(id));
    return manifest !== null && (manifest.bootId === bootId() || existsSync(join(this.path(id), syncedFile)));
  }

  #create(id: string, installation: Installation): void {
    const partial = this.path('.partial');
    this.#remove('.partial');
    try {
      copyInstallation(installation, partial);
      if (idOf(partial) !== id) throw new Error('its files changed during this command');
      writeFileSync(join(partial, manifestFile), JSON.stringify({ id, formats, bootId: bootId() } satisfies Manifest));
    } catch (cause) {
      this.#remove('.partial');
      throw new MachineError(`cannot copy ${installation.root} to ${this.#folder}: ${errorMessageOf(cause)}`, {
        cause,
        next: 'Fix the cause, then run the same command again.',
      });
    }
    this.#remove(id);
    renameSync(partial, this.path(id));
  }

  #remove(entry: string): void {
    const trash = this.path('.trash');
    rmSync(trash, { recursive: true, force: true });
    if (existsSync(this.path(entry))) renameSync(this.path(entry), trash);
    rmSync(trash, { recursive: true, force: true });
  }

  #locked(work: () => void | Promise<void>): Promise<void> {
    return withLock('the installed versions', lockWaitMs, () => Promise.resolve(work()), this.#lockFolder);
  }
}

export const versions: VersionStore = new VersionStore(stateRoot);
