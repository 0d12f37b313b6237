import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failover } from '../../../../src/domain/monitoring/failovers.ts';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import { startDaemons, stopDaemons } from '../../../../src/modes/local/lifecycle/stop-daemons.ts';
import { healthy, name, regent } from '../test-cluster.ts';

const history = async (): Promise<readonly Failover[]> =>
  (JSON.parse(await regent('history', '--json')) as { failovers: readonly Failover[] }).failovers;

export function switchoverTests(): void {
  test('switchover moves Jupyter to the named container, and the next daemon has it in its history', async () => {
    const { leader, containers } = await healthy();
    const { taskId } = containers.find((container) => container.name === `${name}-2`) ?? assert.fail('no such container');
    const { downtimeMs } = JSON.parse(await regent('switchover', `${name}-2`, '--json')) as { downtimeMs: number };
    assert.equal((await healthy()).exposure.container, taskId);
    const entry = (await history()).at(-1) ?? assert.fail('the history is empty');
    assert.partialDeepStrictEqual(entry, { kind: 'switchover', from: { taskId: leader }, to: { taskId }, downtimeMs });

    const { cluster } = readClusterFiles(name);
    await stopDaemons(cluster);
    await startDaemons(cluster);
    await healthy();
    assert.deepEqual(
      (await history()).findLast(({ epoch }) => epoch === entry.epoch),
      entry,
    );
  });
}
