/**
 * How long after a SIGKILL a notebook's cell runs again at the same address: Regent, whose leader's container is killed, and Docker Swarm,
 * which starts a killed container of the same image with the same JupyterLab again. In turn, in one engine, on one machine.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { regent, spread, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';
import { docker, startSwarm } from './swarm.ts';
import { untilCellRuns } from './until-cell-runs.ts';

const rounds = 10;
/** In kill-leader's time this part of Swarm's, at the most. */
const most = 0.35;

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async (cluster) => {
    const swarm = await startSwarm();
    const ours: number[] = [];
    const theirs: number[] = [];
    try {
      for (let round = 0; round < rounds; round += 1) {
        theirs.push(await untilCellRuns(swarm.url, swarm.token, () => swarm.kill()));
        const { containers } = JSON.parse(regent('status', '--name', cluster.name, '--json')) as {
          containers: readonly { name: string; containerId: string }[];
        };
        const leader = containers.find(({ name }) => name === `${cluster.name}-0`)?.containerId ?? '';
        ours.push(
          await untilCellRuns(new URL(cluster.jupyterUrl).origin, cluster.token, () => void docker(cluster.dockerHost, 'kill', leader)),
        );
        // Whole again, and a Jupyter stands by in each container, as when nothing has failed for a while.
        regent('up', '--name', cluster.name, '--json', '--quiet');
        await pause(10_000);
      }
    } finally {
      await swarm.end();
    }
    const [regents, swarms] = [spread(ours), spread(theirs)];
    return [
      { what: `Docker Swarm, ${rounds} rounds`, measured: swarms.text },
      {
        what: `Regent, ${rounds} rounds`,
        measured: regents.text,
        ratio: swarms.medianMs / regents.medianMs,
        atLeast: 1 / most,
      },
    ];
  });
}
