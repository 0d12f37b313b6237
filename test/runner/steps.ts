/** Runs the programs of a test run, in the foreground or in the background. */
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestRecord } from './reporter.ts';

export interface Step {
  readonly name: string;
  /** Arguments for Node. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The file that reporter.ts writes, if the step uses it. */
  readonly report?: string;
}

export interface Outcome {
  readonly name: string;
  readonly ok: boolean;
  readonly tookMs: number;
  readonly records: readonly TestRecord[];
}

const cwd = join(import.meta.dirname, '../..');
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Linux shares the CPU between sessions first (sched(7), autogroup), so the step's session needs a low priority too. */
const atIdlePriority = '{ echo 19 >/proc/self/autogroup; chrt --idle --pid 0 $$; ionice -n 7 -p $$; } 2>/dev/null; exec "$@"';

export function runInForeground({ name, args, env, report }: Step): Promise<Outcome> {
  const child = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'inherit', 'inherit'], env: { ...process.env, ...env } });
  return outcomeOf(name, child, report);
}

/** Uses only CPU time that is left over. The output is collected, so that it does not mix with that of the foreground. */
export async function runInBackground({ name, args, env, report }: Step): Promise<Outcome & { readonly output: string }> {
  const child = spawn('sh', ['-c', atIdlePriority, 'sh', process.execPath, ...args], {
    cwd,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...env },
    detached: true,
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  // The terminal's signals do not reach another session.
  const forward = (signal: NodeJS.Signals): void => {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGTERM');
    process.kill(process.pid, signal);
  };
  for (const signal of signals) process.once(signal, forward);
  const outcome = await outcomeOf(`${name} (background)`, child, report);
  for (const signal of signals) process.off(signal, forward);
  return { ...outcome, output };
}

function outcomeOf(name: string, child: ChildProcess, report: string | undefined): Promise<Outcome> {
  const startMs = performance.now();
  return new Promise((resolve) => {
    child.once('error', (error) => process.stderr.write(`${name}: ${error.message}\n`));
    child.once('close', (code) => resolve({ name, ok: code === 0, tookMs: performance.now() - startMs, records: readReport(report) }));
  });
}

/** Ignores an incomplete last line, which a killed step may leave. */
export function readReport(path: string | undefined): readonly TestRecord[] {
  if (path === undefined || !existsSync(path)) return [];
  return readFileSync(path, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as TestRecord);
}

/** Options for `node --test` that print the usual output, and write the file for `Step.report`. */
export function reporterOptions(report: string): readonly string[] {
  return [
    '--test-reporter=spec',
    '--test-reporter-destination=stdout',
    `--test-reporter=${new URL('reporter.ts', import.meta.url).href}`,
    `--test-reporter-destination=${report}`,
  ];
}
