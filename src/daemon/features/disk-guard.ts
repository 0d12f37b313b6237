/** Replaces a container that fills its agent's disk outside the share. Each container measures its own root file system. */
import { setTimeout as delay } from 'node:timers/promises';
import { ConnectionPool } from '../../adapters/ssh/pool.ts';
import { script } from '../../adapters/ssh/scripts.ts';
import type { DaemonContext, Feature } from '../context.ts';
import { chooseEviction, defaultMinFreeMib, evictionEvent, type DiskUsage } from '../../domain/disk-guard.ts';
import type { Node } from '../../ports/node-shell.ts';

const intervalMs = 10_000;
const measureTimeoutMs = 30_000;

export const diskGuard: Feature = (daemon) => {
  const minFreeBytes = (daemon.settings.minFreeDisk ?? defaultMinFreeMib) * 1024 ** 2;
  if (minFreeBytes === 0) return;
  const connections = new ConnectionPool(daemon.authority);
  const stopped = new AbortController();

  const measure = async (node: Node): Promise<readonly DiskUsage[]> => {
    try {
      const command = script('disk-usage', String(minFreeBytes));
      const output = await connections.run(node, 'measuring the disk', command, AbortSignal.timeout(measureTimeoutMs));
      const [freeBytes = NaN, writtenBytes = NaN] = output.split(' ').map(Number);
      return [{ id: node.taskId, freeBytes, writtenBytes }];
    } catch (err) {
      daemon.log.debug({ err }, 'the disk guard skipped a container');
      connections.forget(node);
      return [];
    }
  };

  daemon.onActive(async () => {
    while (await delay(intervalMs, true, { signal: stopped.signal }).catch(() => false)) {
      if (!canSpareMember(daemon)) continue;
      const evicted = chooseEviction((await Promise.all(daemon.nodes().map(measure))).flat(), minFreeBytes);
      if (evicted === null || !canSpareMember(daemon)) continue;
      daemon.emit(evictionEvent(evicted));
      daemon.actor.send({ type: 'service.condemn', taskId: evicted.id, why: "it filled its agent's disk" });
    }
  });
  daemon.onStop(() => {
    stopped.abort();
    connections.close();
  });
};

/** An eviction must never cost the quorum. This is also false while the cluster is paused. */
function canSpareMember({ facts }: DaemonContext): boolean {
  const { state, size, containers } = facts();
  const healthy = Object.values(containers).filter(({ phase, etcd }) => phase === 'member' && etcd.healthy);
  return state.includes('membership.whole') && healthy.length >= size;
}
