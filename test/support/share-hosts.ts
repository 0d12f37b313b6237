/** Hosts for the share test, each of which is a mount namespace on this machine. */
import { spawn } from 'node:child_process';
import type { ShareHost } from '../../src/modes/servers/share-test/probe.ts';

export function hostsWith(share: string, folders: readonly string[]): readonly ShareHost[] {
  const bind = ['--mount', 'sh', '-ec', '[ "$1" = "$0" ] || mount --no-mtab --bind "$1" "$0"; shift; exec "$@"', share];
  return folders.map((folder, position) => ({
    label: `host${position + 1}`,
    spawn: (argv) => spawn('unshare', [...bind, folder, ...argv]),
  }));
}
