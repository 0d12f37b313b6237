import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Notebook } from '../../features/outputs/notebook.ts';
import { until } from '../../../support/deadline.ts';
import { installSmallWheel } from '../../../support/small-wheel.ts';
import type { Tool } from '../tool.ts';

/** Appends the container's name to a file. */
const job = `import socket, for_jobs
print(socket.gethostname(), file=open(f"/shared/notebooks/{log}", "a"), flush=True)`;

export const scheduler: Tool = {
  name: 'jupyter-scheduler',
  packages: ['jupyter-scheduler'],
  tested: 'Runs a job from its form, with a package from `pip install`; a schedule runs only in the serving container',
  async prepare(world) {
    const { fleet } = world;
    await world.shell(installSmallWheel('pip', 'for_jobs', 1));
    const runsOf = (log: string): readonly string[] => {
      const file = join(fleet.share, 'notebooks', log);
      return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
    };
    await Notebook.create(fleet, 'recurring.ipynb', ['log = "recurring.log"', job]);
    const definition = { name: 'recurring', input_uri: 'recurring.ipynb', runtime_environment_name: 'jupyter', output_formats: ['ipynb'] };
    const response = await fetch(world.url('scheduler/job_definitions'), {
      method: 'POST',
      body: JSON.stringify({ ...definition, schedule: '* * * * *', timezone: 'UTC' }),
    });
    assert.ok(response.ok, await response.text());
    // A standby that starts now finds the schedule in the database on the share.
    for (const { container } of fleet.members) container.inside('sv up jupyter');

    const tab = await world.open(await Notebook.create(fleet, 'once.ipynb', ['log = "once.log"', job]));
    const { page } = tab;
    const leaders: string[] = [];
    return async (round) => {
      leaders.push(fleet.leader.taskId);
      await page.getByRole('tab', { name: 'once.ipynb' }).click();
      await page.locator('[data-command="scheduling:create-from-notebook"]').click();
      await page.getByLabel('Job name').fill(`round-${round}`);
      await page.getByRole('button', { name: 'Create', exact: true }).click();
      const completed = page.getByRole('row').filter({ hasText: /round-\d.*Completed/ });
      const hasCompleted = async (): Promise<boolean> => {
        await page.getByRole('button', { name: 'Reload' }).click();
        return (await completed.count()) === round;
      };
      await until('the list shows the jobs as completed', hasCompleted, 90_000, 2_000);
      assert.deepEqual(runsOf('once.log'), leaders);

      // By the leader's second run, a standby would have started the first one too.
      const runsInLeader = (): number => runsOf('recurring.log').filter((name) => name === fleet.leader.taskId).length;
      if (round === 1) return;
      await until('the schedule has run twice in the new leader', () => runsInLeader() >= 2, 200_000, 500);
      assert.deepEqual(new Set(runsOf('recurring.log')).difference(new Set(leaders)), new Set());
    };
  },
};
