/** How long rewriting a file blocks after the agent of a container that is writing to it is cut off. */
import { waitUntil } from '../src/util/wait.ts';
import { observeRoles } from '../src/operations/verify/chaos/faults.ts';
import { checkConditions } from '../src/operations/verify/conditions.ts';
import { allPass } from '../src/operations/verify/chaos/quick-check.ts';
import { execIn } from '../src/operations/verify/cluster-view.ts';
import type { ChaosCluster } from '../src/operations/verify/chaos/cluster.ts';
import { openChaosCluster } from '../src/modes/local/chaos/cluster.ts';
import { fullPartition } from '../src/operations/verify/chaos/cluster.ts';
import { replicatedStorage, spread, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';

const rounds = 5;
const targetMs = 5_000;

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async ({ name }) => {
    const world = await openChaosCluster(name);
    try {
      const times: number[] = [];
      for (let round = 0; round < rounds; round += 1) times.push(await blockedMs(world, `/shared/notebooks/cut-off-${round}`));
      const what = `rewrite after the writer's agent is cut off, ${rounds} rounds`;
      return [{ what, measured: spread(times).text, ratio: targetMs / Math.max(...times), atLeast: 1 }];
    } finally {
      await world.close();
    }
  }, replicatedStorage);
}

async function blockedMs(world: ChaosCluster, file: string): Promise<number> {
  const isHealthy = await waitUntil(async () => allPass(await checkConditions(world, ['C1', 'C3', 'C6'])), 120_000, 500);
  const { leader, followers, pick } = await observeRoles(world, Math.random);
  const writer = pick(followers);
  const agent = (await world.tasks()).find(({ taskId }) => taskId === writer.taskId)?.hostname;
  if (!isHealthy || agent === undefined) throw new Error('the cluster is not healthy');
  const writing = execIn(world, writer.id, `while echo old; do sleep 0.01; done > ${file}`, { timeoutMs: 60_000 });
  await execIn(world, leader.id, `until [ -s ${file} ]; do sleep 0.1; done; sleep 1`);
  const reconnect = await world.cutOff(fullPartition(agent));
  const startMs = performance.now();
  const { stdout, stderr } = await execIn(world, leader.id, `echo new > ${file} && cat ${file}`, { timeoutMs: 60_000 });
  const tookMs = performance.now() - startMs;
  await writing;
  await reconnect();
  if (stdout !== 'new\n') throw new Error(`rewriting ${file} failed: ${stderr}`);
  return tookMs;
}
