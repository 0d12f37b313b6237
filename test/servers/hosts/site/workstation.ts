/**
 * The operator's machine. It shares this machine's files, but has its own network, home folder, SSH config, agent and known hosts.
 * Programs run in a user namespace as user 1000, without capabilities.
 */
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CommandResult } from '../../../../src/util/process.ts';
import { within } from '../../../support/deadline.ts';
import type { RunOptions } from '../test-host.ts';
import { closeInput, type Namespace, type PipedProcess } from './namespace.ts';

export class Workstation {
  readonly namespace: Namespace;
  readonly home: string = mkdtempSync('/var/tmp/operator-');
  /** A folder for other versions of Regent. */
  readonly software: string = join(this.home, 'software');
  readonly #ssh = join(this.home, '.ssh');
  readonly #hostKeys = new Map<string, string>();
  #agent: PipedProcess | null = null;

  constructor(namespace: Namespace) {
    this.namespace = namespace;
  }

  async start(): Promise<void> {
    mkdirSync(this.#ssh, { mode: 0o700 });
    // ssh takes the home folder from the user database, not from HOME.
    writeFileSync(join(this.#ssh, 'passwd'), `root:x:0:0::${this.home}:/bin/sh\noperator:x:1000:1000::${this.home}:/bin/sh\n`);
    writeFileSync(join(this.#ssh, 'config'), 'StrictHostKeyChecking yes\n', { mode: 0o600 });
    const script = 'eval "$(ssh-agent -s -a "$1/.ssh/agent")"; cat; kill "$SSH_AGENT_PID"; rm -rf "$1"';
    this.#agent = this.namespace.spawn(['sh', '-c', script, 'sh', this.home]);
    await within('the SSH agent starts', once(this.#agent.stdout, 'data'));
    // Only the agent keeps the private key.
    await this.namespace.sh(`cd ${this.#ssh}
      mount --bind passwd /etc/passwd
      ssh-keygen -q -t ed25519 -N '' -C operator -f key
      SSH_AUTH_SOCK=agent ssh-add -q key
      rm key`);
  }

  get publicKey(): string {
    return readFileSync(join(this.#ssh, 'key.pub'), 'utf8');
  }

  /** Adds an SSH alias, and adds or replaces the host's key. */
  trust(name: string, address: string, hostKey: string): void {
    if (!this.#hostKeys.has(address)) appendFileSync(join(this.#ssh, 'config'), `Host ${name}\n  HostName ${address}\n`);
    this.#hostKeys.set(address, hostKey.trim());
    writeFileSync(join(this.#ssh, 'known_hosts'), [...this.#hostKeys].map((entry) => `${entry.join(' ')}\n`).join(''));
  }

  /** Deletes everything but the SSH setup and the software, as on a new workstation. */
  wipe(): void {
    for (const entry of readdirSync(this.home))
      if (!['.ssh', 'software'].includes(entry)) rmSync(join(this.home, entry), { recursive: true });
  }

  run(argv: readonly string[], options?: RunOptions): Promise<CommandResult> {
    return this.namespace.run(this.#asOperator(argv), options);
  }

  spawn(argv: readonly string[]): PipedProcess {
    return this.namespace.spawn(this.#asOperator(argv));
  }

  async destroy(): Promise<void> {
    if (this.#agent !== null) await closeInput(this.#agent);
    await this.namespace.destroy();
  }

  #asOperator(argv: readonly string[]): readonly string[] {
    const cache = process.env['REGENT_CACHE'];
    const variables = [`HOME=${this.home}`, `SSH_AUTH_SOCK=${this.#ssh}/agent`, 'USER=operator', 'PATH=/usr/bin:/bin', 'LANG=C.UTF-8'];
    if (cache !== undefined) variables.push(`REGENT_CACHE=${cache}`);
    return ['unshare', '--map-user=1000', '--map-group=1000', `--wd=${this.home}`, 'env', '-i', ...variables, ...argv];
  }
}
