/** The parts of `release` that run on three test hosts. */
import { rowsOf, sampleAlone, type Sample, type Workload } from '../compare.ts';
import { withDeployment, type Deployed } from '../deployed.ts';
import { saves } from '../everyday/workloads.ts';
import type { LimitName } from '../goals.ts';
import { roundsOr } from '../rounds.ts';
import type { Row } from '../run.ts';
import { cutWorstHost, killLeader } from '../server-faults.ts';

const serverSaves: Workload<Deployed> = {
  subjects: { save: { what: 'Servers: save a notebook' }, open: { what: 'Servers: open a notebook' } },
  rounds: roundsOr(30),
  prepare: saves.prepare,
};

/** Saves a file and runs a cell. On a new cluster, the first of each also create their folders on the share. */
async function warmUp(client: Deployed['client']): Promise<void> {
  await client.save('bench.txt', 'before the first fault');
  await client.assertCellRuns();
}

const killedLeaders: Workload<Deployed> = {
  subjects: { failover: { what: 'Servers: a killed leader, until a save and a cell succeed', limits: 'release.serverFailover' } },
  rounds: roundsOr(6),
  async prepare({ cluster, client }) {
    await warmUp(client);
    return async () => ({ failover: await killLeader(client, () => cluster.healthy()) });
  },
};

const powerCuts: Workload<Deployed> = {
  subjects: {
    usable: { what: 'Servers: a power cut, until a save and a cell succeed' },
    voters: { what: 'Servers: a power cut, until three voters' },
  },
  // A round takes over a minute on each side.
  rounds: roundsOr(6),
  async prepare({ cluster, client }) {
    await warmUp(client);
    return () => cutWorstHost(cluster, client);
  },
};

export const serverParts: ReadonlyMap<string, Workload<Deployed>> = new Map([
  ['servers-save', serverSaves],
  ['servers-failover', killedLeaders],
  ['servers-power-cut', powerCuts],
]);

/** Runs the parts on the baseline's checkout, and then on this one. Two deployments at once would saturate a machine with two cores. */
export async function compareServers(
  baseline: string,
  parts: readonly Workload<Deployed>[],
  limitsOf: () => LimitName | undefined,
): Promise<readonly Row[]> {
  const sampleParts = async (side: Deployed): Promise<readonly (readonly Sample[])[]> => {
    const samples: (readonly Sample[])[] = [];
    for (const part of parts) samples.push(await sampleAlone(part, side));
    return samples;
  };
  const theirs = await withDeployment(sampleParts, baseline);
  const ours = await withDeployment(sampleParts);
  return parts.flatMap(({ subjects }, k) => rowsOf(subjects, theirs[k] ?? [], ours[k] ?? [], limitsOf));
}
