/** Exports the statecharts as JSON for other tools, SVG diagrams, and an index. */
import { globSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';
import type { AnyStateMachine } from 'xstate';
import { layoutChart, type LayoutEngine } from '#inspector/chart/layout.ts';
import { machineJson } from '#inspector/chart/machine-json.ts';
import { svgOf } from '#inspector/chart/svg.ts';
import { definitionOf } from '#inspector/definition.ts';
import type { MachineDefinition, StateDefinition } from '#inspector/feed-format.ts';

const machinesFolder = resolve(import.meta.dirname, '../src/machines');
export const statechartsFolder = resolve(import.meta.dirname, '../statecharts');

/** Content by file name, for every machine in `src/machines`. */
export async function renderStatecharts(): Promise<Map<string, string>> {
  const engine = layoutEngine();
  const files = new Map<string, string>();
  const rows: string[] = [];
  for (const { name, file, machine } of await allMachines()) {
    const definition = definitionOf(machine);
    files.set(`${name}.json`, `${JSON.stringify(machineJson(definition), null, 2)}\n`);
    const title = `The statechart ${definition.machineId}`;
    files.set(`${name}.svg`, svgOf(await layoutChart(definition, engine, { isOverview: true, besideMainPath: new Set() }), title));
    files.set(`${name}.details.svg`, svgOf(await layoutChart(definition, engine), title));
    rows.push(
      `## ${definition.machineId}\n\n${purposeOf(readFileSync(join(machinesFolder, file), 'utf8'))}\n\n` +
        `[Source](../src/machines/${file}), [JSON](${name}.json), [all transitions and actions](${name}.details.svg)\n\n` +
        `![The statechart ${definition.machineId}](${name}.svg)\n\n${labelTable(definition)}\n`,
    );
  }
  files.set('README.md', `${heading}\n${rows.join('\n')}`);
  return files;
}

/** Every machine in `src/machines`, by file. */
export async function allMachines(): Promise<{ name: string; file: string; machine: AnyStateMachine }[]> {
  const files = globSync('*/*.machine.ts', { cwd: machinesFolder }).sort();
  return Promise.all(
    files.map(async (file) => {
      const module = (await import(join(machinesFolder, file))) as Readonly<Record<string, unknown>>;
      const machine = Object.values(module).find(isMachine);
      if (machine === undefined) throw new Error(`src/machines/${file} exports no machine`);
      return { name: basename(file, '.machine.ts'), file, machine };
    }),
  );
}

/** A table of each state's label and advice, as the inspector and `regent status` show them. */
function labelTable({ root }: MachineDefinition): string {
  const rows: string[] = [];
  const unlabelled: string[] = [];
  const walk = (state: StateDefinition, path: string): void => {
    if (state.words !== undefined) {
      const { name, waitsFor = '', operator = '' } = state.words;
      rows.push(`| \`${path}\` | ${name} | ${waitsFor} | ${operator} |`);
    } else if (path !== '') unlabelled.push(`\`${path}\``);
    for (const child of state.states) walk(child, path === '' ? child.key : `${path}.${child.key}`);
  };
  walk(root, '');
  const others = unlabelled.length === 0 ? [] : ['', `States without a label of their own: ${unlabelled.join(', ')}.`];
  return ['| State | Label | Waits for | If it persists |', '| --- | --- | --- | --- |', ...rows, ...others].join('\n');
}

const heading = `# Statecharts

\`./regent statecharts\` generates these files from the code, and a test checks them. The inspector (\`./regent inspect\`) shows the same
diagrams with the active states highlighted.

The JSON is what XState's \`createMachine\` takes. Stately's editor and its extensions import code, so give them this:

    echo "import { createMachine } from 'xstate'; export const machine = createMachine($(cat statecharts/container.json));"

Each picture shows the main path, from top to bottom. Retries, timeouts and error handling are in the detailed picture that is linked above it.

Dashed arrows are delayed transitions, dotted ones are eventless, and dash-dotted ones handle an invoked actor's failure. Dashed boxes are
parallel regions. An arrow joins two children of the same state, and its label names a source or target that lies deeper, as in
\`source: event → target\`. Targetless transitions, and those to an ancestor or another region, are listed in their state's box.

\`status\`, the API and the inspector show a state by the path that these tables list.
`;

function isMachine(value: unknown): value is AnyStateMachine {
  return typeof value === 'object' && value !== null && 'root' in value && 'definition' in value;
}

/** Extracts the header comment of a machine's file, which states its purpose. */
function purposeOf(source: string): string {
  const comment = /^\/\*\*([\s\S]*?)\*\//.exec(source)?.[1] ?? '';
  return comment
    .replaceAll(/^\s*\*?\s?/gm, '')
    .replaceAll(/\s+/g, ' ')
    .trim();
}

/** Runs the ELK layout engine in this thread. It is a UMD bundle, so it is loaded with `require`. */
export function layoutEngine(): LayoutEngine {
  const require = createRequire(import.meta.url);
  const Elk = require('elkjs/lib/elk.bundled.js') as new () => LayoutEngine;
  return new Elk();
}
