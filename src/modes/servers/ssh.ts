/** Runs commands as root on a server through the system's `ssh`, so the user's configuration, agent and known hosts apply. */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError, UsageError } from '../../domain/errors.ts';
import type { Settings } from '../../domain/settings.ts';
import { parseHostEntry } from '../../domain/settings/host-list.ts';
import { resultOf, type CommandResult } from '../../util/process.ts';
import { singleQuote } from '../../util/shell.ts';

const options = {
  BatchMode: 'yes',
  ServerAliveInterval: 5,
  ServerAliveCountMax: 6,
  ControlMaster: 'auto',
  ControlPersist: 30,
  Compression: 'no',
  ClearAllForwardings: 'yes',
  RemoteCommand: 'none',
  LogLevel: 'ERROR',
};

const environment = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8 "SSH_CONNECTION=$SSH_CONNECTION"';
/** The locale is set twice, because sudo's own messages are matched too, and sudo may reset it. */
const asRoot = [
  'cd /; unset LANGUAGE; export LC_ALL=C.UTF-8',
  `set -- env -u LANGUAGE ${environment} "$@"`,
  '[ "$(id -u)" = 0 ] || set -- sudo -n -- "$@"; exec "$@"',
].join('; ');

/** Stricter than `shellQuote`, because the remote login shell may be zsh or fish, which expand a leading = or %. */
const quote = (word: string): string => (/^[\w/.:@-]+$/.test(word) ? word : singleQuote(word));

export class SshHost {
  /** `[USER@]HOST[:PORT]` */
  readonly label: string;
  readonly #destination: readonly string[];
  readonly #connectTimeoutSeconds: number;
  #controlFolder: string | undefined;

  constructor(entryText: string, { sshUser, sshConfig }: Partial<Pick<Settings, 'sshUser' | 'sshConfig'>>, connectTimeoutSeconds = 10) {
    const entry = parseHostEntry(entryText);
    if (entry === null) throw new UsageError(`"${entryText}" is not an SSH destination`);
    const given = Object.entries({ '-F': sshConfig, '-l': entry.user ?? sshUser, '-p': entry.port });
    this.label = entry.ssh;
    this.#connectTimeoutSeconds = connectTimeoutSeconds;
    this.#destination = [...given.flatMap(([flag, value]) => (value === undefined ? [] : [flag, String(value)])), entry.hostname];
  }

  /** The arguments of `ssh` that run the command. All commands share one connection. */
  args(command: readonly string[]): readonly string[] {
    if (this.#controlFolder === undefined) {
      // TMPDIR may be too long for the path of a socket.
      this.#controlFolder = mkdtempSync('/tmp/regent-ssh-');
      process.setMaxListeners(process.getMaxListeners() + 1).once('exit', this.close);
    }
    return [
      '-T',
      ...Object.entries({ ...options, ConnectTimeout: this.#connectTimeoutSeconds }).flatMap(([name, value]) => ['-o', `${name}=${value}`]),
      '-S',
      join(this.#controlFolder, 'control'),
      ...this.#destination,
      ['exec', 'sh', '-c', asRoot, 'sh', ...command].map(quote).join(' '),
    ];
  }

  spawn(command: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn('ssh', this.args(command));
    // The exit status reports why the input was not read.
    child.stdin.on('error', () => undefined);
    return child;
  }

  /**
   * @returns standard output
   * @throws {MachineError} that names the host and the fix
   */
  async run(command: readonly string[], options: { input?: string; timeoutMs?: number } = {}): Promise<string> {
    const result = await resultOf(this.spawn(command), options);
    if (result.exitCode !== 0) throw this.explain(result);
    return result.stdout;
  }

  explain({ exitCode, stderr }: Omit<CommandResult, 'stdout'>): MachineError {
    const login = `\`ssh ${this.#destination.map(quote).join(' ')}\``;
    const failure = (problem: string, next: string): MachineError => new MachineError(`${this.label}: ${problem}`, { next });
    const lastLine = stderr.trim().split(/\r?\n/).at(-1) || 'the connection closed';
    if (stderr.includes('spawn ssh ENOENT')) return failure('this machine has no ssh', 'Install the package openssh-client.');
    if (/^sudo: (?!unable to resolve)|sudo: not found|not in the sudoers|is not allowed to execute/m.test(stderr))
      return failure(`cannot become root (${lastLine})`, 'Give the SSH user sudo without a password, or set ssh-user to root.');
    if (exitCode !== 255)
      return failure(stderr.trim().slice(-1_500) || `exit status ${exitCode}`, 'Fix the cause, then repeat the command.');
    if (stderr.includes('IDENTIFICATION HAS CHANGED'))
      return failure(
        'its SSH host key has changed',
        `If you reinstalled it, remove the old key with \`ssh-keygen -R\`, then run ${login}.`,
      );
    if (stderr.includes('Host key verification failed'))
      return failure('its SSH host key is unknown', `Run ${login} once, and check the fingerprint.`);
    if (/Permission denied \(|Too many authentication failures/.test(stderr))
      return failure(`SSH login failed (${lastLine})`, `Check ssh-user and \`ssh-add -l\`: ${login} must work without a prompt.`);
    // The control master reports nothing once it has logged in.
    if (stderr.includes('Failed to connect to new control master'))
      return failure(
        'SSH logged in, but no session started',
        `The host may be overloaded, or its systemd may have a stuck job. Check ${login}, then repeat the command.`,
      );
    return failure(`unreachable over SSH (${lastLine})`, `Check that ${login} works. If only this host is lost, list its replacement.`);
  }

  /** Closes the connection, with every command that still uses it. */
  readonly close = (): void => {
    if (this.#controlFolder === undefined) return;
    const socket = join(this.#controlFolder, 'control');
    if (existsSync(socket)) spawnSync('ssh', ['-S', socket, '-O', 'exit', ...this.#destination], { stdio: 'ignore', timeout: 5_000 });
    rmSync(this.#controlFolder, { recursive: true, force: true });
    this.#controlFolder = undefined;
    process.off('exit', this.close).setMaxListeners(process.getMaxListeners() - 1);
  };
}
