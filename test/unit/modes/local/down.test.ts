import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { deleteMesosState } from '../../../../src/modes/local/lifecycle/down.ts';

for (const [mesos, stays] of [
  ['embedded', false],
  ['external', true],
] as const) {
  test(`down deletes the agent state of an ${mesos} Mesos, and its master's folder ${stays ? 'stays' : 'too'}`, () => {
    const state = mkdtempSync(join(tmpdir(), 'regent-down-'));
    const [master, agent] = [join(state, 'mesos-master'), join(state, 'agents/agent1/mesos')];
    for (const folder of [master, agent]) mkdirSync(folder, { recursive: true });
    deleteMesosState(state, mesos);
    assert.deepEqual([existsSync(master), existsSync(agent)], [stays, false]);
    rmSync(state, { recursive: true });
  });
}
