/**
 * A command inside a container that no engine can run it in. All programs in there, `sh` included, may have been replaced by the
 * container's user: the command runs as a user without privileges, who can never get one again (no_new_privs), from the first instruction
 * on.
 */
import { execFile } from 'node:child_process';
import { accessSync, chmodSync, copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { RegentError } from '../../domain/errors.ts';
import type { ExecResult } from '../../ports/container-engine.ts';

/** `regent` in the node image. */
const user = { id: 1000, name: 'regent' };

/** What a command inside starts with, as the image has it. */
const environment = [
  'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  'LANG=C.UTF-8',
  `HOME=/home/${user.name}`,
  `USER=${user.name}`,
  `LOGNAME=${user.name}`,
];
const longestAnswer = 16 * 1024 * 1024;

/**
 * @param pid a process that sees the container's files as its root
 * @throws {RegentError} `REGENT_MESOS_CONTAINER` where the command did not end by itself
 */
export function runInside(pid: number, command: readonly string[], timeoutMs: number): Promise<ExecResult> {
  // Through a link to /proc/self/exe a container can write to a program that enters it: each command gets a copy of its own.
  const folder = mkdtempSync(join(tmpdir(), 'regent-enter-'));
  const nsenter = join(folder, 'nsenter');
  copyFileSync(whereIs('nsenter'), nsenter);
  chmodSync(nsenter, 0o755);
  const args = [
    '--no-new-privs',
    nsenter,
    `--target=${pid}`,
    '--mount',
    '--net',
    '--uts',
    '--ipc',
    '--pid',
    '--root',
    '--wd',
    `--setgid=${user.id}`,
    `--setuid=${user.id}`,
    'env',
    '-i',
    ...environment,
    ...command,
  ];
  return new Promise<ExecResult>((resolve, reject) => {
    execFile('setpriv', args, { timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: longestAnswer }, (error, stdout, stderr) => {
      if (error !== null && typeof error.code !== 'number')
        reject(new RegentError('REGENT_MESOS_CONTAINER', `a command did not finish: ${error.message}`, { cause: error }));
      else resolve({ exitCode: error === null ? 0 : Number(error.code), stdout, stderr });
    });
  }).finally(() => rmSync(folder, { recursive: true, force: true }));
}

function whereIs(program: string): string {
  const found = (process.env['PATH'] ?? '').split(delimiter).find((folder) => {
    try {
      accessSync(join(folder, program));
      return true;
    } catch {
      return false;
    }
  });
  return join(found ?? '/usr/bin', program);
}
