/** What the active daemon tells the serving Jupyter, whose status bar cannot ask the control plane. server/status.py reads it. */
export interface DaemonReport {
  /** `ClusterStatus.whole`. */
  readonly isHealthy: boolean;
  readonly isPaused: boolean;
  readonly replicas: Replicas;
  /** `names` lists the first few failing jobs. `isBlocked` means that no job can start. */
  readonly jobs?: { readonly failing: number; readonly names: readonly string[]; readonly isBlocked: boolean };
}

/** The replicas of the share. `null` if the operator provides the share, and `unknown` if they could not be probed. */
export type Replicas = { readonly online: number; readonly total: number } | 'unknown' | null;

export const replicasOf = (areOnline: readonly boolean[]): Replicas => ({
  online: areOnline.filter(Boolean).length,
  total: areOnline.length,
});
