/** Shares, repositories and the image's archiver, for backup tests without a cluster. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterState } from '../../../src/adapters/backup/manifest.ts';
import { pythonDirectory } from '../../../src/host/image/image.ts';

const scratch = mkdtempSync(join(tmpdir(), 'regent-backup-'));
process.on('exit', () => execFileSync('sh', ['-c', 'chmod -R u+rwx "$0"; rm -rf "$0"', scratch]));

export const newFolder = (): string => mkdtempSync(join(scratch, 'folder-'));
export const cluster = { cluster: 'lab', clusterId: 'aa' };
export const emptyState = (): Promise<ClusterState> =>
  Promise.resolve({ deployment: 'run', keyFile: '', secrets: {}, settings: {}, settingFiles: {}, addresses: {}, tlsFiles: {} });

export function sampleFiles(action: 'create' | 'list', share: string): string {
  return execFileSync('bash', [join(import.meta.dirname, 'sample-files.sh'), action], { cwd: share, encoding: 'utf8' });
}

/** The arguments of `unshare` that archive a folder as a container does. */
export function archiver(share: string, { isMounted = true, wrapper = '' } = {}): readonly string[] {
  const snapshot = newFolder();
  mkdirSync(join(snapshot, '.regent/snapshots'), { recursive: true });
  writeFileSync(join(snapshot, '.regent/snapshots/new.db'), 'keys');
  const python =
    'from regent_jupyter.backup.archive import *; enter_share(sys.argv[1]); print(write_archive(sys.argv[2]), file=sys.stderr)';
  const script = `${isMounted ? 'mount --bind "$1" "$1" &&' : ''} PYTHONPATH=$3 exec ${wrapper} python3 -B -c "$0" "$1" "$2"`;
  return ['--mount', 'sh', '-c', script, python, share, snapshot, join(pythonDirectory, 'src')];
}

export function archiveOf(...given: Parameters<typeof archiver>): Buffer {
  return execFileSync('unshare', archiver(...given), { maxBuffer: Infinity, stdio: 'pipe' });
}

/** Defines the shell function `attributes`, which runs attributes.py. */
export const attributesFunction = `attributes() { python3 -IBS ${join(import.meta.dirname, 'attributes.py')} "$@"; }`;
