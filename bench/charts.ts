/** `node bench/charts.ts`: the legibility of each statechart, in full detail and in the view that the inspector opens with. */
import { legibilityOf, type Legibility } from '../test/support/legibility.ts';
import { allMachines, layoutEngine } from '../tools/statecharts.ts';
import { layoutChart } from '#inspector/chart/layout.ts';
import { openingOf } from '#inspector/chart/opening.ts';
import { definitionOf } from '#inspector/definition.ts';

const engine = layoutEngine();
const print = (name: string, { crossings, overlaps, length, labelPx }: Legibility): void =>
  void process.stdout.write(
    `${name.padEnd(24)}${String(crossings).padStart(4)} crossings ${String(overlaps).padStart(3)} overlaps ${String(length).padStart(6)} long, letters of ${labelPx} px\n`,
  );
for (const { name, machine } of await allMachines()) {
  const definition = definitionOf(machine);
  print(name, legibilityOf(await layoutChart(definition, engine)));
  const opening = await openingOf(definition, (tried) => layoutChart(definition, engine, tried));
  print(`  as it opens`, legibilityOf(await layoutChart(definition, engine, opening)));
}
