/**
 * A write-ahead journal of a local cluster's changes to the host, so that a later `up` or `down` can undo them, even after a crash. Entries
 * are undone in reverse order, and undoing one is idempotent.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryCommand } from '../../../util/process.ts';
import { removeCgroups } from './cgroups.ts';
import { clusterPaths } from '../description.ts';
import { removeNftRules } from '../../../adapters/nftables.ts';
import { removeFirewalldSetting, type FirewalldSetting } from './firewalld.ts';
import { removeFolder, unmountUnder } from './mounts.ts';
import { terminateProcesses, processesIn } from './processes.ts';
import { stopSupervisors } from './services.ts';
import { attempt } from '../../../util/attempt.ts';

export type Entry =
  /** `keep` marks user data, which only a purge deletes. */
  | { readonly kind: 'folder'; readonly path: string; readonly keep?: boolean }
  | { readonly kind: 'mount'; readonly path: string }
  | { readonly kind: 'netns'; readonly name: string }
  | { readonly kind: 'link'; readonly name: string }
  /** Arguments of iptables after `-I` or `-D`. */
  | { readonly kind: 'rule'; readonly args: readonly string[] }
  /** All rules with that comment in a chain of nftables. */
  | { readonly kind: 'nftRule'; readonly family: string; readonly table: string; readonly chain: string; readonly comment: string }
  | { readonly kind: 'nftTable'; readonly family: string; readonly name: string }
  | ({ readonly kind: 'firewalld' } & FirewalldSetting)
  /** A top-level cgroup of the cluster. */
  | { readonly kind: 'cgroup'; readonly name: string }
  | { readonly kind: 'services'; readonly folder: string };

export class Journal {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  get entries(): readonly Entry[] {
    return [...this.#read()].flatMap((line) => parseEntry(line) ?? []);
  }

  /** Records a resource before it is created. Duplicates are ignored. */
  note(entry: Entry): void {
    const lines = this.#read();
    const line = JSON.stringify(entry);
    if (lines.has(line)) return;
    mkdirSync(dirname(this.#file), { recursive: true });
    // The leading newline terminates a line that a killed writer left incomplete.
    appendFileSync(this.#file, lines.size > 0 ? `\n${line}\n` : `${line}\n`);
  }

  /** Undoes all entries, newest first, except `sparedFolder`. */
  async undo(purge: boolean, sparedFolder?: string): Promise<void> {
    for (const entry of this.entries.toReversed()) if (entry.kind !== 'folder' || entry.path !== sparedFolder) await undo(entry, purge);
  }

  /** Deletes the journal. Call it only once all its resources are known to be gone. */
  forget(): void {
    rmSync(this.#file, { force: true });
  }

  #read(): ReadonlySet<string> {
    return new Set(existsSync(this.#file) ? readFileSync(this.#file, 'utf8').match(/[^\n]+/g) : []);
  }
}

/** A cluster's journal. It is in the state folder, which survives a reboot. */
export const journalOf = (name: string): Journal => new Journal(join(clusterPaths(name).state, 'journal.jsonl'));

/** Parses a journal line; `null` if the writer was killed in mid-line, in which case the resource was never created. */
const parseEntry = (line: string): Entry | null => attempt(() => JSON.parse(line) as Entry);

async function undo(entry: Entry, purge: boolean): Promise<void> {
  switch (entry.kind) {
    case 'services':
      await stopSupervisors(entry.folder);
      return;
    case 'netns': {
      const path = join('/var/run/netns', entry.name);
      if (!existsSync(path)) return;
      await terminateProcesses(() => processesIn(path));
      await tryCommand('ip', ['netns', 'delete', entry.name]);
      return;
    }
    case 'link':
      if (existsSync(join('/sys/class/net', entry.name))) await tryCommand('ip', ['link', 'delete', entry.name]);
      return;
    case 'rule':
      // The entry does not say which program added the rule.
      for (const program of ['iptables-nft', 'iptables'])
        if ((await tryCommand(program, ['-w', '5', '-D', ...entry.args])).exitCode === 0) break;
      return;
    case 'nftRule':
      await removeNftRules(entry);
      return;
    case 'nftTable':
      await tryCommand('nft', ['delete', 'table', entry.family, entry.name]);
      return;
    case 'firewalld':
      await removeFirewalldSetting(entry);
      return;
    case 'mount':
      await unmountUnder(entry.path);
      return;
    case 'cgroup':
      removeCgroups(entry.name);
      return;
    case 'folder':
      if (purge || entry.keep !== true) await removeFolder(entry.path);
      return;
    default:
      // Another version wrote this entry. The sweep that follows in `down` removes the resource.
      return;
  }
}
