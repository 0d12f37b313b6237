/** The states that the labs' search explores per second of CPU time: the median of five runs. */
import { search } from '../src/labs/engine/search.ts';
import { protocols } from '../src/labs/labs.ts';
import { cost } from './cost.ts';
import { median } from './median.ts';
import type { Row } from './run.ts';

const runs = 5;
const targetPerSecond = 20_000;

export default async function measure(): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const { name, says, instance } of protocols.flatMap(({ name: of, instances }) => instances.map((one) => ({ name: of, ...one })))) {
    const rates: number[] = [];
    for (let k = 0; k < runs; k += 1) {
      let states = 0;
      const { ms } = await cost(() => {
        ({ states } = search(instance));
      });
      rates.push((states * 1_000) / ms);
    }
    const rate = median(rates);
    rows.push({
      what: `${name}: ${says}`,
      measured: `${Math.round(rate)} states/s`,
      ratio: rate / targetPerSecond,
      atLeast: 1,
    });
  }
  return rows;
}
