/** Starts a rollout through the API and follows it. The daemon does the work, so an interrupted command stops nothing. */
import { setTimeout as delay } from 'node:timers/promises';
import type { ApiClient } from '../api/client.ts';
import { hasCode } from '../api/errors.ts';
import { abortRollout, applyChange } from '../api/routes/rollout.ts';
import { differences, type Change, type ChangePlan, type RolloutStatus } from '../domain/changes/changes.ts';
import { RegentError } from '../domain/errors.ts';
import { isActive, isAdvancing } from '../domain/changes/rollout.ts';
import { isOperational, type ClusterStatus } from '../domain/monitoring/status.ts';
import { retry } from '../util/wait.ts';
import { kernelReporter, type KernelWaitRequest } from './kernel-wait.ts';
import type { Output } from '../util/output.ts';

const pollEveryMs = 250;
/** How long the daemon may be unreachable. It covers a restart or a failover. */
const daemonAbsenceMs = 60_000;
/**
 * How long a rollout may make no progress. It exceeds the daemon's deadline for a container, so only a pause or a stuck rollback reaches
 * it.
 */
const stalledMs = 600_000;
/** How long to wait for hostnames and the route to settle after the last container. */
const settleMs = 15_000;

const resumeHint = 'The daemon continues the rollout. Repeat the command to follow it.';

export function planRollout(client: ApiClient, change: Change): Promise<ChangePlan> {
  return client.call(applyChange, { ...change, dryRun: true });
}

export function describePlan({ from, to, replace, warnings, isResumed }: ChangePlan): readonly string[] {
  return [
    ...(isResumed ? ['resume the rollout in progress'] : []),
    ...differences(from, to).map((each) => `change ${each.flag} from ${each.from} to ${each.to}${each.flag === 'mem' ? ' MiB' : ''}`),
    ...replace.map(
      ({ taskId, name, isLeader }) =>
        `${isLeader ? 'move Jupyter, then replace the leader' : 'replace the follower'} ${taskId}${name === null ? '' : ` (now ${name})`}`,
    ),
    ...warnings.map((warning) => `warning: ${warning}`),
  ];
}

/**
 * Applies a change, and resolves when every container has it. Resumes a rollout of the same change.
 * @throws {RegentError} `REGENT_ROLLED_BACK` once a failed rollout has been rolled back
 */
export async function rollOut(client: ApiClient, change: Change & KernelWaitRequest, output: Output): Promise<ChangePlan> {
  const plan = await client.call(applyChange, change);
  const rollout = plan.rolloutId === null ? null : await followRollout(client, plan.rolloutId, output);
  if (rollout?.phase === 'rolledBack')
    throw new RegentError('REGENT_ROLLED_BACK', `the change was rolled back: ${rollout.reason}`, {
      next: 'The containers have their previous image and resources. Fix the cause, then repeat the command.',
    });
  return plan;
}

/**
 * Prints the rollout's events until it is complete or rolled back.
 * @param isOpen whether to keep following
 */
export async function followRollout(client: ApiClient, id: number, output: Output, isOpen = isActive): Promise<RolloutStatus> {
  let printedMs: number | undefined;
  let deadlineMs = performance.now() + stalledMs;
  const reportKernels = kernelReporter(output);
  for (;;) {
    const status = await statusWithRetry(client);
    const { rollout, decisions, waitingFor, kernelWait } = status;
    reportKernels(status);
    if (kernelWait !== undefined) deadlineMs = performance.now() + stalledMs;
    for (const { atMs, code, sentence } of decisions) {
      if (atMs <= (printedMs ?? Infinity)) continue;
      if (code === 'rollout.check_passed' || code === 'rollout.failed') deadlineMs = performance.now() + stalledMs;
      const isRelevant = code.startsWith('rollout.') || code === 'container.launching' || code === 'route.opened';
      if (isRelevant && !output.quiet && !output.json) output.err(`  ${sentence}\n`);
    }
    printedMs = decisions.at(-1)?.atMs ?? printedMs ?? 0;
    if (rollout !== undefined && rollout.id !== id)
      throw new RegentError('REGENT_ROLLOUT_REPLACED', `rollout ${id} was superseded by rollout ${rollout.id}`, {
        next: 'Run `./regent status`.',
      });
    if (rollout !== undefined && !isOpen(rollout)) {
      if (!isActive(rollout)) await client.until(isOperational, { timeoutMs: settleMs }).catch(() => undefined);
      return rollout;
    }
    if (performance.now() > deadlineMs)
      throw new RegentError('REGENT_TIMEOUT', `the rollout makes no progress: ${waitingFor[0] ?? 'cause unknown'}`, { next: resumeHint });
    await delay(pollEveryMs);
  }
}

/** Gives the rollout in progress, or its rollback, a limit for its wait for work. */
export async function limitRolloutWait(client: ApiClient, wait: KernelWaitRequest): Promise<void> {
  if (wait.kernelWaitMs !== undefined) await client.call(applyChange, wait);
}

/** Aborts the latest rollout if it is the caller's, and resolves to it once it has ended. */
export async function abortAndFollow(
  client: ApiClient,
  isOwn: (rollout: RolloutStatus) => boolean,
  output: Output,
): Promise<RolloutStatus | undefined> {
  const { rollout } = await statusWithRetry(client);
  if (rollout === undefined || !isActive(rollout)) return rollout;
  if (isAdvancing(rollout) && isOwn(rollout)) await client.call(abortRollout, undefined);
  return followRollout(client, rollout.id, output);
}

export async function statusWithRetry(client: ApiClient): Promise<ClusterStatus> {
  const isAbsent = (error: unknown): boolean => hasCode(error, 'REGENT_NO_DAEMON');
  return retry(() => client.status(), daemonAbsenceMs, pollEveryMs, isAbsent);
}
