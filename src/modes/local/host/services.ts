/**
 * Runs the local cluster's services under runit, which restarts them and rotates their logs. Each service has a folder. This module
 * controls runit through its files (runsv(8): `supervise/ok`, `supervise/control`, `supervise/status`, `down`), to avoid starting
 * processes.
 */
import { spawn } from 'node:child_process';
import {
  closeSync,
  constants,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import type { Program } from '../../../host/program.ts';
import { writeDurably, writeExecutable } from '../../../util/files.ts';
import { isWorking, pollWhileProgressing } from '../../../util/progress-wait.ts';
import { shellQuote } from '../../../util/shell.ts';
import { waitUntil } from '../../../util/wait.ts';
import { terminateProcesses, processesWithCommandLine, processesWorkingIn, programOf } from './processes.ts';
import { attempt } from '../../../util/attempt.ts';

export type Service = { readonly name: string } & (
  | {
      /** Lines of a shell script; the last one replaces the shell by `exec`. */
      readonly run: readonly string[];
    }
  | (Program & {
      /** Shell lines that run before the program. */
      readonly before?: readonly string[];
    })
);

/** Services get a fixed environment, so that they do not inherit the caller's proxy, `DOCKER_HOST` or `ETCD_…` variables. */
const environment = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root', LANG: 'C.UTF-8' };

/** The folder for runit's own messages, such as about a script that it cannot execute. runsvdir ignores hidden folders. */
export const supervisorLogFolder = (folder: string): string => join(folder, '.log');

/** Runs after each exit of a service, with its status and signal. Its standard error is the supervisor's. */
const finishScript = `#!/bin/sh
if [ "$1" -gt 0 ]; then echo "\${PWD##*/} exited with status $1"; fi >&2
if [ "$1" -lt 0 ]; then echo "\${PWD##*/} was killed by SIG$(kill -l $(($2 & 127)))"; fi >&2
`;

/**
 * Starts the supervisor for a folder of services, unless it is running.
 *
 * @param cgroupProcs the `cgroup.procs` files that move the supervisor, and so all its descendants, into the cluster's cgroup
 */
export async function superviseServices(folder: string, cgroupProcs: readonly string[]): Promise<void> {
  if (isSupervised(folder)) return;
  const log = supervisorLogFolder(folder);
  mkdirSync(log, { recursive: true });
  writeFileSync(join(log, 'config'), 's100000\nn2\n');
  // Backdate the folder: if it changed within the current second, runsvdir waits for the next one.
  const longAgo = new Date(Date.now() - 60_000);
  utimesSync(folder, longAgo, longAgo);
  // runsvdir replaces the shell, so that its exit is noticed. The logger exits after the last runsv.
  const start = `folder=$1 log=$2 && shift 2
    for procs; do echo 0 >"$procs" || exit; done
    type runsvdir runsv svlogd >/dev/null && exec runsvdir "$folder" > >(exec svlogd "$log" >/dev/null 2>&1) 2>&1`;
  const child = spawn('bash', ['--norc', '-c', start, 'bash', folder, log, ...cgroupProcs], {
    detached: true,
    stdio: ['ignore', 'ignore', 'pipe'],
    cwd: '/',
    env: environment,
  });
  let reason = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (reason += text));
  const died = new Promise<never>((_, reject) => {
    child.once('error', reject);
    child.once('close', (code) =>
      reject(
        new MachineError(`cannot start runit's supervisor: ${reason.trim() || `exit status ${code}`}`, { next: 'Run `./regent doctor`.' }),
      ),
    );
  });
  died.catch(() => undefined);
  await Promise.race([waitUntil(() => isSupervised(folder), 5_000), died]);
  child.removeAllListeners();
  child.stderr.destroy();
  child.unref();
}

const supervisors = (folder: string): readonly number[] => processesWithCommandLine('runsvdir', folder);

function isSupervised(folder: string): boolean {
  return supervisors(folder).length > 0;
}

/** Creates a service, or updates its script without restarting it. A new service stays down until `startService`. */
export function addService(folder: string, logDir: string, service: Service): void {
  const target = join(folder, service.name);
  const text = scriptOf(service);
  if (existsSync(join(target, 'run'))) {
    if (readFileSync(join(target, 'run'), 'utf8') !== text) writeDurably(join(target, 'run'), text, 0o755);
    return;
  }
  // Build the service in a hidden folder and rename it, so that the supervisor never sees it incomplete.
  const staged = join(folder, `.${service.name}.new`);
  rmSync(staged, { recursive: true, force: true });
  const logs = join(logDir, service.name);
  mkdirSync(join(staged, 'log'), { recursive: true });
  mkdirSync(logs, { recursive: true });
  writeFileSync(join(logs, 'config'), 's4000000\nn4\n');
  writeExecutable(join(staged, 'run'), text);
  writeExecutable(join(staged, 'finish'), finishScript);
  writeExecutable(join(staged, 'log/run'), script([`exec svlogd ${shellQuote(logs)}`]));
  writeFileSync(join(staged, 'down'), '');
  renameSync(staged, target);
}

function scriptOf(service: Service): string {
  if ('run' in service) return script(service.run);
  const { command, env = {}, before = [] } = service;
  const exports = Object.entries(env).map(([key, value]) => `export ${key}=${shellQuote(value)}`);
  return script([...before, ...exports, `exec ${command.map(shellQuote).join(' ')}`]);
}

function script(lines: readonly string[]): string {
  return `#!/bin/sh\numask 022\nexec 2>&1\n${lines.join('\n')}\n`;
}

/** Whether the service is supervised and its program is running. */
export function isRunning(folder: string, name: string): Promise<boolean> {
  return Promise.resolve(hasSupervisor(folder, name) && servicePid(folder, name) !== null);
}

/** The pid of a running service; otherwise `null`. */
export function servicePid(folder: string, name: string): number | null {
  // `supervise/pid` also names the finish script. This file has the id at byte 12, and at byte 19 a 1 for the service itself.
  const status = attempt(() => readFileSync(join(folder, name, 'supervise/status')));
  const pid = status?.[19] === 1 ? status.readUInt32LE(12) : 0;
  return pid > 0 ? pid : null;
}

export function serviceNames(folder: string): readonly string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder).filter((name) => !name.startsWith('.'));
}

export const isDaemon = (service: string): boolean => /^daemon(-\d+)?$/.test(service);

/** The services of the cluster's daemons, both active and standby. */
export const daemonServices = (folder: string): readonly string[] => serviceNames(folder).filter(isDaemon);

/** Starts a service. The supervisor restarts it whenever it exits. */
export async function startService(folder: string, name: string): Promise<void> {
  const target = join(folder, name);
  rmSync(join(target, 'down'), { force: true });
  const isProgressing = (): boolean => [...supervisors(folder), ...processesWorkingIn(folder)].some(isWorking);
  // The supervisor scans for new folders only every 5 s.
  if (!(await pollWhileProgressing(() => hasSupervisor(folder, name), Boolean, { timeoutMs: 10_000, isProgressing }))) {
    throw new MachineError(`the service ${name} has no supervisor`, { next: 'Run `./regent down`, then `./regent up`.' });
  }
  sendControl(folder, name, 'u');
}

/** Stops a service and keeps it down. Sends SIGTERM, then SIGKILL after `graceMs`. */
export async function stopService(folder: string, name: string, graceMs = 10_000): Promise<void> {
  const target = join(folder, name);
  if (!existsSync(target)) return;
  writeFileSync(join(target, 'down'), '');
  if (!hasSupervisor(folder, name)) return;
  sendControl(folder, name, 'd');
  if (await waitUntil(() => servicePid(folder, name) === null, graceMs)) return;
  sendControl(folder, name, 'k');
  await waitUntil(() => servicePid(folder, name) === null, 2_000);
}

/** Control characters of runsv(8). After `once`, the service is not restarted. */
const controls = { TERM: 'tc', KILL: 'k', USR2: '2', once: 'o' } as const;

export function signalService(folder: string, name: string, signal: keyof typeof controls): void {
  sendControl(folder, name, controls[signal]);
}

/** Stops a service and deletes it. Its log stays. */
export async function removeService(folder: string, name: string): Promise<void> {
  if (!existsSync(join(folder, name))) return;
  await stopService(folder, name);
  // The supervisor ignores hidden folders.
  const hidden = `.${name}.old`;
  rmSync(join(folder, hidden), { recursive: true, force: true });
  renameSync(join(folder, name), join(folder, hidden));
  sendControl(folder, hidden, 'x');
  await waitUntil(() => !hasSupervisor(folder, hidden), 5_000);
  rmSync(join(folder, hidden), { recursive: true, force: true });
}

/** Stops the supervisors, so that nothing is restarted. The services keep running: the caller kills them through their cgroup. */
export async function stopSupervisors(folder: string): Promise<void> {
  await terminateProcesses(() => supervisors(folder), 500);
  // runsv gets no grace period: on SIGTERM it would wait for its logger, and restart it.
  await terminateProcesses(() => processesWorkingIn(folder).filter((pid) => programOf(pid) === 'runsv'), 0);
}

/** Whether runsv supervises this service. A non-blocking open of a FIFO for writing fails if it has no reader (fifo(7)). */
function hasSupervisor(folder: string, name: string): boolean {
  return write(join(folder, name, 'supervise/ok'), '');
}

function sendControl(folder: string, name: string, commands: string): void {
  write(join(folder, name, 'supervise/control'), commands);
}

function write(fifo: string, text: string): boolean {
  try {
    const descriptor = openSync(fifo, constants.O_WRONLY | constants.O_NONBLOCK);
    try {
      if (text !== '') writeSync(descriptor, text);
    } finally {
      closeSync(descriptor);
    }
    return true;
  } catch {
    return false;
  }
}
