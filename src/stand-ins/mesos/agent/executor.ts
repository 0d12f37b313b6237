/**
 * A minimal version of Mesos's command executor. A separate shell starts the task's command and records its exit status, so that the task
 * survives the agent and a restarted agent can read the outcome.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Message } from '../../../protocols/mesos/codec.ts';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';

/** A command's exit status or fatal signal; `null` if its executor died without recording it. */
export type ExitStatus = { readonly status: number } | { readonly signal: number } | null;

/** Runs the command in its own session, so that it can be killed with all its children once the `pid` file exists. */
const script = `
cd "$1" || exit 1
folder=$1; shift
setsid /bin/sh -c 'echo $$ > pid.new && mv pid.new pid && echo started; exec "$@" > /dev/null' command "$@" & child=$!
exec > /dev/null
wait $child
echo $? > exit.new && mv exit.new exit
`;
/** A shell reports death by signal N as the exit status 128 + N. */
const signalStatusBase = 128;
const pollMs = 200;

interface Command {
  readonly value?: string;
  readonly shell?: boolean;
  readonly arguments?: readonly string[];
  readonly environment?: { readonly variables?: readonly { readonly name: string; readonly value?: string }[] };
}

export interface Executor {
  readonly pid: number;
  /** Resolves once the command can be signalled, or if the executor exits before that. */
  readonly started: Promise<void>;
}

/**
 * Starts the command of a TaskInfo.
 * @param folder the task's sandbox, in which the executor writes the `pid` and `exit` files
 * @param onEnd called once, when the executor exits
 */
export async function startExecutor(info: Message, folder: string, onEnd: (outcome: ExitStatus) => void): Promise<Executor> {
  mkdirSync(folder, { recursive: true });
  const { value = '', shell = true, arguments: argv = [], environment } = (info['command'] ?? {}) as Command;
  const command = shell ? ['/bin/sh', '-c', value] : [value, ...argv.slice(1)];
  const variables = Object.fromEntries((environment?.variables ?? []).map(({ name, value: text = '' }) => [name, text]));
  const child = spawn('/bin/sh', ['-c', script, 'executor', folder, ...command], {
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
    env: { ...process.env, MESOS_SANDBOX: folder, ...variables },
  });
  await once(child, 'spawn');
  child.once('exit', () => onEnd(readOutcome(folder)));
  const started = new Promise<void>((resolve) => {
    child.stdout.once('data', () => resolve());
    child.once('exit', () => resolve());
  });
  return { pid: child.pid ?? 0, started };
}

/** Polls an executor that a previous agent process started. It is not this process's child, so there is no exit event. */
export function followExecutor(pid: number, folder: string, onEnd: (outcome: ExitStatus) => void): void {
  const timer = setInterval(() => {
    if (existsSync(`/proc/${pid}`) && readOutcome(folder) === null) return;
    clearInterval(timer);
    onEnd(readOutcome(folder));
  }, pollMs);
}

/** Signals the command's process group, which excludes the executor. */
export function signalCommand(folder: string, signal: NodeJS.Signals): void {
  const command = readNumber(folder, 'pid');
  // As a process group, 0 means the agent's own, and 1 means every process.
  if (command === null || command <= 1) return;
  // The command may have exited already.
  attempt(() => process.kill(-command, signal));
}

function readOutcome(folder: string): ExitStatus {
  const status = readNumber(folder, 'exit');
  if (status === null) return null;
  return status > signalStatusBase ? { signal: status - signalStatusBase } : { status };
}

/** Returns `null` if the file is missing or holds no number, as it may after a power cut. */
function readNumber(folder: string, file: string): number | null {
  const text = tryRead(join(folder, file))?.trim() ?? '';
  return /^\d+$/.test(text) ? Number(text) : null;
}
