import type { Browser } from 'playwright-core';
import { renderHostsTable } from '../../../../src/domain/containers/hosts-table.ts';
import type { Fleet } from '../kernels/fleet.ts';

export interface World {
  readonly fleet: Fleet;
  readonly browser: Browser;
}

/** Writes the leader's hosts table, as the daemon does. Returns the task ids of regent-0, regent-1, … */
export function assignHostnames({ leader, members }: Fleet): readonly string[] {
  const names = [...new Set([leader, ...members])].map(({ taskId }) => taskId);
  const addresses = Object.fromEntries(members.map(({ taskId, address }) => [taskId, address]));
  leader.container.inside(`printf %s '${renderHostsTable('regent', names, addresses)}' > /etc/hosts`);
  return names;
}
