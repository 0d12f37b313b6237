/** Reads the groups of the folder's owner from the host's account database, which may be a directory service. */
import { tryCommand } from '../../../util/process.ts';
import type { HostGroup } from '../description.ts';

const lookup = { timeoutMs: 10_000 };

/** Returns the user's groups other than root and `folderGid`. A uid without an account has none. */
export async function readOtherGroups(uid: number, folderGid: number): Promise<readonly HostGroup[]> {
  const { stdout: listed } = await tryCommand('id', ['-G', String(uid)], lookup);
  const gids = [...new Set(listed.match(/\d+/g))].map(Number).filter((gid) => gid !== 0 && gid !== folderGid);
  if (gids.length === 0) return [];
  const { stdout } = await tryCommand('getent', ['group', ...gids.map(String)], lookup);
  const entries = stdout.split('\n').map((line) => line.split(':'));
  return gids.map((gid) => ({ name: entries.find((entry) => Number(entry[2]) === gid)?.[0] ?? `host-${gid}`, gid }));
}
