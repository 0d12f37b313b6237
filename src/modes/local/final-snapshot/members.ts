/** Polls and snapshots the etcd members of a local cluster of any release, without its daemon. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { snapshotKey } from '../../../adapters/store/key-file.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import type { MemberProgress, Survey } from '../../../domain/etcd/snapshot-source.ts';
import type { Snapshot } from '../../../domain/etcd/snapshots.ts';
import type { LocalCluster } from '../description.ts';
import { keyPath } from '../access/cluster-files.ts';
import { openRootShells, type RootShell } from './root-shells.ts';

const snapshotsKept = 12;
const commandTimeoutMs = 20_000;
const saveTimeoutMs = 120_000;

export interface Saved {
  /** The newest snapshot contains every write up to this revision. */
  readonly revision: bigint;
  /** Newest first. */
  readonly snapshots: readonly Snapshot[];
  /** The file that was written; `null` if none was, or if another snapshot finished meanwhile. */
  readonly file: string | null;
}

export interface Members {
  survey(): Promise<Survey>;
  /** Resumes or starts these members, as far as possible. */
  wake(ids: readonly string[]): Promise<void>;
  /** Stops Jupyter and its kernels gracefully, as far as possible. */
  stopJupyter(): Promise<void>;
  /** Cancels the snapshots that these members are taking, as far as possible, and then lists the finished ones, newest first. */
  cancelSnapshots(sources: readonly MemberProgress[]): Promise<readonly Snapshot[]>;
  /**
   * Saves a snapshot from the first source that can write to the share.
   *
   * @param mayLag whether the sources may be behind the newest snapshot, which then remains the newest
   * @throws {RegentError} `REGENT_SNAPSHOT_FAILED`
   */
  save(sources: readonly MemberProgress[], mayLag: boolean): Promise<Saved>;
}

export async function openMembers(cluster: LocalCluster): Promise<Members> {
  const script = readFileSync(join(import.meta.dirname, 'member.py'), 'utf8');
  const input = `${snapshotKey(keyPath(cluster.name))}\n`;
  const shells = await openRootShells(cluster);
  if (shells.length === 0) throw new RegentError('REGENT_SNAPSHOT_FAILED', 'no container is reachable through Docker or SSH');

  async function run(shell: RootShell, args: readonly string[], timeoutMs = commandTimeoutMs): Promise<string> {
    const { exitCode, stdout, stderr } = await shell.run(['/usr/bin/python3', '-ISEB', '-c', script, ...args], { input, timeoutMs });
    if (exitCode === 0) return stdout;
    throw new Error(exitCode === -1 ? 'the command timed out' : (stderr.trim().split('\n').at(-1) ?? '').slice(0, 300));
  }

  async function poll(shell: RootShell): Promise<readonly MemberProgress[]> {
    const status = JSON.parse(await run(shell, ['status'])) as {
      revision: string;
      term: string;
      clusterId: string;
      isLeader: boolean;
    } | null;
    return status === null ? [] : [{ ...status, id: shell.id, revision: BigInt(status.revision), term: BigInt(status.term) }];
  }

  async function saveFrom(shell: RootShell, revision: bigint, mayLag: boolean): Promise<Saved> {
    const existing = JSON.parse(await run(shell, ['list'])) as readonly Snapshot[];
    const [newest] = existing;
    if (mayLag && newest?.isFormer === false && BigInt(newest.revision) > revision) return { revision, snapshots: existing, file: null };
    // Wait for the next second, because snapshots are ordered by a timestamp in whole seconds.
    if (newest !== undefined) await delay(Math.max(0, Math.min(1_000, Date.parse(newest.takenAt) + 1_000 - Date.now())));
    const snapshots = JSON.parse(await run(shell, ['save', String(snapshotsKept)], saveTimeoutMs)) as readonly Snapshot[];
    const [added, another] = snapshots.filter(({ file }) => !existing.some((old) => old.file === file));
    return { revision, snapshots, file: another === undefined ? (added?.file ?? null) : null };
  }

  return {
    async survey() {
      const results = await Promise.all(shells.map((shell) => poll(shell).catch(() => null)));
      return {
        responding: results.flatMap((result) => result ?? []),
        unresponsive: shells.filter((_, k) => results[k] === null).map(({ id }) => id),
      };
    },

    async wake(ids) {
      const wake = async (shell: RootShell): Promise<void> => {
        await shell.unpause?.();
        await run(shell, ['wake']);
      };
      await Promise.allSettled(shells.filter(({ id }) => ids.includes(id)).map(wake));
    },

    async stopJupyter() {
      const stop = ['sv', '-w', '5', 'force-stop', 'jupyter'];
      for (const command of [stop, ['/usr/lib/regent/kernels', 'end']])
        await Promise.allSettled(shells.map((shell) => shell.run(command, { input: '', timeoutMs: commandTimeoutMs })));
    },

    async cancelSnapshots(sources) {
      const selected = shells.filter((shell) => sources.some(({ id }) => id === shell.id));
      await Promise.allSettled(selected.map((shell) => run(shell, ['cancel'])));
      for (const shell of selected) {
        const listed = await run(shell, ['list']).catch(() => null);
        if (listed !== null) return JSON.parse(listed) as readonly Snapshot[];
      }
      return [];
    },

    async save(sources, mayLag) {
      const failures: string[] = [];
      for (const { id, revision } of sources) {
        const shell = shells.find((candidate) => candidate.id === id);
        try {
          if (shell !== undefined) return await saveFrom(shell, revision, mayLag);
        } catch (error) {
          failures.push(`the snapshot failed in container ${id}: ${errorMessageOf(error)}`);
        }
      }
      throw new RegentError('REGENT_SNAPSHOT_FAILED', failures[0] ?? 'no etcd member responds');
    },
  };
}
