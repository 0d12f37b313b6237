/**
 * The GlusterFS volume and mount options that the share's consistency guarantee rests on.
 *
 * Bricks keep their I/O threads. `iot-pass-through` saves about a tenth of the CPU time, but a slow disk could then delay pings and
 * disconnect clients.
 */

/**
 * The kernel revalidates names and attributes on every access, and drops a file's cached pages if its size or mtime changed. Direct I/O
 * would be coherent too, but it rules out shared mmap.
 */
export const mountOptions: readonly string[] = [
  // Off unless given, although `glusterfs --help` lists it as the default.
  '--auto-invalidation=yes',
  '--attribute-timeout=0',
  '--entry-timeout=0',
  '--negative-timeout=0',
];

/** The values of `share-cache`. */
export type ShareCache = 'off' | '1s';

/** With `1s`, the longest time for which a change may be hidden from another host. */
export const staleLimitMs = 1_000;

/**
 * Far below that limit, because Jupyter waits this long after a failover and after a save that a kernel on another host may read. A longer
 * time saves few requests. regent_jupyter/container/name_cache.py has the wait.
 */
export const nameCacheSeconds = 0.15;

/**
 * For one of several clients. Only names are cached: with a cached size, the kernel would truncate what it reads. There is no
 * write-behind, because GlusterFS lets an unlock overtake the writes that it holds back.
 */
export const nameCachingMountOptions: readonly string[] = [
  '--auto-invalidation=yes',
  '--attribute-timeout=0',
  `--entry-timeout=${nameCacheSeconds}`,
  '--negative-timeout=0',
  // The client checks permissions. The kernel would fetch the attributes of each folder in every path to do so.
  '--acl',
];

/** Drops the connection to an unreachable peer after 3 s. The peer's kernel answers these probes, so a busy peer stays connected. */
const deadPeerDetection = (side: 'client' | 'server'): Readonly<Record<string, string>> => ({
  [`${side}.tcp-user-timeout`]: '3',
  [`${side}.keepalive-time`]: '1',
  [`${side}.keepalive-interval`]: '1',
  [`${side}.keepalive-count`]: '2',
});

const replicationOptions = (replicas: number): Readonly<Record<string, string>> => ({
  // With three replicas, the volume survives the loss of one. After losing two it refuses reads and writes, to prevent split brain.
  'cluster.quorum-type': replicas > 2 ? 'auto' : 'none',
  // A brick can lose an acknowledged rename, or apply one to an outdated file. The two bricks that agree win, as every acknowledged change
  // has reached two. Otherwise the file would be unreadable.
  'cluster.favorite-child-policy': replicas > 2 ? 'majority' : 'none',
  'cluster.self-heal-daemon': 'on',
  // The self-heal daemon repairs a returning brick. These options let a client also heal a file that it opens before then.
  'cluster.data-self-heal': 'on',
  'cluster.metadata-self-heal': 'on',
  'cluster.entry-self-heal': 'on',
  'cluster.heal-timeout': '30',
});

export interface Volume {
  /** The size of each brick's disk. */
  readonly brickDisksMib: readonly number[];
  /** The addresses that may mount it. */
  readonly clients: readonly string[];
}

/** Returns the GlusterFS volume's options. `up` also applies these to an existing volume. */
export function volumeOptions({ brickDisksMib, clients }: Volume): Readonly<Record<string, string>> {
  const replicas = brickDisksMib.length;
  return {
    // The number of seconds for which a lost brick blocks clients. The default is 42.
    'network.ping-timeout': '4',
    ...deadPeerDetection('client'),
    // A brick releases a client's locks when it drops the connection.
    ...deadPeerDetection('server'),
    // A process that lost its lock in this way gets an error on that file descriptor instead of writing without the lock.
    'client.strict-locks': 'on',
    // GlusterFS refuses these for a volume with one brick.
    ...(replicas > 1 && replicationOptions(replicas)),
    // Disable client caching, so that a write on one agent is immediately visible on the others.
    'performance.quick-read': 'off',
    'performance.io-cache': 'off',
    'performance.read-ahead': 'off',
    'performance.readdir-ahead': 'off',
    'performance.open-behind': 'off',
    // `close` waits for the writes, and reports their errors.
    'performance.flush-behind': 'off',
    'performance.write-behind': 'off',
    // With a timeout of 0 md-cache serves nothing. It invalidates cached pages when ctime changes, which covers an overwrite that
    // preserves size and mtime (`cp -p`).
    'performance.stat-prefetch': 'on',
    'performance.md-cache-timeout': '0',
    'performance.global-cache-invalidation': 'on',
    // That invalidation is asynchronous. If a read's own check for changes triggers it, the kernel skips the check, and can read a page
    // that is not dropped yet. So the bricks trigger it with the write, in every client that has used the file in the last 10 minutes.
    'features.cache-invalidation': 'on',
    'features.cache-invalidation-timeout': '600',
    'performance.cache-invalidation': 'on',
    // Containers can route to the agents' network, so allow only the agents' own addresses to mount.
    'auth.allow': clients.join(','),
    // Leaves the host 2 GiB, or a tenth of the smallest disk if that is less.
    'storage.reserve': `${Math.floor(Math.min(2_048, ...brickDisksMib.map((size) => size / 10)))}MB`,
    'diagnostics.brick-log-level': 'WARNING',
    'diagnostics.client-log-level': 'WARNING',
  };
}
