/** Saves during a planned move of Jupyter. */
import assert from 'node:assert/strict';
import { faults, observeRoles } from '../../../../src/operations/verify/chaos/faults.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import { Deadline, until } from '../../../support/deadline.ts';

/**
 * Saves three files in a loop until the next Jupyter serves. Every save must succeed and read back.
 * @param move starts the move; default: etcd's MoveLeader
 */
export async function saveDuringMove(world: ChaosCluster, move = (): Promise<unknown> => moveLeader(world)): Promise<void> {
  const request = async (path: string, body?: object): Promise<string> => {
    const response = await world.outside.ask(path, {
      headers: { authorization: `token ${world.token}` },
      ...(body !== undefined && { method: 'PUT', body: JSON.stringify(body) }),
    });
    const text = await response.text();
    assert.ok(response.ok, `${path}: ${response.status} ${text}`);
    return text;
  };
  const serving = async (): Promise<string | null> =>
    (JSON.parse(await request('/.regent/health')) as { container: string | null }).container;
  const former = await serving();
  const deadline = new Deadline(60_000);
  const keepSaving = async (file: string): Promise<void> => {
    for (let version = 0; !deadline.isOver; version += 1) {
      const hasMoved = ![former, null].includes(await serving());
      const content = `version = ${version}\n`.repeat(1_000);
      await request(`/api/contents/${file}`, { type: 'file', format: 'text', content });
      assert.equal(await request(`/files/${file}`), content);
      if (hasMoved) return;
    }
    assert.fail('Jupyter did not move');
  };
  await Promise.all([...['moved-1.py', 'moved-2.py', 'moved-3.py'].map(keepSaving), move()]);
}

async function moveLeader(world: ChaosCluster): Promise<unknown> {
  return faults['move-leader'].inject(await until('etcd has a leader', () => observeRoles(world, Math.random).catch(() => null)));
}
