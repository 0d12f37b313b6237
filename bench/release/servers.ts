/** The parts of `release` that run on two deployments, each on three test hosts of its own. */
import { compare, type Workload } from '../compare.ts';
import { withDeployment, type Deployed } from '../deployed.ts';
import { meterOf } from '../everyday/server-meter.ts';
import { saves } from '../everyday/workloads.ts';
import { roundsOr } from '../rounds.ts';
import type { Row } from '../run.ts';
import { cutWorstHost, killLeader } from '../server-faults.ts';

const countedSaves: Workload<Deployed> = {
  subjects: {
    save: { what: 'Servers: save a notebook' },
    open: { what: 'Servers: open a notebook' },
    requests: { what: 'Servers: requests to the bricks for both', unit: 'requests' },
  },
  rounds: roundsOr(30),
  async prepare(side, cleanup) {
    const measure = await saves.prepare(side, cleanup);
    const readCounters = await meterOf(side.cluster);
    return async () => {
      const before = readCounters().requests;
      return { ...(await measure()), requests: readCounters().requests - before };
    };
  },
};

const killedLeaders: Workload<Deployed> = {
  subjects: { failover: { what: 'Servers: a killed leader, until a save and a cell succeed', limits: 'release.serverFailover' } },
  rounds: roundsOr(6),
  async prepare({ cluster, client }) {
    // The first save and the first kernel of a new cluster also create their folders on the share.
    await client.save('bench.txt', 'before the first kill');
    await client.assertCellRuns();
    return async () => ({ failover: await killLeader(client, () => cluster.healthy()) });
  },
};

const powerCuts: Workload<Deployed> = {
  subjects: {
    usable: { what: 'Servers: a power cut, until a save and a cell succeed' },
    voters: { what: 'Servers: a power cut, until three voters' },
  },
  // A round takes over a minute on each side.
  rounds: roundsOr(3),
  async prepare({ cluster, client }) {
    return async () => {
      const sample = await cutWorstHost(cluster, client);
      // The host's recovery must not slow the other side.
      await cluster.redundant();
      return sample;
    };
  },
};

export const serverParts: ReadonlyMap<string, Workload<Deployed>> = new Map([
  ['servers-save', countedSaves],
  ['servers-failover', killedLeaders],
  ['servers-power-cut', powerCuts],
]);

/** Deploys the baseline's checkout and this checkout, and runs the parts on them. */
export function compareServers(baseline: string, parts: readonly Workload<Deployed>[]): Promise<readonly Row[]> {
  const compareWith = (theirs: Deployed): Promise<readonly Row[]> =>
    withDeployment(async (ours) => {
      const rows: Row[] = [];
      for (const part of parts) rows.push(...(await compare(part, [theirs, ours], () => 'release.noSlower')));
      return rows;
    });
  return withDeployment(compareWith, baseline);
}
