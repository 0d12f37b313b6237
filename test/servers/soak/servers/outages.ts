/** Scenarios that need no operator. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { Random } from '../../../../src/sim/random.ts';
import { arrangeWorstHost } from '../../hosts/site/worst-host.ts';
import type { Server } from '../../hosts/site/site.ts';
import { until } from '../../../support/deadline.ts';
import { tickDuring } from '../../../support/job-notebooks.ts';
import type { Scenario, Stage } from './scenario.ts';

async function assertServesWithout({ site, cluster, client, user, log }: Stage, lost: Server): Promise<void> {
  log(`${lost.name} is lost`);
  await user.saved();
  log('saves succeed');
  await cluster.healthy(site.servers.filter((server) => server !== lost));
  log('three voters');
  await client.assertCellRuns();
}

async function powerCycle(stage: Stage, server: Server): Promise<void> {
  await stage.site.cut(server);
  await assertServesWithout(stage, server);
  await server.host.boot();
  await stage.cluster.redundant();
}

export const eachHost: Scenario = {
  checksFiles: true,
  async run(stage) {
    for (const server of stage.site.servers) await powerCycle(stage, server);
  },
};

export const allHosts: Scenario = {
  async run({ site, cluster }) {
    const etcdctl = (args: string): Promise<string> => cluster.run('ssh', `${cluster.name}-0`, '--', `etcdctl ${args}`);
    await etcdctl('put soak/blackout kept');
    await cluster.run('snapshot');
    await site.cut(...site.servers);
    for (const { host } of site.servers.toReversed()) await host.boot();
    await cluster.healthy();
    assert.equal(await etcdctl('get --print-value-only soak/blackout'), 'kept\n');
  },
};

/** The user can still reach the isolated host, which has the floating address and the old Jupyter. A seed varies the duration. */
export const partition: Scenario = {
  checksFiles: true,
  async run(stage) {
    for (let { seed } = stage; seed < stage.seed + stage.seedCount; seed += 1) {
      const worst = await arrangeWorstHost(stage.cluster);
      await stage.site.network.partition(worst.name);
      await assertServesWithout(stage, worst);
      await delay(new Random(seed).int(0, 5_000));
      await stage.site.network.heal();
    }
  },
};

export const delayed: Scenario = {
  async run(stage) {
    const { site, cluster, user } = stage;
    const original = await cluster.instances();
    await site.network.setDelay(20);
    const ping = await site.server(1).host.sh(`busybox ping -c 1 ${site.server(2).address}`);
    assert.ok(Number(/time=([\d.]+)/.exec(ping)?.[1]) >= 40, ping);
    // A save now takes seconds, so continuous saves would keep Jupyter too busy for the probes.
    await user.saved();
    await user.pausesFor(cluster.verify());
    assert.deepEqual(await cluster.instances(), original);
    await powerCycle(stage, await arrangeWorstHost(cluster));
    await site.network.setDelay(0);
  },
};

/** The worst host loses power as a time becomes due, and later all hosts do while a run is going. */
export const jobs: Scenario = {
  async run(stage) {
    const { site, cluster, log } = stage;
    const afterDueTime = (ms: number): Promise<boolean> => {
      const atMs = Math.ceil(Date.now() / 60_000) * 60_000 + ms;
      return until('a time is due', () => Date.now() >= atMs, 90_000);
    };
    const faults = async (): Promise<void> => {
      const worst = await arrangeWorstHost(cluster);
      await afterDueTime(100);
      await powerCycle(stage, worst);
      await afterDueTime(12_000);
      await site.cut(...site.servers);
      for (const { host } of site.servers) await host.boot();
      await cluster.healthy();
    };
    log(await tickDuring((...args) => cluster.run(...args), cluster.name, faults));
  },
};
