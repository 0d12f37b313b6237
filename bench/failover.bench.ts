/**
 * The time from SIGKILL until a cell runs again at the same address. Regent loses its leader's container, and Docker Swarm restarts a
 * killed container of the same image. The two take turns on one machine.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { takeEqualWeight } from './equal-weight.ts';
import { regent, spread, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';
import { docker, startSwarm } from './swarm.ts';
import { untilCellRuns, untilKernelAnswers } from './until-cell-runs.ts';

const rounds = Number(process.env['REGENT_BENCH_ROUNDS'] ?? 10);

const cases = [
  { what: 'a new kernel', kernels: 'leader', time: untilCellRuns },
  { what: 'a surviving kernel', kernels: 'spread', time: untilKernelAnswers },
] as const;

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async (cluster) => {
    using weight = takeEqualWeight();
    const swarm = await startSwarm(weight.cgroupParent);
    const ours = cases.map((): number[] => []);
    const theirs: number[] = [];
    try {
      for (let round = 0; round < rounds; round += 1) {
        const container = swarm.container();
        theirs.push(await untilCellRuns(swarm.url, swarm.token, () => swarm.kill(container)));
        for (const [k, { kernels, time }] of cases.entries()) {
          regent('apply', '--name', cluster.name, '--kernels', kernels, '--json', '--quiet');
          const { containers } = JSON.parse(regent('status', '--name', cluster.name, '--json')) as {
            containers: readonly { name: string; containerId: string }[];
          };
          const leader = containers.find(({ name }) => name === `${cluster.name}-0`)?.containerId ?? '';
          ours[k]?.push(
            await time(new URL(cluster.jupyterUrl).origin, cluster.token, () => void docker(cluster.dockerHost, 'kill', leader)),
          );
          // Return to the steady state: a healthy cluster with a standby Jupyter in each container.
          regent('up', '--name', cluster.name, '--json', '--quiet');
          await pause(10_000);
        }
      }
    } finally {
      await swarm.stop();
    }
    const baseline = spread(theirs);
    return [
      { what: `Docker Swarm, ${rounds} rounds`, measured: baseline.text },
      ...cases.map(({ what, kernels }, k): Row => {
        const { text, medianMs } = spread(ours[k] ?? []);
        return {
          what: `Regent, ${what}, ${rounds} rounds`,
          measured: text,
          ratio: baseline.medianMs / medianMs,
          figure: [`failover.${kernels}`, medianMs / baseline.medianMs],
        };
      }),
    ];
  });
}
