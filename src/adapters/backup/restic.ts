/** Runs restic 0.14 or newer. Secrets reach it through its environment only. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { getPriority } from 'node:os';
import { pipeline } from 'node:stream/promises';
import { parseLocation } from '../../domain/backup/backup-location.ts';
import { MachineError, RegentError } from '../../domain/errors.ts';
import type { RepositoryAccess } from './access.ts';

export interface ResticOptions {
  readonly signal?: AbortSignal | undefined;
  /** Produces restic's standard input, and must end when its signal aborts. If it throws, so does the command. */
  readonly input?: (signal: AbortSignal) => AsyncIterable<Buffer> | Iterable<Buffer>;
  /** The longest time without input or output. */
  readonly idleTimeoutMs: number;
}

/** Time for restic to remove its lock after SIGINT, before it gets SIGKILL. */
const cleanupMs = 3_000;
/** Not even SIGKILL ends a restic that waits for a mount. It is abandoned after this long, and dies before it does anything else. */
const killMs = 1_000;
const commandNotFound = 127;

/**
 * Yields restic's output, and then throws unless it succeeded.
 *
 * @throws {RegentError} `REGENT_BACKUP_PASSWORD`, `REGENT_NO_REPOSITORY`, `REGENT_BACKUP_LOCKED` or `REGENT_BACKUP_REPOSITORY`
 */
export async function* restic(access: RepositoryAccess, args: readonly string[], options: ResticOptions): AsyncGenerator<Buffer> {
  const { input = () => [], idleTimeoutMs } = options;
  options.signal?.throwIfAborted();
  // Compression must not take the CPU from the cluster. `nice` is relative, so it also undoes the daemon's own high priority.
  const niceness = args[0] === 'backup' || args[0] === 'forget' ? String(5 + Math.max(0, -getPriority())) : '0';
  const child = spawn('nice', ['-n', niceness, 'restic', '--no-cache', ...backendOptions(access), ...args], {
    cwd: '/',
    env: environment(access),
  });
  const closed = once(child, 'close') as Promise<[number | null]>;
  closed.catch(() => undefined);
  let stderr = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-16_384)));

  const stopping = new AbortController();
  const signal = AbortSignal.any([stopping.signal, ...(options.signal === undefined ? [] : [options.signal])]);
  signal.addEventListener('abort', () => {
    child.kill('SIGINT');
    setTimeout(() => child.kill('SIGKILL'), cleanupMs).unref();
    setTimeout(() => abandon(child, signal.reason), cleanupMs + killMs).unref();
  });
  const idle = setTimeout(() => stopping.abort(failure(access, `${stderr}\nno progress for ${idleTimeoutMs / 1000} s`)), idleTimeoutMs);

  async function* feed(): AsyncGenerator<Buffer> {
    for await (const chunk of reportingFailure(input(signal), stopping)) {
      idle.refresh();
      yield chunk;
    }
  }
  const isFed = pipeline(feed, child.stdin).then(
    () => true,
    () => options.input === undefined,
  );

  try {
    for await (const chunk of child.stdout as AsyncIterable<Buffer>) {
      idle.refresh();
      yield chunk;
    }
    const [status] = await closed;
    signal.throwIfAborted();
    if (status === commandNotFound) throw new MachineError('restic is not installed', { next: 'Run: apt-get install restic' });
    if (status !== 0 || !(await isFed)) throw failure(access, stderr.trim() || `restic exited with ${status ?? child.signalCode}`);
  } finally {
    clearTimeout(idle);
    stopping.abort();
  }
}

/** Makes the readers of a child's output and status throw, and lets this process exit without it. */
function abandon(child: ChildProcessWithoutNullStreams, reason: unknown): void {
  child.stdin.destroy();
  child.stderr.destroy();
  child.stdout.on('error', () => undefined).destroy(reason as Error);
  child.on('error', () => undefined).emit('error', reason);
  child.unref();
}

/** Aborts `stopping` if the source throws. A closed pipe does not abort it, because restic's own message explains that failure. */
async function* reportingFailure(source: AsyncIterable<Buffer> | Iterable<Buffer>, stopping: AbortController): AsyncGenerator<Buffer> {
  try {
    yield* source;
  } catch (error) {
    stopping.abort(error);
    throw error;
  }
}

function environment({ location, password, variables }: RepositoryAccess): NodeJS.ProcessEnv {
  const { PATH, HOME, TMPDIR, SSH_AUTH_SOCK } = process.env;
  return { PATH, HOME, TMPDIR, SSH_AUTH_SOCK, ...variables, RESTIC_REPOSITORY: location, RESTIC_PASSWORD: password };
}

function backendOptions({ location, variables }: RepositoryAccess): readonly string[] {
  const { RESTIC_CACERT: authority, SSH_IDENTITY_FILE: identity, SSH_KNOWN_HOSTS_FILE: knownHosts } = variables;
  const parsed = parseLocation(location);
  if (parsed?.kind !== 'sftp') return authority === undefined ? [] : [`--cacert=${authority}`];
  const options = [
    'BatchMode=yes',
    'ConnectTimeout=15',
    'ServerAliveInterval=15',
    ...(parsed.port === undefined ? [] : [`Port=${parsed.port}`]),
    ...(identity === undefined ? [] : [`IdentityFile=${identity}`, 'IdentitiesOnly=yes']),
    ...(knownHosts === undefined ? [] : [`UserKnownHostsFile=${knownHosts}`]),
  ];
  return ['--option', `sftp.command=ssh ${options.map((option) => `-o${option}`).join(' ')} ${parsed.destination} -s sftp`];
}

/** Converts restic's error output to an error. restic 0.14 exits with status 1 for every error, so only its message tells them apart. */
function failure({ location, variables }: RepositoryAccess, stderr: string): RegentError {
  if (stderr.includes('wrong password or no key found'))
    return new RegentError('REGENT_BACKUP_PASSWORD', `wrong password for the backup repository ${location}`, {
      next: 'Use the password that the repository was created with.',
    });
  if (stderr.includes('repository is already locked'))
    return new RegentError('REGENT_BACKUP_LOCKED', `another restic process has locked the backup repository ${location}`, {
      next: 'Try again later. A lock that a dead process left on another host expires after 30 minutes.',
    });
  if (/unable to open config file.*(no such file|does not exist)/i.test(stderr))
    return new RegentError('REGENT_NO_REPOSITORY', `there is no backup repository at ${location}`, {
      next: 'Check the location. The first backup creates the repository.',
    });
  const secrets = Object.entries(variables).filter(([name, value]) => /KEY|TOKEN|PROXY/.test(name) && value !== '');
  const reason = secrets.reduce((text, [name, value]) => text.replaceAll(value, name), summarize(stderr));
  return new RegentError('REGENT_BACKUP_REPOSITORY', `restic failed on ${location}: ${reason.slice(0, 600)}`, {
    // restic often exits before it has passed on ssh's reason.
    next: stderr.includes('unable to start the sftp session')
      ? "Check the address, that the server's host key is known (SSH_KNOWN_HOSTS_FILE) and that it accepts your key (SSH_IDENTITY_FILE)."
      : "Check the repository's address, credentials and free space.",
  });
}

/** The last messages, without Go's stack trace and the JSON wrapping of newer releases. */
function summarize(stderr: string): string {
  return stderr
    .replace(/^\{"message_type".*"message":("(?:[^"\\]|\\.)*").*$/gm, (_, message: string) => JSON.parse(message) as string)
    .split(/\r?\n/)
    .filter((line) => /^\S+ /.test(line) && !line.startsWith('Is there a repository'))
    .slice(-3)
    .join('; ');
}
