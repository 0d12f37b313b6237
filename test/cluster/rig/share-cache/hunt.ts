/** Workloads that look for stale data on a bare volume. */
import { join } from 'node:path';
import { checkDirectory, type Change, type ChangeCall, type ReadCall } from '../../../../src/operations/verify/chaos/file-model.ts';
import type { Volume } from './volume.ts';

type Planned = Change & { readonly keep?: 'linked' | 'open' };

/** Every kind of change. Sizes repeat, because a new size alone invalidates cached pages. */
export const everyChange: readonly Planned[] = [
  { kind: 'overwrite', file: 'a', data: 'v1' },
  { kind: 'overwrite', file: 'a', data: 'v2' },
  { kind: 'replace', file: 'a', data: 'v3' },
  { kind: 'replace', file: 'a', data: 'v4', keep: 'linked' },
  { kind: 'replace', file: 'a', data: 'v5', keep: 'open' },
  { kind: 'rename', file: 'a', to: 'b' },
  { kind: 'overwrite', file: 'a', data: 'v6' },
  { kind: 'append', file: 'b', data: ' and more' },
  { kind: 'truncate', file: 'b', size: 4 },
  { kind: 'delete', file: 'a' },
];

/** Applies the changes, and resolves to the violations in the folder's whole history. */
export type Hunt = (planned: readonly Planned[]) => Promise<readonly string[]>;

/** Creates the folder. `staleMs` is how long a cache may hide a change of a name. */
export async function createHunt(volume: Volume, folder: string, shares: readonly string[], staleMs = 0): Promise<Hunt> {
  const views = shares.map((share) => join(share, folder));
  await volume.sh(`mkdir ${views[0]}`);
  const [changes, reads]: [ChangeCall[], ReadCall[]] = [[], []];
  return async (planned) => {
    const output = await volume.run(
      'python3',
      '-IBS',
      join(import.meta.dirname, 'hunt.py'),
      JSON.stringify(planned),
      `${staleMs}`,
      ...views,
    );
    const history = JSON.parse(output) as { changes: ChangeCall[]; reads: ReadCall[] };
    changes.push(...history.changes);
    reads.push(...history.reads);
    return checkDirectory(changes, reads, staleMs).map(({ kind, detail }) => `${kind}: ${detail}`);
  };
}

/** Increments a counter through every share at once, in a file that stays open and is never synced. Resolves to its final value. */
export async function countUnderLock(volume: Volume, shares: readonly string[], times: number): Promise<number> {
  const count = [
    'import fcntl, os, sys',
    'f = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)',
    `for _ in range(${times}):`,
    '    fcntl.lockf(f, fcntl.LOCK_EX)',
    '    value = int(os.pread(f, 4, 0) or 0)',
    // A client that holds writes back is still busy with these when the lock is released.
    '    for page in range(1, 5): os.pwrite(f, b"x", page << 13)',
    '    os.pwrite(f, b"%04d" % (value + 1), 0)',
    '    fcntl.lockf(f, fcntl.LOCK_UN)',
  ].join('\n');
  await volume.sh(`printf 0000 >${shares[0]}/counter`);
  await Promise.all(shares.map((share) => volume.run('python3', '-IBS', '-c', count, `${share}/counter`)));
  return Number(await volume.sh(`head -c 4 ${shares[0]}/counter`));
}
