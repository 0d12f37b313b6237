/** Writes a run of the demo as a scenario test, which repeats its faults and asserts the paths that the statecharts took. */
import type { DemoTest } from '#inspector/feed-format.ts';
import type { Scenario } from '../scenario.ts';
import { innermostOf, type StateFilter } from '../state-paths.ts';

const maxColumns = 140;

/** The states that a copied test asserts. None of them is a part of a polling loop, so a healthy demo records nothing. */
export const isAsserted: StateFilter = (actorId, state) =>
  actorId.startsWith('container-')
    ? /^(\w+|alive\.\w+|alive\.member\..+)$/.test(state)
    : ['cluster', 'failover', 'mesosSession'].includes(actorId) && !state.includes('.');

export function asTest({ options: { seed, size, name, epochMs }, world, paths, injections }: Scenario): DemoTest {
  const file = `test/model/scenarios/demo-${seed}.test.ts`;
  const faults = [...new Set(injections.map(({ fault }) => fault))];
  const title = `${faults.slice(0, 4).join(', ') || 'the start'}${faults.length > 4 ? ' and more' : ''}, as in the demo`;
  const afterMs = Math.ceil(world.clock.now()) - (injections.at(-1)?.atMs ?? paths.sinceMs);
  const assertions = paths.actorIds.toSorted().flatMap((actorId) => {
    const steps = paths.of(actorId);
    const states = steps.flatMap(innermostOf).map((state) => `'${state.split('.').at(-1)}'`);
    if (steps.length === 1 && afterMs > 0 && paths.isRunning(actorId)) return [`  cluster.assertStayed('${actorId}', ${states.at(-1)});`];
    const line = `  cluster.assertPath('${actorId}', [${states.join(', ')}]);`;
    return line.length <= maxColumns ? [line] : [`  cluster.assertPath('${actorId}', [`, ...wrapped(states), '  ]);'];
  });
  const options = `seed: ${seed}, size: ${size}, name: '${name}', epochMs: ${epochMs}, startAtMs: ${paths.sinceMs}`;
  const lines = [
    `// ${file}`,
    "import { test } from 'node:test';",
    "import { simulate } from '#simulate';",
    '',
    `test('${title}', async () => {`,
    `  const cluster = await simulate({ ${options} });`,
    ...injections.map((one) => `  await cluster.inject('${one.fault}', { atMs: ${one.atMs}, seed: ${one.seed} });`),
    `  await cluster.advance(${afterMs});`,
    ...assertions,
    '});',
  ];
  return { file, source: `${lines.join('\n')}\n` };
}

function wrapped(items: readonly string[]): readonly string[] {
  const lines: string[] = [];
  for (const item of items) {
    const last = lines.at(-1);
    if (last === undefined || `${last} ${item},`.length > maxColumns) lines.push(`    ${item},`);
    else lines[lines.length - 1] = `${last} ${item},`;
  }
  return lines;
}
