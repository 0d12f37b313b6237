/**
 * The time from SIGKILL until a cell runs again at the same address. Regent loses its leader's container, and Docker Swarm restarts a
 * killed container of the same image. The two take turns on one machine.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { comparedRow } from './compare.ts';
import { takeEqualWeight } from './equal-weight.ts';
import { regent, withCluster, type OwnCluster } from './own-cluster.ts';
import { roundsOr, takeTurns } from './rounds.ts';
import type { Row } from './run.ts';
import { docker, startSwarm } from './swarm.ts';
import { untilCellRuns, untilKernelAnswers } from './until-cell-runs.ts';

const rounds = roundsOr(10);

const cases = [
  { what: 'A new kernel', kernels: 'leader', time: untilCellRuns },
  { what: 'A surviving kernel', kernels: 'spread', time: untilKernelAnswers },
] as const;

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async (cluster) => {
    using weight = takeEqualWeight();
    const swarm = await startSwarm(weight.cgroupParent);
    const timeSwarm = (): Promise<number> => {
      const container = swarm.container();
      return untilCellRuns(swarm.url, swarm.token, () => swarm.kill(container));
    };
    try {
      // Swarm is in the middle, so that it never has two turns in a row without time to settle.
      const [first, second] = cases;
      const turns = [() => timeRegent(cluster, first), timeSwarm, () => timeRegent(cluster, second)];
      const [leader = [], theirs = [], spread = []] = await takeTurns(rounds, turns);
      return cases.map(({ what, kernels }) => comparedRow({ what, limits: `failover.${kernels}` }, theirs, { leader, spread }[kernels]));
    } finally {
      await swarm.stop();
    }
  });
}

async function timeRegent({ name, jupyterUrl, token, dockerHost }: OwnCluster, { kernels, time }: (typeof cases)[number]): Promise<number> {
  regent('apply', '--name', name, '--kernels', kernels, '--json', '--quiet');
  const { containers } = JSON.parse(regent('status', '--name', name, '--json')) as {
    containers: readonly { name: string; containerId: string }[];
  };
  const leader = containers.find((container) => container.name === `${name}-0`)?.containerId ?? '';
  const tookMs = await time(new URL(jupyterUrl).origin, token, () => void docker(dockerHost, 'kill', leader));
  // Return to the steady state: a healthy cluster with a standby Jupyter in each container.
  regent('up', '--name', name, '--json', '--quiet');
  await pause(10_000);
  return tookMs;
}
