/** One SSH connection a container, kept open, its host key pinned; commands share it (ssh2). */
import { createHash } from 'node:crypto';
import { connect as connectSocket, type Socket } from 'node:net';
import { StringDecoder } from 'node:string_decoder';
import { Client, type ClientChannel } from 'ssh2';
import { RegentError, wordsOf } from '../../domain/errors.ts';
import { createLines } from '../lines.ts';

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
  /** Where known; the first key seen is pinned otherwise. */
  readonly fingerprint: string | null;
}

export interface SshConnection {
  /** `SHA256:…` of the host key. */
  readonly fingerprint: string;
  run(script: string, options: { stdin?: string; signal: AbortSignal }): Promise<SshResult>;
  /**
   * Writes one line to a UNIX socket over there and resolves with the line that comes back; where it has no end, once the other side is
   * closed. `null` where nothing listens.
   */
  ask(socketPath: string, line: string, signal: AbortSignal): Promise<string | null>;
  /** Lines that a command writes until it ends or is stopped. */
  follow(script: string, onLine: (line: string) => void, onEnd: (why: string) => void): { stop(): void };
  /** Starts a command whose output is binary or unbounded. */
  exec(script: string): Promise<ClientChannel>;
  onClose(listener: (why: string) => void): void;
  readonly isOpen: boolean;
  close(): void;
}

const next = 'Check that the container is running: `./regent status`.';

/** What a container says is its user's to choose. An answer longer than this many characters is none, and a longer line is left out. */
const longestAnswer = 1024 * 1024;
const longestLine = 16 * 1024;
/** At most so much of a followed log is read a second, some hundred lines; the rest waits in its file, so that other work goes on. */
const followedBytesPerSecond = 16 * 1024;

/** ssh2 writes a packet in three parts, one right after the other: they leave together. */
function openSocket({ host, port }: SshOptions): Socket {
  const socket = connectSocket({ host, port });
  // Both sides say little at a time. With Nagle's algorithm each of several small packets waits 40 ms for the other side's word.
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

/** Connects within 4 s or rejects. */
export function connect(options: SshOptions): Promise<SshConnection> {
  return new Promise((resolve, reject) => {
    const client = new Client();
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
      ask: (socketPath, line, until) => askOn(client, options.host, socketPath, line, until),
      follow: (script, onLine, onEnd) => followOn(client, script, onLine, onEnd),
      exec: (script) =>
        new Promise((opened, failed) => client.exec(script, (error, channel) => (error === undefined ? opened(channel) : failed(error)))),
      onClose: (listener) => void listeners.push(listener),
      close: () => void client.end(),
    };
    client.connect({
      sock: openSocket(options),
      username: options.username,
      authHandler: options.privateKeys.map((key) => ({ type: 'publickey', username: options.username, key })),
      readyTimeout: 4_000,
      // A peer that is cut off is noticed after 3 × 2 s.
      keepaliveInterval: 2_000,
      keepaliveCountMax: 3,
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
      let stdout = '';
      let stderr = '';
      let exitCode: number | null = null;
      const isTooMuch = (): boolean => {
        if (stdout.length + stderr.length <= longestAnswer) return false;
        stream.close();
        unreachable(`its output exceeds ${longestAnswer / 1024} KiB`);
        return true;
      };
      stream.setEncoding('utf8').on('data', (text: string) => void (isTooMuch() || (stdout += text)));
      stream.stderr.setEncoding('utf8').on('data', (text: string) => void (isTooMuch() || (stderr += text)));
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
      unreachable(wordsOf(error));
    }
  });
}

/** A channel to the socket itself: over there no program has to start first. */
function askOn(client: Client, host: string, socketPath: string, line: string, signal: AbortSignal): Promise<string | null> {
  return new Promise((resolve, reject) => {
    let channel: ClientChannel | undefined;
    const settle = (end: () => void): void => {
      signal.removeEventListener('abort', abort);
      client.off('close', broke);
      end();
    };
    const unreachable = (why: string): void =>
      settle(() => reject(new RegentError('REGENT_NODE_UNREACHABLE', `${host} did not answer at ${socketPath}: ${why}`, { next })));
    const abort = (): void => {
      channel?.destroy();
      unreachable('the request was cancelled');
    };
    const broke = (): void => unreachable('the connection broke');
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort);
    client.once('close', broke);
    try {
      client.openssh_forwardOutStreamLocal(socketPath, (error, stream) => {
        if (error !== undefined) return settle(() => resolve(null));
        channel = stream;
        let said = '';
        stream.setEncoding('utf8').on('data', (text: string) => {
          said += text;
          if (said.length > longestLine) return void stream.destroy();
          const end = said.indexOf('\n');
          if (end < 0) return;
          // Not once it is closed: that takes both sides several small packets, and each may wait for the one before.
          settle(() => resolve(said.slice(0, end)));
          stream.destroy();
        });
        stream.on('error', () => undefined);
        stream.on('close', () => settle(() => resolve(said)));
        if (signal.aborted) stream.destroy();
        // Over there the channel stays until both sides have ended.
        else stream.end(`${line}\n`);
      });
    } catch (error) {
      unreachable(wordsOf(error));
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
      const lines = createLines(longestLine, (line) => {
        if (!stopped) onLine(line);
      });
      const decoder = new StringDecoder('utf8');
      let bytes = 0;
      stream.on('data', (chunk: Buffer) => {
        // What was on its way is let go, so that the channel ends.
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
    end(wordsOf(error));
  }
  return {
    stop() {
      stopped = true;
      channel?.close();
      channel?.resume();
    },
  };
}
