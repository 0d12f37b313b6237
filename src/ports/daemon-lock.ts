export interface LockListener {
  /** Called if a write or an audit finds that another daemon has taken the lock. */
  readonly onLost: (why: string) => void;
  /** Called after restoring keys of the cluster that another program deleted or corrupted. */
  readonly onRestored: (keys: readonly string[]) => void;
}

/** The key in the infra etcd that makes one daemon active, and the leases that keep it. The `daemonLease` statechart drives it. */
export interface DaemonLock {
  /** The monotonic clock that `holdsLease` reads, in milliseconds. */
  now(): number;
  /** Resolves to the id of a new lease. */
  grant(ttlMs: number): Promise<string>;
  /** Resolves to the lease's time to live in milliseconds, or to 0 if it has expired. Default timeout: that of the store's other calls. */
  renew(lease: string, timeoutMs?: number): Promise<number>;
  /** Takes the lock under this lease. Resolves to false if another daemon holds it. */
  take(lease: string): Promise<boolean>;
  /** Takes the lock again, under a new lease. Resolves to false if another daemon has been active since `take`. */
  retake(lease: string): Promise<boolean>;
  /** Attaches the held lock to this lease, without changing its holder. Rejects unless that is confirmed. */
  attach(lease: string): Promise<void>;
  /** Resolves when the lock may be free, or on abort. */
  awaitRelease(signal: AbortSignal): Promise<void>;
  /** Allows writes under the lock that was taken, and makes `holdsLease` true until that time. */
  hold(lease: string, untilMs: number): void;
  /** Refuses writes, and makes `holdsLease` false, until the lock is taken and held again. */
  drop(): void;
  /** Sets the only listener. */
  listen(listener: LockListener): void;
}
