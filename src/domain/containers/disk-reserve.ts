/**
 * The reserve of a disk that holds both a local cluster's share and its state. The reserve is space and inodes that Regent holds while the
 * disk has room. When the disk fills, Regent first blocks the users' writes, and then releases the reserve for the cluster's own.
 */
const mib = 1024 ** 2;

export interface Space {
  readonly bytes: number;
  /** `Infinity` for a file system that has no such limit. */
  readonly inodes: number;
}

/** Enough for every etcd member to allocate its next log segment. */
const floor: Space = { bytes: 256 * mib, inodes: 1_000 };
/** Keeps the cluster's own writes from blocking and unblocking the users in turn. */
const margin: Space = { bytes: 32 * mib, inodes: 200 };

export const reserveFor = (diskBytes: number): Space => ({ bytes: Math.floor(Math.min(1024 * mib, diskBytes / 10)), inodes: 2_000 });

/** The free space at which blocked writes are allowed again. */
export const neededToUnblock = (reserve: Space): Space => ({
  bytes: reserve.bytes + floor.bytes + margin.bytes,
  inodes: reserve.inodes + floor.inodes + margin.inodes,
});

export interface ReserveState {
  readonly isHeld: boolean;
  readonly isBlocked: boolean;
}

/** `hold`: take the reserve, and then allow writes. `release`: block writes, and then free the reserve. */
export function decideOnReserve(free: Space, reserve: Space, { isHeld, isBlocked }: ReserveState): 'hold' | 'release' | 'none' {
  const needed = isHeld ? floor : neededToUnblock(reserve);
  if (free.bytes >= needed.bytes && free.inodes >= needed.inodes) return isHeld && !isBlocked ? 'none' : 'hold';
  return isBlocked && !isHeld ? 'none' : 'release';
}
