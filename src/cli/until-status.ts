/** Waiting for what the daemon says of the cluster. */
import { RegentError } from '../domain/errors.ts';
import { hint } from '../domain/hint.ts';
import type { ClusterStatus } from '../domain/status.ts';
import { readCluster, socketPath } from './cluster-files.ts';
import { patientMs, readStatus } from './daemon-client.ts';

const lookEveryMs = 250;

/** @throws {RegentError} `REGENT_NO_DAEMON` where none answers, or there is no such cluster */
export async function readStatusOf(name: string): Promise<ClusterStatus> {
  readCluster(name);
  const status = await readStatus(socketPath(name), patientMs);
  if (status !== null) return status;
  throw new RegentError('REGENT_NO_DAEMON', `the daemon of ${name} does not answer`, { next: `Look at ${hint('logs daemon', name)}.` });
}

/** The first status of which `done` says so; what `done` throws ends the waiting. */
export async function untilStatus(name: string, done: (status: ClusterStatus) => boolean): Promise<ClusterStatus> {
  for (;;) {
    const status = await readStatusOf(name);
    if (done(status)) return status;
    await new Promise((resolve) => setTimeout(resolve, lookEveryMs));
  }
}
