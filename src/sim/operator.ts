/** A simulated operator who confirms a recovery if the daemon is waiting for one and the majority of the voters is really dead. */
import { quorum } from '../domain/membership.ts';
import { quiet } from './virtual-clock.ts';
import type { SimWorld } from './world.ts';

const checkEveryMs = 5_000;

export function confirmRecoveries(world: SimWorld): void {
  const check = (): unknown => {
    world.clock.setTimeout(check, checkEveryMs);
    const state = world.daemons.actorOf(world.daemonPlace ?? '')?.getSnapshot();
    if (state?.hasTag('awaitingRecovery') !== true) return quiet;
    const voters = world.etcd.voters(world.name) ?? [];
    if (voters.length > 0 && voters.filter((voter) => world.etcd.runs(voter)).length >= quorum(voters.length)) return quiet;
    return world.recover();
  };
  world.clock.setTimeout(check, checkEveryMs);
}
