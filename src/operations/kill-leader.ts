/** `chaos kill-leader` for a cluster that runs on other machines. It needs only the daemon's API, and works with every engine. */
import { hostnamesByTask } from '../domain/containers/container-labels.ts';
import { RegentError } from '../domain/errors.ts';
import { isActive } from '../domain/changes/rollout.ts';
import { isOperational, type ClusterStatus } from '../domain/monitoring/status.ts';
import type { RoundSummary } from './verify/chaos/round.ts';
import { loginTo, withLogin } from './ssh/login.ts';
import type { ChaosRequest, Cluster } from './target.ts';
import { awaitMove } from './await-move.ts';
import { countdownOf } from './deadline.ts';

const repairTimeoutMs = 300_000;
/** The container exits with its init process. The delay lets the SSH session end first, so that its exit status is meaningful. */
const killDelayMs = 500;
const killScript = `pid=$(cat /run/regent/init.pid) &&
  setsid -f sh -c "sleep ${killDelayMs / 1_000}; kill -KILL $pid" </dev/null >/dev/null 2>&1`;

/**
 * Kills the leader `count` times, or until a round fails.
 * @throws {RegentError} `REGENT_CHAOS` if the cluster is unhealthy before a fault
 */
export async function killLeaderRounds(cluster: Cluster, { count, approve, onRound }: ChaosRequest): Promise<readonly RoundSummary[]> {
  await approve(cluster.name, leaderOf(await cluster.api.status()).kernels?.length ?? 0);
  const rounds: RoundSummary[] = [];
  while (rounds.length < count && rounds.at(-1)?.ok !== false) {
    const round = await killLeader(cluster);
    rounds.push(round);
    onRound(round, rounds.length);
  }
  return rounds;
}

async function killLeader(cluster: Cluster): Promise<RoundSummary> {
  const before = await cluster.api.status();
  const { taskId } = leaderOf(before);
  const login = loginTo(cluster, taskId, before.containers, 'root');
  const exitCode = await withLogin(login, 'ssh', ['-n', `root@${login.address}`, '--', killScript]);
  if (exitCode !== 0)
    throw new RegentError('REGENT_CHAOS', `cannot kill ${taskId}: ssh exited with ${exitCode}`, { next: 'Run `./regent status`.' });
  const killedMs = performance.now() + killDelayMs;
  const isRepaired = (status: ClusterStatus): boolean => isOperational(status) && status.containers.every((each) => each.taskId !== taskId);
  const { status, failover } = await awaitMove(cluster.api, before.exposure.epoch, isRepaired, countdownOf(repairTimeoutMs));
  const repairedMs = Math.round(performance.now() - killedMs);
  const { conditions } = await cluster.verify();
  const failed = [
    ...(failover === null ? ['the daemon recorded no failover, so the downtime is unknown'] : []),
    ...conditions.flatMap(({ id, failed: messages }) => messages.map((message) => `${id}: ${message}`)),
  ];
  const [reason = null] = status.decisions.flatMap(({ code, fields }) =>
    code === 'container.lost' && fields.taskId === taskId ? fields.reason : [],
  );
  const did = `SIGKILL to the leader's container ${taskId}`;
  const hostnames = hostnamesByTask(before.containers);
  return { did, hostnames, reason, serviceGapMs: failover?.downtimeMs ?? repairedMs, repairedMs, ok: failed.length === 0, failed };
}

/** Returns the leader, or throws if the cluster is unhealthy or changing. In a degraded cluster, the fault could cost etcd its quorum. */
function leaderOf(status: ClusterStatus): ClusterStatus['containers'][number] {
  const leader = status.containers.find(({ taskId }) => taskId === status.leader);
  const isChanging = isActive(status.rollout) || status.tags.includes('evacuatingKernels');
  if (leader !== undefined && isOperational(status) && !isChanging) return leader;
  const problem = isChanging ? 'a planned change is in progress' : `the cluster is not healthy: ${status.waitingFor[0] ?? status.state}`;
  throw new RegentError('REGENT_CHAOS', problem, { next: 'Follow it with `./regent status --watch`, and then retry.' });
}
