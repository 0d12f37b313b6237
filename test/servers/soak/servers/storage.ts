/** A scenario for the share while containers come and go. */
import { until } from '../../../support/deadline.ts';
import { containerProcesses, killAll } from '../../hosts/site/container-processes.ts';
import type { Scenario } from './scenario.ts';

/** Under load, the storage must stay redundant through each series of failovers. */
export const killedLeaders: Scenario = {
  checksFiles: true,
  async run({ cluster }) {
    for (let kills = 1; kills <= 9; kills += 1) {
      const { containers, leader } = await cluster.healthy();
      killAll(containerProcesses(containers.find(({ taskId }) => taskId === leader)));
      const isReplaced = async (): Promise<boolean> => (await cluster.healthy()).containers.every(({ taskId }) => taskId !== leader);
      await until('the leader is replaced', isReplaced, 90_000, 500);
      if (kills % 3 === 0) await cluster.redundant();
    }
  },
};
