/**
 * How the host's user and group ids appear in the notebook folder's mount. Both maps cover every id, because not even root can back up a
 * file of an unmapped owner.
 */

interface Group {
  readonly name: string;
  readonly gid: number;
}

/** The host's ids of a notebook folder. Without `groups`, no gid is shifted. */
export interface FolderIds {
  readonly uid: number;
  readonly gid: number;
  readonly groups?: readonly Group[];
}

/** The uid and gid of the containers' user. */
export const containerId = 1_000;
const idCount = 2 ** 32 - 1;
/**
 * The gids below `shiftedGids` appear with `gidOffset` added, above the ranges that SSSD and systemd allocate. The owner's groups therefore
 * match no group of the image or the share. Shifting a whole range keeps the map within the kernel's size limit for any number of groups,
 * and keeps the gids that the history has recorded valid when the owner joins or leaves one.
 */
const shiftedGids = 40_000_000;
const gidOffset = 2_100_000_000;

function swapWithContainerId(id: number, own: number): number {
  if (id === own) return containerId;
  return id === containerId ? own : id;
}

function shift(gid: number): number {
  const isShifted = (low: number): boolean => low > 0 && low < shiftedGids && low !== containerId;
  if (isShifted(gid)) return gid + gidOffset;
  return isShifted(gid - gidOffset) ? gid - gidOffset : gid;
}

export type AccountKind = 'users' | 'groups';

export function idInContainer({ uid, gid, groups }: FolderIds, kind: AccountKind, id: number): number {
  if (kind === 'users') return swapWithContainerId(id, uid);
  return groups === undefined ? swapWithContainerId(id, gid) : shift(swapWithContainerId(id, gid));
}

/** Reverses `idInContainer`. The swap and the shift each undo themselves. */
export function idOnHost({ uid, gid, groups }: FolderIds, kind: AccountKind, id: number): number {
  return kind === 'users' ? swapWithContainerId(id, uid) : swapWithContainerId(groups === undefined ? id : shift(id), gid);
}

/** Returns the owner's groups with the gids that containers see. It omits any that could be a group of the image, such as root. */
export function containerGroups({ gid: own, groups = [] }: FolderIds): readonly Group[] {
  return groups.map(({ name, gid }) => ({ name, gid: shift(swapWithContainerId(gid, own)) })).filter(({ gid }) => gid >= shiftedGids);
}

/** Formats a map as user_namespaces(7) requires. `map` must add a constant between any two `boundaries`. */
function formatMap(map: (id: number) => number, boundaries: readonly number[]): string {
  const starts = [...new Set([0, containerId, ...boundaries].flatMap((id) => [id, id + 1]))].toSorted((a, b) => a - b);
  return starts.map((start, k) => (start < idCount ? `${start} ${map(start)} ${(starts[k + 1] ?? idCount) - start}\n` : '')).join('');
}

/** Returns the uid map and the gid map. Both are empty for a folder of 1000:1000 whose groups are not mapped. */
export function idMaps(folder: FolderIds): readonly [string, string] {
  const { uid, gid, groups } = folder;
  if (uid === containerId && gid === containerId && groups === undefined) return ['', ''];
  return [
    formatMap((id) => idInContainer(folder, 'users', id), [uid]),
    formatMap((id) => idInContainer(folder, 'groups', id), [gid, shiftedGids, gidOffset, gidOffset + containerId, gidOffset + shiftedGids]),
  ];
}
