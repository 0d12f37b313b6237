/** Runs the disk guard in the active daemon. Each container measures its own root file system. */
import { setTimeout as delay } from 'node:timers/promises';
import { ConnectionPool } from '../../adapters/ssh/pool.ts';
import { script } from '../../adapters/ssh/scripts.ts';
import type { Feature } from '../context.ts';
import { defaultMinFreeMib, unfitForJupyter, type DiskUsage } from '../../domain/containers/disk-guard.ts';
import { createDiskGuard, diskCheckEveryMs } from '../../machines/cluster/disk-guard.ts';
import type { Node } from '../../ports/node-shell.ts';

const measureTimeoutMs = 30_000;

export const diskGuard: Feature = (daemon) => {
  const minFreeBytes = (daemon.settings.minFreeDisk ?? defaultMinFreeMib) * 1024 ** 2;
  // A threshold of 0 must reach the containers too, whose supervisors would otherwise use the default.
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
    const guard = createDiskGuard(daemon.actor, minFreeBytes, daemon.emit);
    while (await delay(diskCheckEveryMs, true, { signal: stopped.signal }).catch(() => false)) {
      const usages = (await Promise.all(daemon.nodes().map(measure))).flat();
      daemon.onFullDisk.clear();
      for (const taskId of unfitForJupyter(usages, minFreeBytes)) daemon.onFullDisk.add(taskId);
      guard(usages);
    }
  });
  daemon.onStop(() => {
    stopped.abort();
    connections.close();
  });
};
