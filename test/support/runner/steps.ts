/** Runs the programs of a test run, in the foreground or in the background. */
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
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

const cwd = join(import.meta.dirname, '../../..');
/** How long the processes of an interrupted step may take to clean up. */
const stopTimeoutMs = 10_000;

/** Linux shares the CPU between sessions first (sched(7), autogroup), so the step's session needs a low priority too. */
const atIdlePriority = '{ echo 19 >/proc/self/autogroup; chrt --idle --pid 0 $$; ionice -n 7 -p $$; } 2>/dev/null; exec "$@"';

/** With `signal`, the step leads a session, so that all of its processes can be stopped as one group. Otherwise the terminal stops them. */
export function runInForeground({ name, args, env, report }: Step, signal?: AbortSignal): Promise<Outcome> {
  const options = { cwd, env: { ...process.env, ...env }, detached: signal !== undefined };
  return outcomeOf(name, spawn(process.execPath, args, { ...options, stdio: ['ignore', 'inherit', 'inherit'] }), report, signal);
}

/** Uses only CPU time that is left over. The output is collected, so that it does not mix with that of the foreground. */
export async function runInBackground(
  { name, args, env, report }: Step,
  signal?: AbortSignal,
): Promise<Outcome & { readonly output: string }> {
  const child = spawn('sh', ['-c', atIdlePriority, 'sh', process.execPath, ...args], {
    cwd,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...env },
    detached: true,
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  const outcome = await outcomeOf(`${name} (background)`, child, report, signal);
  return { ...outcome, output };
}

async function outcomeOf(name: string, child: ChildProcess, report: string | undefined, signal?: AbortSignal): Promise<Outcome> {
  const startMs = performance.now();
  let stopped: Promise<void> | undefined;
  const stop = (): void => void (stopped = child.pid === undefined ? undefined : stopGroup(child.pid));
  if (signal?.aborted) stop();
  else signal?.addEventListener('abort', stop);
  child.once('error', (error) => process.stderr.write(`${name}: ${error.message}\n`));
  const code = await new Promise((resolve) => child.once('close', resolve));
  signal?.removeEventListener('abort', stop);
  await stopped;
  return { name, ok: code === 0, tookMs: performance.now() - startMs, records: readReport(report) };
}

async function stopGroup(leader: number): Promise<void> {
  const send = (signal: NodeJS.Signals | 0): boolean => {
    try {
      return process.kill(-leader, signal);
    } catch {
      // The group has no process left.
      return false;
    }
  };
  send('SIGTERM');
  for (const endMs = performance.now() + stopTimeoutMs; send(0) && performance.now() < endMs;) await pause(100);
  send('SIGKILL');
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
