/** Checks that the daemon's side of the serving lease and the container's Python side compute the same deadlines. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { jupyterPort } from '../../../src/domain/jupyter-route.ts';
import { servingLeasePollMs, servingLeaseKey, servingLeaseMs, servesUntilMs, fencingDelayMs } from '../../../src/domain/right-to-serve.ts';
import { rootfsDirectory } from '../../../src/provision/image/image.ts';
import { skipUnless } from '../../prerequisites.ts';

/** Columns: previous deadline, time of the read, lease holder (`''`: none, `null`: the read failed), new deadline. */
const cases: readonly (readonly [number, number, string | null, number])[] = [
  [5_000, 4_000, 'own', 4_000 + servingLeaseMs],
  [5_000, 4_000, 'other', 4_000],
  [5_000, 4_000, '', 4_000],
  [5_000, 4_000, null, 5_000],
  [5_000, 5_000, 'own', 5_000 + servingLeaseMs],
];

test('the serving lease is extended from the time of a linearizable read that names the container', () => {
  for (const [untilMs, askedMs, holder, expected] of cases)
    assert.equal(servesUntilMs(untilMs, askedMs, holder === null ? undefined : holder || null, 'own'), expected);
});

test('a Jupyter whose lease was revoked stops before another starts, even if each clock is off by 2 %', () => {
  const slowestContainer = servingLeaseMs * 1.02;
  const fastestDaemon = fencingDelayMs * 0.98;
  assert.ok(fastestDaemon > slowestContainer);
});

const python = '/usr/bin/python3';
const script = `import json, sys
sys.path.insert(0, sys.argv[1])
import regent_right as right
cases = json.loads(sys.argv[2])
print(json.dumps([right.KEY, right.RIGHT_S, right.ASK_EVERY_S, right.PORT,
  [right.serves_until(until / 1000, asked / 1000, holder, "own") for until, asked, holder, _ in cases]]))`;

test(
  'the container uses the same constants and deadlines as the daemon',
  { skip: skipUnless(spawnSync(python, ['--version']).status === 0, 'Python is missing') },
  () => {
    const folder = join(rootfsDirectory, 'usr/lib/regent/python');
    const { stdout, stderr } = spawnSync(python, ['-B', '-c', script, folder, JSON.stringify(cases)], { encoding: 'utf8' });
    assert.notEqual(stdout, '', stderr);
    const expected = [
      servingLeaseKey,
      servingLeaseMs / 1_000,
      servingLeasePollMs / 1_000,
      jupyterPort,
      cases.map(([, , , untilMs]) => untilMs / 1_000),
    ];
    assert.deepEqual(JSON.parse(stdout), expected);
  },
);
