/** Server extensions in the image, before and after failovers. */
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../support/deadline.ts';
import { standBy, type Fleet, type Member } from '../kernels/fleet.ts';
import { imagePackages, request, type World } from './world.ts';

/** Adds modules to a container's image, for its next Jupyter. Each is a copy of the file in extensions/ that `sources` names for it. */
function enable(fleet: Fleet, { container }: Member, sources: Readonly<Record<string, string>>): void {
  for (const [name, source] of Object.entries(sources)) {
    copyFileSync(join(import.meta.dirname, `extensions/${source}.py`), join(fleet.share, `${name}.py`));
    const config = JSON.stringify({ ServerApp: { jpserver_extensions: { [name]: true } } });
    container.inside(`install -m 644 /shared/${name}.py ${imagePackages}
      echo '${config}' > /opt/jupyter/etc/jupyter/jupyter_server_config.d/${name}.json`);
  }
}

/** Call this before any Jupyter starts. */
export function addServerExtensions(fleet: Fleet): void {
  for (const member of fleet.members) enable(fleet, member, { a_exits: 'failing', a_raises: 'failing', acting: 'acting' });
}

export function serverExtensionCases(world: () => World): void {
  test('a server extension acts only in the serving Jupyter, whatever the other extensions raise', async () => {
    const { fleet } = world();
    const expected: string[] = [];
    const assertActions = async (): Promise<void> => {
      expected.push(`load ${fleet.leader.taskId}`, `start ${fleet.leader.taskId}`);
      const actions = (): string[] => readFileSync(join(fleet.share, 'notebooks/actions'), 'utf8').trim().split('\n');
      await until('the extension has started', () => actions().length >= expected.length);
      await standBy(fleet.follower);
      assert.deepEqual(actions(), expected);
    };
    await assertActions();
    await fleet.move(fleet.follower, 'kill');
    await assertActions();
  });

  test("kept outputs and versions run once, for an extension's contents manager, and its routes keep their precedence", async () => {
    assert.deepEqual(await (await request(world().fleet, '/lab/report')).json(), {
      managers: ['Derived', 'Derived', 'Derived'],
      reconcilers: [false, true],
      upkeep: [true],
    });
  });

  test("a contents manager that is not derived from Regent's is ignored", async () => {
    const { fleet } = world();
    const next = fleet.follower;
    enable(fleet, next, { foreign_manager: 'failing' });
    next.container.inside('sv -w 20 force-stop jupyter; true');
    await fleet.move(next);
    const { managers } = (await (await request(fleet, '/lab/report')).json()) as { managers: string[] };
    assert.deepEqual(new Set(managers), new Set(['OutputsContentsManager']));
    assert.match(next.container.inside('cat /run/regent/jupyter-log/current'), /Ignoring the contents manager AsyncLargeFileManager/);
  });
}
