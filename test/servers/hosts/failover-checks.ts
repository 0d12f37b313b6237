/** `switchover`, `chaos kill-leader` and `history` against a healthy deployment, from the workstation. */
import assert from 'node:assert/strict';
import type { Failover } from '../../../src/domain/monitoring/failovers.ts';
import type { RoundSummary } from '../../../src/operations/verify/chaos/round.ts';
import { assertFails } from './operator-checks.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';

export async function historyOf(cluster: DeployedCluster): Promise<readonly Failover[]> {
  return (JSON.parse(await cluster.run('history', '--json')) as { failovers: readonly Failover[] }).failovers;
}

export async function checkSwitchover(cluster: DeployedCluster): Promise<void> {
  const { name } = cluster;
  await assertFails(cluster, ['switchover', `${name}-7`], 2, /no container is called/);
  await assertFails(cluster, ['switchover', `${name}-0`], 1, /is the leader already/);
  const before = await cluster.healthy();
  const { taskId, agent } = before.containers.find((container) => container.name === `${name}-2`) ?? assert.fail();
  const result = JSON.parse(await cluster.run('switchover', `${name}-2`, '--json')) as { downtimeMs: number };
  assert.partialDeepStrictEqual(result, { from: { name: `${name}-2`, taskId: before.leader }, to: { name: `${name}-0`, taskId, agent } });
  assert.ok(result.downtimeMs > 0);

  const after = await cluster.healthy();
  assert.equal(after.exposure.container, taskId);
  const tasksOf = ({ containers }: typeof after): readonly string[] => containers.map((container) => container.taskId);
  assert.deepEqual(tasksOf(after), tasksOf(before));
  assert.partialDeepStrictEqual((await historyOf(cluster)).at(-1), {
    kind: 'switchover',
    from: { taskId: before.leader },
    to: { taskId, agent },
    downtimeMs: result.downtimeMs,
    isLowerBound: false,
  });
}

export async function checkKillLeader(cluster: DeployedCluster): Promise<void> {
  const { leader } = await cluster.healthy();
  await assertFails(cluster, ['chaos', 'kill-leader'], 2, /kills the leader.*\n.*--yes/);
  const { stdout, stderr } = await cluster.attempt('chaos', 'kill-leader', '--yes', '--json');
  const { rounds: [round = assert.fail(stdout + stderr)] = [] } = JSON.parse(stdout) as { rounds?: readonly RoundSummary[] };
  // As in `DeployedCluster.verify`, a probe may time out because all hosts share this machine's CPUs.
  assert.deepEqual(
    round.failed.filter((failure) => !/in time|timeout|timed out|is not responding/.test(failure)),
    [],
  );
  assert.ok((await cluster.healthy()).containers.every(({ taskId }) => taskId !== leader));
  const failover = (await historyOf(cluster)).findLast(({ from }) => from.taskId === leader);
  assert.partialDeepStrictEqual(failover, { kind: 'failover', downtimeMs: round.serviceGapMs, isLowerBound: false });
  assert.match(failover?.cause ?? '', new RegExp(`${leader}`));
}
