/** A full disk on one host, and the daemon's disk guard. */
import { createDiskGuard, diskCheckEveryMs } from '../../../src/composition.ts';
import { defaultMinFreeMib, type DiskUsage } from '../../../src/domain/containers/disk-guard.ts';
import type { Place } from '../../../src/sim/network.ts';
import type { SimWorld } from '../../../src/sim/world.ts';

const gib = 1024 ** 3;

/**
 * Fills a disk, and runs the guard until it is free again. The guard does nothing otherwise.
 *
 * @param writers space returns when these containers are dead. Without any, another program has filled the disk
 */
export function fillDisk(world: SimWorld, agentId: Place, writers: readonly string[] = []): void {
  const { clock, containers, daemons, fullDisks, network } = world;
  const guards = new Map<Place, ReturnType<typeof createDiskGuard>>();
  fullDisks.set(agentId, writers);

  const measure = (from: Place): readonly DiskUsage[] =>
    containers
      .livingOf(world.name)
      .filter(({ taskId, frozen }) => !frozen && network.reaches(from, taskId) && network.reaches(taskId, from))
      .map((container) => ({
        id: container.taskId,
        freeBytes: fullDisks.has(container.agentId) ? 0 : 10 * gib,
        writtenBytes: fullDisks.get(container.agentId)?.includes(container.taskId) ? gib : 0,
      }));

  const check = (): void => {
    if (fullDisks.get(agentId) !== writers) return;
    if (writers.length > 0 && !containers.living.some(({ taskId }) => writers.includes(taskId))) return void fullDisks.delete(agentId);
    for (const place of daemons.places) {
      const actor = daemons.actorOf(place);
      if (actor === undefined || network.isFrozen(place)) continue;
      const guard =
        guards.get(place) ?? createDiskGuard(actor, defaultMinFreeMib * 1024 ** 2, (event) => world.log(place, event.sentence, { event }));
      guards.set(place, guard);
      guard(measure(place));
    }
    clock.setTimeout(check, diskCheckEveryMs);
  };
  clock.setTimeout(check, world.random.int(1, diskCheckEveryMs));
}
