/**
 * A command inside a container that no engine can run it in. All programs in there, `sh` included, may have been replaced by the
 * container's user: the command runs as a user without privileges, who can never get one again (no_new_privs), from the first instruction
 * on.
 */
import { existsSync } from 'node:fs';
import { RegentError } from '../../domain/errors.ts';
import type { ExecResult } from '../../ports/container-engine.ts';
import { tryRead } from '../../util/files.ts';
import { shellQuote } from '../../util/shell.ts';
import { tryCommand } from '../../util/process.ts';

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
const maxStdout = 16 * 1024 * 1024;

/**
 * A container can write to a program that enters it, through /proc/self/exe, so each command gets its own copy of nsenter. The copy is on
 * a tmpfs in a private mount namespace, because the host's temporary folders may be `noexec`.
 */
const withOwnNsenter = `mount --no-mtab -t tmpfs -o mode=700 regent /tmp
  cp "$(command -v nsenter)" /tmp/nsenter
  exec setpriv --no-new-privs /tmp/nsenter "$@"`;

/** Shell commands that join the memory and pids cgroups of a process, so that the container's limits apply as with `docker exec`. */
function joinCgroups(pid: number): string {
  const memberships = (tryRead(`/proc/${pid}/cgroup`) ?? '').matchAll(/^\d+:(|memory|pids):(.*)$/gm);
  const files = [...memberships].map(([, hierarchy, path]) => `/sys/fs/cgroup/${hierarchy}${path}/cgroup.procs`);
  return files.flatMap((file) => (existsSync(file) ? `echo $$ >${shellQuote(file)}\n` : [])).join('');
}

/**
 * @param pid a process that sees the container's files as its root
 * @throws {RegentError} `REGENT_MESOS_CONTAINER` where the command did not end by itself
 */
export async function runInside(pid: number, command: readonly string[], timeoutMs: number): Promise<ExecResult> {
  const args = [
    '--mount',
    'sh',
    '-ec',
    joinCgroups(pid) + withOwnNsenter,
    'sh',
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
  const result = await tryCommand('unshare', args, { timeoutMs, maxStdout, env: process.env });
  if (result.exitCode === -1) throw new RegentError('REGENT_MESOS_CONTAINER', `a command did not finish: ${result.stderr.slice(-600)}`);
  return result;
}
