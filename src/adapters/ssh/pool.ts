/** One shared SSH connection per container, with a pinned host key. */
import { setTimeout as delay } from 'node:timers/promises';
import { RegentError } from '../../domain/errors.ts';
import { isOtherTask } from '../../domain/mesos/task-id.ts';
import type { Node } from '../../ports/node-shell.ts';
import { stretch } from '../timeouts.ts';
import type { Authority } from './authority.ts';
import { connect, type SshConnection } from './connection.ts';
import { lastLine } from './output.ts';

const connectEveryMs = 40;
const identifyMs = 5_000;

export const nodeKey = ({ taskId, address }: Node): string => `${taskId} ${address}`;

export class ConnectionPool {
  readonly #connections = new Map<string, { readonly opened: Promise<SshConnection>; readonly closer: AbortController }>();
  readonly #fingerprints = new Map<string, string>();
  readonly #authority: Pick<Authority, 'daemonKeys'>;
  readonly #port: number;

  constructor(authority: Pick<Authority, 'daemonKeys'>, port = 22) {
    this.#authority = authority;
    this.#port = port;
  }

  /**
   * Returns the container's shared connection, and reconnects if necessary. Aborting rejects this caller only, and leaves the connection
   * open for the others.
   */
  connection(node: Node, signal: AbortSignal): Promise<SshConnection> {
    const shared = this.#connections.get(nodeKey(node))?.opened ?? this.#open(node);
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(new RegentError('REGENT_NODE_UNREACHABLE', `the request to ${node.address} was cancelled`));
      if (signal.aborted) return abort();
      signal.addEventListener('abort', abort);
      void shared.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
    });
  }

  /** Runs a command as root and returns its output. A failure (`REGENT_NODE_FAILED`) quotes the last error line, never the input. */
  async run(node: Node, operation: string, command: string, signal: AbortSignal, stdin?: string): Promise<string> {
    const connection = await this.connection(node, signal);
    const { exitCode, stdout, stderr } = await connection.run(command, stdin === undefined ? { signal } : { stdin, signal });
    if (exitCode !== 0)
      throw new RegentError('REGENT_NODE_FAILED', `${operation} in ${node.taskId} failed (${exitCode}): ${lastLine(stderr)}`);
    return stdout;
  }

  /** Waits for sshd, then checks the host key against the expected one or pins it. Returns its fingerprint. */
  async pin(node: Node, expected: string | null, signal: AbortSignal): Promise<string> {
    const key = nodeKey(node);
    if (expected !== null) this.#fingerprints.set(key, expected);
    const { fingerprint } = await this.#awaitSshd(node, signal);
    // A connection from before the host key was pinned may lead to another host.
    if (expected !== null && fingerprint !== expected) {
      this.#disconnect(key);
      throw new RegentError('REGENT_HOST_KEY_CHANGED', `the host key of ${node.address} differs from the pinned one`);
    }
    this.#fingerprints.set(key, fingerprint);
    return fingerprint;
  }

  forget(node: Node): void {
    this.#fingerprints.delete(nodeKey(node));
    this.#disconnect(nodeKey(node));
  }

  close(): void {
    for (const key of this.#connections.keys()) this.#disconnect(key);
  }

  #open(node: Node): Promise<SshConnection> {
    const key = nodeKey(node);
    const fingerprint = this.#fingerprints.get(key) ?? null;
    const closer = new AbortController();
    const opened = connect({
      host: node.address,
      port: this.#port,
      username: 'root',
      privateKeys: this.#authority.daemonKeys.map(({ privateKey }) => privateKey),
      fingerprint,
      signal: closer.signal,
    }).then((connection) => (fingerprint === null ? identified(connection, node, stretch(identifyMs)) : connection));
    this.#connections.set(key, { opened, closer });
    const drop = (): void => {
      if (this.#connections.get(key)?.opened === opened) this.#connections.delete(key);
    };
    opened.then((connection) => connection.onClose(drop), drop);
    return opened;
  }

  async #awaitSshd(node: Node, signal: AbortSignal): Promise<SshConnection> {
    for (;;) {
      try {
        return await this.connection(node, signal);
      } catch (error) {
        if (signal.aborted || (error instanceof RegentError && error.code === 'REGENT_HOST_KEY_CHANGED')) throw error;
        // The next attempt reports a cancellation.
        await delay(connectEveryMs, undefined, { signal }).catch(() => undefined);
      }
    }
  }

  #disconnect(key: string): void {
    this.#connections.get(key)?.closer.abort();
    this.#connections.delete(key);
  }
}

/**
 * Returns the connection after checking that it reaches the expected container. A dead container's address may go to another one before
 * Mesos reports the death. Without a pinned key, only the hostname shows that.
 */
async function identified(connection: SshConnection, { taskId, address }: Node, timeoutMs: number): Promise<SshConnection> {
  try {
    const { exitCode, stdout } = await connection.run('echo "$HOSTNAME"', { signal: AbortSignal.timeout(timeoutMs) });
    if (exitCode !== 0) throw new RegentError('REGENT_NODE_UNREACHABLE', `cannot read the hostname at ${address}`);
    if (isOtherTask(stdout.trim(), taskId)) throw new RegentError('REGENT_HOST_KEY_CHANGED', `another container answers at ${address}`);
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}
