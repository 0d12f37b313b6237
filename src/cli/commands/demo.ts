/** `regent demo`: runs the daemon's statecharts in the simulator, with the inspector and a button for every fault. */
import { UsageError } from '../../domain/errors.ts';
import type { Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';
import { untilInterrupted } from '../../util/interrupted.ts';
import { speeds, startDemo } from '../../sim/demo/start.ts';
import { integerOption } from '../integer-option.ts';
import { provideNeeds } from '../../host/needs/needs.ts';

type DemoOptions = Options & { readonly speed: string; readonly nodes: string; readonly seed?: string; readonly port: string };

export async function demo(options: DemoOptions, output: Output): Promise<number> {
  const { out, err, json, quiet } = output;
  const { speed, nodes, seed, port } = options;
  const settings = {
    speed: oneOf('speed', speed, speeds),
    size: oneOf('nodes', nodes, [3, 4, 5, 6, 7, 8, 9]),
    seed: integerOption('seed', seed ?? Math.floor(Math.random() * 1_000_000), 0, 2 ** 31 - 1),
    port: integerOption('port', port, 0, 65_535),
  };
  await provideNeeds({ page: true }, output);
  const interrupted = untilInterrupted();
  const running = await startDemo(settings);
  if (json) out(`${JSON.stringify({ url: running.url, seed: running.world.feed.seed })}\n`);
  else out(`inspector: ${running.url}\n`);
  if (!quiet && !json) {
    err('This cluster is simulated. Inject faults and change its speed in the page. Press Ctrl-C to stop.\n');
  }
  await interrupted;
  await running.close();
  return 0;
}

function oneOf(flag: string, value: unknown, allowed: readonly number[]): number {
  const number = Number(value);
  if (!allowed.includes(number))
    throw new UsageError(`--${flag} ${String(value)}: it must be one of ${allowed.join(', ')}`, { next: 'Run: ./regent demo --help' });
  return number;
}
