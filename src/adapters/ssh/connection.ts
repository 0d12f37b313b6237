/** A persistent SSH connection (ssh2) to one container, with a pinned host key. All commands share it. */
import { createHash } from 'node:crypto';
import { connect as connectSocket, type Socket } from 'node:net';
import { StringDecoder } from 'node:string_decoder';
import { Client, type ClientChannel } from 'ssh2';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { createLines } from '../lines.ts';
import { stretch } from '../timeouts.ts';

export interface SshResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface SshOptions {
  readonly host: string;
  readonly port: number;
  readonly username: string;
  /** Tried in this order. */
  readonly privateKeys: readonly string[];
  /** The expected host key. `null` accepts any key, which the caller then pins. */
  readonly fingerprint: string | null;
  /** Closes the connection, or ends the attempt. */
  readonly signal?: AbortSignal;
}

export interface SshConnection {
  /** `SHA256:…` of the host key. */
  readonly fingerprint: string;
  run(script: string, options: { stdin?: string; signal: AbortSignal }): Promise<SshResult>;
  /**
   * Sends one line to a UNIX socket in the container, and resolves to the reply line. A reply without a newline is returned when the socket
   * closes. Resolves to `null` if nothing listens. A reply is cut off after `maxLength` characters, by default 16 Ki.
   */
  ask(socketPath: string, line: string, signal: AbortSignal, maxLength?: number): Promise<string | null>;
  /** Streams a command's output line by line, until it exits or is stopped. */
  follow(script: string, onLine: (line: string) => void, onEnd: (why: string) => void): { stop(): void };
  /** Starts a command whose output is binary or unbounded. */
  exec(script: string): Promise<ClientChannel>;
  onClose(listener: (why: string) => void): void;
  readonly isOpen: boolean;
  close(): void;
}

const next = 'Check that the container is running: `./regent status`.';

/** Container output is untrusted. A command with more output (in characters) fails, and an overlong line is dropped. */
const longestAnswer = 1024 * 1024;
const maxLineLength = 16 * 1024;
/** Rate limit for a followed log, a few hundred lines a second. The rest stays in its file, so that a flood cannot stall the daemon. */
const followedBytesPerSecond = 16 * 1024;
const keepaliveMs = 2_000;
const maxSilenceMs = 6_000;

/** ssh2 writes each packet in three parts. The socket is corked until the next tick, so that they are sent together. */
function openSocket({ host, port }: SshOptions): Socket {
  const socket = connectSocket({ host, port });
  // The protocol exchanges small packets. With Nagle's algorithm, each would wait 40 ms for a delayed ACK.
  socket.setNoDelay(true);
  const write = socket.write.bind(socket);
  socket.write = ((...args: Parameters<Socket['write']>) => {
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    return write(...args);
  }) as Socket['write'];
  return socket;
}

/** Closes a connection whose peer answers no keepalive. It counts checks, not time, so a pause of this process does not count. */
function closeWhenSilent(socket: Socket): void {
  let [bytesRead, silentMs] = [0, 0];
  const timer = setInterval(() => {
    silentMs = socket.bytesRead === bytesRead ? silentMs + keepaliveMs : 0;
    ({ bytesRead } = socket);
    if (silentMs >= stretch(maxSilenceMs)) socket.destroy(new Error('Keepalive timeout'));
  }, keepaliveMs).unref();
  socket.once('close', () => clearInterval(timer));
}

/** Connects within 4 s or rejects. */
export function connect(options: SshOptions): Promise<SshConnection> {
  return new Promise((resolve, reject) => {
    const client = new Client();
    const socket = openSocket(options);
    const listeners: ((why: string) => void)[] = [];
    let seen = '';
    let isOpen = false;
    let why = 'the connection ended';
    const fail = (error: RegentError): void => {
      if (isOpen) return;
      client.destroy();
      reject(error);
    };
    client.on('ready', () => {
      isOpen = true;
      closeWhenSilent(socket);
      resolve(connection);
    });
    client.on('error', (error) => {
      why = error.message;
      const changed = seen !== '' && options.fingerprint !== null && seen !== options.fingerprint;
      fail(
        changed
          ? new RegentError('REGENT_HOST_KEY_CHANGED', `the host key of ${options.host} differs from the pinned one`, { next })
          : new RegentError('REGENT_NODE_UNREACHABLE', `no SSH connection with ${options.host}: ${error.message}`, { cause: error, next }),
      );
    });
    client.on('close', () => {
      isOpen = false;
      fail(new RegentError('REGENT_NODE_UNREACHABLE', `no SSH connection with ${options.host}: ${why}`, { next }));
      for (const listener of listeners.splice(0)) listener(why);
    });
    const connection: SshConnection = {
      get fingerprint() {
        return seen;
      },
      get isOpen() {
        return isOpen;
      },
      run: (script, { stdin, signal: until }) => runOn(client, options.host, script, stdin, until),
      ask: (socketPath, line, until, maxLength = maxLineLength) => askOn(client, options.host, socketPath, line, until, maxLength),
      follow: (script, onLine, onEnd) => followOn(client, script, onLine, onEnd),
      exec: (script) =>
        new Promise((opened, failed) => client.exec(script, (error, channel) => (error === undefined ? opened(channel) : failed(error)))),
      onClose: (listener) => void listeners.push(listener),
      close() {
        client.end();
        // A dead container never closes its side, and its commands would wait for the keepalive timeout.
        socket.destroySoon();
      },
    };
    options.signal?.addEventListener('abort', () => {
      if (isOpen) connection.close();
      else fail(new RegentError('REGENT_NODE_UNREACHABLE', `the SSH connection with ${options.host} is no longer needed`, { next }));
    });
    client.connect({
      sock: socket,
      username: options.username,
      authHandler: options.privateKeys.map((key) => ({ type: 'publickey', username: options.username, key })),
      readyTimeout: stretch(4_000),
      keepaliveInterval: keepaliveMs,
      // ssh2's own limit cannot follow the load.
      keepaliveCountMax: Infinity,
      hostVerifier: (key: Buffer) => {
        seen = `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}`;
        return options.fingerprint === null || options.fingerprint === seen;
      },
      algorithms: { serverHostKey: ['ssh-ed25519'] },
    });
  });
}

function runOn(client: Client, host: string, script: string, stdin: string | undefined, signal: AbortSignal): Promise<SshResult> {
  return new Promise((resolve, reject) => {
    let channel: ClientChannel | undefined;
    const unreachable = (why: string): void => {
      signal.removeEventListener('abort', abort);
      reject(new RegentError('REGENT_NODE_UNREACHABLE', `a command in ${host} did not finish: ${why}`, { next }));
    };
    const abort = (): void => {
      channel?.close();
      unreachable('the request was cancelled');
    };
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort);
    const opened = (error: Error | undefined, stream: ClientChannel): void => {
      if (error !== undefined) return unreachable(error.message);
      channel = stream;
      // Output is discarded, so that the channel can close.
      if (signal.aborted) return stream.resume().close();
      let stdout = '';
      let stderr = '';
      let exitCode: number | null = null;
      const exceedsLimit = (): boolean => {
        if (stdout.length + stderr.length <= longestAnswer) return false;
        stream.close();
        unreachable(`its output exceeds ${longestAnswer / 1024} KiB`);
        return true;
      };
      stream.setEncoding('utf8').on('data', (text: string) => {
        if (!exceedsLimit()) stdout += text;
      });
      stream.stderr.setEncoding('utf8').on('data', (text: string) => {
        if (!exceedsLimit()) stderr += text;
      });
      stream.on('exit', (code: number | null) => (exitCode = code ?? 128));
      stream.on('close', () => {
        signal.removeEventListener('abort', abort);
        if (exitCode === null) unreachable('the connection broke');
        else resolve({ exitCode, stdout, stderr });
      });
      stream.end(stdin);
    };
    try {
      client.exec(script, opened);
    } catch (error) {
      unreachable(errorMessageOf(error));
    }
  });
}

/** Forwards a channel directly to the socket, so that no process has to start in the container. */
function askOn(
  client: Client,
  host: string,
  socketPath: string,
  line: string,
  signal: AbortSignal,
  maxLength: number,
): Promise<string | null> {
  return new Promise((resolve, reject) => {
    let channel: ClientChannel | undefined;
    const settle = (end: () => void): void => {
      signal.removeEventListener('abort', abort);
      client.off('close', onClose);
      end();
    };
    const unreachable = (why: string): void =>
      settle(() => reject(new RegentError('REGENT_NODE_UNREACHABLE', `${host} did not answer at ${socketPath}: ${why}`, { next })));
    const abort = (): void => {
      channel?.destroy();
      unreachable('the request was cancelled');
    };
    const onClose = (): void => unreachable('the connection broke');
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort);
    client.once('close', onClose);
    try {
      client.openssh_forwardOutStreamLocal(socketPath, (error, stream) => {
        if (error !== undefined) return settle(() => resolve(null));
        channel = stream;
        let reply = '';
        stream.setEncoding('utf8').on('data', (text: string) => {
          reply += text;
          if (reply.length > maxLength) return void stream.destroy();
          if (!text.includes('\n')) return;
          // Resolve without waiting for the channel to close, which takes several round trips.
          settle(() => resolve(reply.slice(0, reply.indexOf('\n'))));
          stream.destroy();
        });
        stream.on('error', () => undefined);
        stream.on('close', () => settle(() => resolve(reply)));
        if (signal.aborted) stream.destroy();
        // Half-close, because sshd keeps the channel until both sides have sent EOF.
        else stream.end(`${line}\n`);
      });
    } catch (error) {
      unreachable(errorMessageOf(error));
    }
  });
}

function followOn(client: Client, script: string, onLine: (line: string) => void, onEnd: (why: string) => void): { stop(): void } {
  let stopped = false;
  let channel: ClientChannel | undefined;
  const end = (why: string): void => {
    if (stopped) return;
    stopped = true;
    onEnd(why);
  };
  try {
    client.exec(script, (error, stream) => {
      if (error !== undefined) return end(error.message);
      channel = stream;
      if (stopped) {
        stream.close();
        return;
      }
      const lines = createLines(maxLineLength, (line) => {
        if (!stopped) onLine(line);
      });
      const decoder = new StringDecoder('utf8');
      let bytes = 0;
      stream.on('data', (chunk: Buffer) => {
        // Discard data that was in flight, so that the channel can close.
        if (stopped) return;
        lines.take(decoder.write(chunk));
        bytes += chunk.length;
        if (bytes < followedBytesPerSecond) return;
        stream.pause();
        setTimeout(() => stream.resume(), (1_000 * bytes) / followedBytesPerSecond);
        bytes = 0;
      });
      stream.on('close', () => end('the command ended'));
    });
  } catch (error) {
    end(errorMessageOf(error));
  }
  return {
    stop() {
      stopped = true;
      channel?.close();
      channel?.resume();
    },
  };
}
