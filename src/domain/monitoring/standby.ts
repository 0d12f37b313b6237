/** A daemon that waits while another one is active. It has not loaded the cluster's state. */
import { RegentError } from '../errors.ts';

export interface Standby {
  /** `null` if the active daemon has not recorded it. */
  readonly activeHost: string | null;
  readonly activePid: number;
}

export const describeActiveDaemon = ({ activeHost, activePid }: Standby): string =>
  `the daemon on ${activeHost ?? 'an unknown host'} (pid ${activePid})`;

export const describeStandby = (standby: Standby): string => `this daemon is standing by for ${describeActiveDaemon(standby)}`;

export const standbyAdvice = "Run the command on the active daemon's host, or pass --endpoint and --credentials.";

/** @throws {RegentError} `REGENT_NOT_NOW` for a standby */
export function requireActive(standby: Standby | undefined): void {
  if (standby !== undefined) throw new RegentError('REGENT_NOT_NOW', describeStandby(standby), { next: standbyAdvice });
}
