/** What is worth a notification, and its wording. */
import { countedRuns, isFailure, reportPathOf, verdictOf } from '../jobs/health.ts';
import { formatInstant, type Job, type JobRun } from '../jobs/job.ts';
import { describeKernels } from '../jupyter/kernels.ts';
import { refusalAdvice } from '../mesos/refusals.ts';
import { toleratedLosses } from '../mesos/spreading.ts';
import { minFreeMib } from '../monitoring/host-health.ts';
import { isOperational, type ClusterStatus } from '../monitoring/status.ts';
import type { Finding, Notice } from './outbox.ts';

export interface FreeSpace {
  /** A hostname; `null` for the notebooks' storage, whose figure may already leave out a reserve. */
  readonly host: string | null;
  readonly freeMib: number;
}

const certificateWarningMs = 14 * 86_400_000;
/** The warning comes this far above the level at which writes fail, and the recovery twice as far. */
const diskMarginMib = 512;
const advice = 'Run `./regent status`.';

const recovered = (topic: string, title: string): Finding => ({ recovery: { code: `${topic}.recovered`, title } });

export function jobFinding(job: Job): Finding {
  const verdict = verdictOf(job);
  if (verdict === undefined) return {};
  const notice = (outcome: string, words: string, { number, dueMs, reason }: JobRun): Notice => ({
    code: `job.${outcome}`,
    title: `Job "${job.name}" ${words} (run ${number}, due ${formatInstant(dueMs)})`,
    ...(reason !== null && { detail: reason }),
    path: reportPathOf(job),
    job: job.name,
    run: number,
  });
  const failures = countedRuns(job)
    .filter(isFailure)
    .toSorted((a, b) => (a.endedMs ?? 0) - (b.endedMs ?? 0));
  const last = failures.at(-1);
  return {
    isPaused: job.isPaused,
    ...(last && {
      problem: notice(last.status, last.status === 'failed' ? 'failed' : `was ${last.status}`, last),
      failedMs: last.endedMs ?? 0,
    }),
    ...(!isFailure(verdict) && { recovery: notice('recovered', 'has recovered', verdict) }),
  };
}

export function quorumFinding(status: ClusterStatus): Finding {
  if (status.quorumLoss === undefined) return isOperational(status) ? recovered('quorum', 'etcd has its quorum again') : {};
  return { problem: { code: 'quorum.lost', title: 'etcd has lost its quorum, so Jupyter is unavailable', advice } };
}

export function repairFinding(status: ClusterStatus): Finding {
  if (status.whole) return recovered('cluster', 'The cluster is healthy again');
  if (status.management === 'paused' || status.quorumLoss !== undefined || status.kernelWait !== undefined) return {};
  return {
    problem: { code: 'cluster.degraded', title: 'The cluster has not repaired itself', detail: status.waitingFor.join('; '), advice },
  };
}

/** Announces that rebalancing is going to end work, while its owner can still save it. */
export function rebalanceFinding({ kernelWait, containers, size, whole }: ClusterStatus): Finding {
  if (kernelWait?.cause === 'rebalance' && kernelWait.timeoutMs !== undefined) {
    const name = containers.find(({ taskId }) => taskId === kernelWait.taskId)?.name ?? kernelWait.taskId;
    const title = `Rebalancing waits for work on ${name}, and ends it within ${Math.ceil(kernelWait.timeoutMs / 3_600_000)} h`;
    const next = 'Let the work finish, or save its results and stop it.';
    return { problem: { code: 'rebalance.waiting', title, detail: describeKernels(kernelWait.kernels), advice: next } };
  }
  const isTolerant = [...Map.groupBy(containers, ({ agent }) => agent).values()].every(({ length }) => length <= toleratedLosses(size));
  return whole && isTolerant ? recovered('rebalance', 'The cluster tolerates the loss of any agent again') : {};
}

export function mesosFinding({ mesosRefusal: detail, tags }: Pick<ClusterStatus, 'mesosRefusal' | 'tags'>): Finding {
  if (detail === undefined) return tags.includes('subscribed') ? recovered('mesos', 'Mesos accepts the daemon again') : {};
  const title = 'Mesos refuses the daemon, so no container can be replaced';
  return { problem: { code: 'mesos.refused', title, detail, advice: refusalAdvice(detail) } };
}

export function backupFinding({ backup }: Pick<ClusterStatus, 'backup'>): Finding {
  const failure = backup?.lastFailure;
  return {
    ...(failure && { problem: { code: 'backup.failed', title: 'A backup failed', detail: failure.message }, failedMs: failure.atMs }),
    ...((backup?.lastSuccess?.atMs ?? -1) >= (failure?.atMs ?? 0) && recovered('backup', 'A backup has succeeded again')),
  };
}

export function schedulerFinding({ jobs }: Pick<ClusterStatus, 'jobs'>): Finding {
  if (jobs === undefined) return {};
  if (jobs.error === null) return recovered('scheduler', 'Jobs can start again');
  return { problem: { code: 'scheduler.blocked', title: 'No job can start', detail: jobs.error, advice } };
}

export function recheckFinding({ recheckError }: Pick<ClusterStatus, 'recheckError'>): Finding {
  if (recheckError === undefined) return {};
  if (recheckError === null) return recovered('recheck', 'Users of single sign-on are checked again');
  const title = 'Users of single sign-on cannot be checked, so they keep their access';
  return { problem: { code: 'recheck.failed', title, detail: recheckError, advice } };
}

export function storageFinding(storage: 'unknown' | 'available' | 'unavailable'): Finding {
  if (storage !== 'unavailable') return storage === 'available' ? recovered('storage', 'Notebooks can be saved again') : {};
  return { problem: { code: 'storage.unavailable', title: 'The storage is full or unavailable, so notebooks cannot be saved', advice } };
}

/**
 * Reports whether the TLS certificate has expired or is about to.
 * @param expiresMs 0 if there is no readable certificate
 */
export function certificateFinding(expiresMs: number, nowMs: number): Finding {
  if (expiresMs === 0) return {};
  if (expiresMs - nowMs > certificateWarningMs) return recovered('certificate', 'The TLS certificate has been renewed');
  const title = `The TLS certificate ${expiresMs > nowMs ? 'expires' : 'expired'} at ${formatInstant(expiresMs)}`;
  return { problem: { code: 'certificate.expiring', title, advice: 'Replace the files of tls-cert and tls-key.' } };
}

/** Reports a lost host without reminders, because it may have been retired. */
export function hostFinding(host: string, isUp: boolean): Finding {
  if (isUp) return recovered('host', `The host "${host}" is back`);
  return { problem: { code: 'host.lost', title: `The host "${host}" is unreachable`, advice }, failedMs: 0 };
}

/** Reports all disks as one subject, because several hosts may share one. @param spaces `null` for a failed measurement */
export function diskFinding(spaces: readonly (FreeSpace | null)[]): Finding {
  const spareMib = ({ host, freeMib }: FreeSpace): number => freeMib - (host === null ? 0 : minFreeMib);
  const low = new Map(spaces.flatMap((space) => (space !== null && spareMib(space) < diskMarginMib ? [[space.host, space.freeMib]] : [])));
  const detail = [...low].map(([host, freeMib]) => `${host ?? "the notebooks' storage"}: ${freeMib} MiB free`).join('; ');
  if (low.size > 0)
    return { problem: { code: 'disk.full', title: 'A disk is nearly full', detail, advice: 'Delete files, or add space.' } };
  const hasRoom = spaces.length > 0 && spaces.every((space) => space !== null && spareMib(space) >= 2 * diskMarginMib);
  return hasRoom ? recovered('disk', 'The disks have enough space again') : {};
}
