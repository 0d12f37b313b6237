import { startSwitchover } from '../../api/routes/failovers.ts';
import type { Options } from '../../config/options.ts';
import { RegentError } from '../../domain/errors.ts';
import { formatDowntime } from '../../domain/monitoring/failovers.ts';
import { findContainer } from '../../domain/containers/find-container.ts';
import type { ClusterStatus, ContainerStatus } from '../../domain/monitoring/status.ts';
import { findCluster } from '../../modes/find-target.ts';
import { awaitMove } from '../../operations/await-move.ts';
import { startCountdown } from '../../operations/deadline.ts';
import { printResult, type Output } from '../../util/output.ts';

/** The daemon may wait for another step first, and then for the transfer. */
const requestTimeoutMs = 60_000;

/** Moves the leadership, and returns when Jupyter serves on the new leader. */
export async function switchover(options: Options, output: Output, [wanted]: readonly string[]): Promise<number> {
  const countdown = startCountdown(options);
  const { name, api } = await findCluster(options);
  const before = await api.status();
  // Hostnames move with the leadership, so the request names tasks: it is repeated if a standby daemon takes over.
  const candidate = wanted === undefined ? undefined : findContainer(wanted, before.containers).taskId;
  const request = { ...(candidate !== undefined && { candidate }), ...(before.leader !== null && { leader: before.leader }) };
  const { epoch } = await api.call(startSwitchover, request, { timeoutMs: requestTimeoutMs });
  const isRenamed = (status: ClusterStatus): boolean => containerOf(status, status.leader)?.name === `${name}-0`;
  const { status, failover } = await awaitMove(api, epoch, isRenamed, countdown);
  if (status.leader === before.leader || status.leader !== (candidate ?? status.leader))
    throw new RegentError('REGENT_NOT_DONE', `the leadership moved again, to ${status.leader}`, { next: 'Run `./regent history`.' });

  const from = containerOf(status, before.leader);
  const to = containerOf(status, status.leader);
  const kernels = from?.kernels?.length ?? null;
  const place = (container: ContainerStatus | undefined): string =>
    `${container?.taskId ?? 'a lost container'} on ${container?.agent ?? 'no agent'}`;
  const left = kernels ? `. The former leader, now ${from?.name}, runs ${kernels} of the kernels` : '';
  const lines = [
    `Jupyter and the etcd leader moved from ${place(from)} to ${place(to)}, which is now ${name}-0.`,
    `Downtime: ${failover === null ? 'unknown' : formatDowntime(failover)}. The gateway held new requests meanwhile.`,
    `Kernels and terminals keep running in their containers${left}.`,
  ];
  const summary = (container: ContainerStatus | undefined): object | null =>
    container === undefined ? null : { name: container.name, taskId: container.taskId, agent: container.agent };
  printResult(output, { name, from: summary(from), to: summary(to), downtimeMs: failover?.downtimeMs ?? null, kernels }, lines.join('\n'));
  return 0;
}

const containerOf = ({ containers }: ClusterStatus, id: string | null): ContainerStatus | undefined =>
  containers.find(({ taskId }) => taskId === id);
