/** The client of the operator API. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { MachineError, RegentError, errorMessageOf } from '../domain/errors.ts';
import type { OperatorCommand } from '../domain/changes/operator-commands.ts';
import type { ClusterStatus } from '../domain/monitoring/status.ts';
import { withTags, type ClusterTag } from '../domain/monitoring/tags.ts';
import { http } from '../util/http.ts';
import { decodeError, hasCode, unknownOutcome, unsupportedByDaemon } from './errors.ts';
import { tunnelProtocol, type AnyRoute, type Route, type StreamRoute, type TunnelRoute } from './route.ts';
import { getStatus, sendOrder } from './routes/cluster.ts';
import { describeAddress, isAuthenticationError, openConnection, type ApiAddress } from './transport.ts';

/** Long enough that a busy machine does not fail a command. */
const defaultTimeoutMs = 15_000;
const pollIntervalMs = 250;
/** How long a daemon restart or a takeover by a standby may interrupt polling. */
const failoverMs = 30_000;
/** Bounds the retries, in case a request crashes every daemon that receives it. */
const maxAttempts = 4;

interface ClientOptions {
  readonly adviceIfDown?: string;
}

interface Deadline {
  readonly timeoutMs?: number;
}

/**
 * Every method throws the daemon's own `RegentError`, `REGENT_NO_DAEMON` if no daemon responds, `REGENT_CREDENTIALS` if TLS
 * authentication fails, and `REGENT_OLDER_CONTAINERS` if the daemon lacks the route.
 */
export class ApiClient {
  readonly address: ApiAddress;
  /** Whether requests wait for a standby to take over, and are then repeated. */
  readonly followsFailover: boolean;
  readonly #options: ClientOptions;
  readonly #timeoutMs: number;

  constructor(address: ApiAddress, options: ClientOptions = {}) {
    this.address = address;
    this.followsFailover = 'connect' in address;
    this.#options = options;
    this.#timeoutMs = this.followsFailover ? failoverMs : defaultTimeoutMs;
  }

  call<Input, Output>(route: Route<Input, Output>, input: NoInfer<Input>, { timeoutMs = this.#timeoutMs }: Deadline = {}): Promise<Output> {
    return this.#exchange(route, input, AbortSignal.timeout(timeoutMs), async (response) => {
      const body = await text(response);
      return (route.contentType === undefined ? JSON.parse(body) : body) as Output;
    });
  }

  /** Passes each line of a streamed response to `onLine`, until the daemon sends `done`. By default there is no deadline. */
  stream<Input, Line>(
    route: StreamRoute<Input, Line>,
    input: NoInfer<Input>,
    onLine: (line: Line) => void,
    { timeoutMs }: Deadline = {},
  ): Promise<void> {
    return this.#exchange(route, input, timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs), async (response) => {
      let rest = '';
      for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
        const lines = (rest + chunk).split('\n');
        rest = lines.pop() ?? '';
        for (const json of lines) {
          const line = JSON.parse(json) as Line & { readonly done?: unknown };
          const error = decodeError(line);
          if (error !== null) throw error;
          if (line.done === true) return;
          onLine(line);
        }
      }
      throw new Error('the response ended early');
    });
  }

  tunnel<Input>(route: TunnelRoute<Input>, input: NoInfer<Input>): Promise<Duplex> {
    return this.#exchange(route, input, undefined, (response) => Promise.resolve(response.socket));
  }

  async status(deadline: Deadline = {}): Promise<ClusterStatus> {
    const status = await this.call(getStatus, undefined, deadline);
    if (!Array.isArray(status?.decisions)) throw this.#explain(new Error('the response is not the status of a cluster'));
    return { ...withTags('cluster', status), containers: status.containers.map((container) => withTags('container', container)) };
  }

  /**
   * Sends an operator command.
   * @throws {RegentError} `REGENT_NOT_NOW` if the daemon's state does not allow the command
   */
  async order(order: OperatorCommand): Promise<void> {
    const { state, tags, isTaken } = withTags('cluster', await this.call(sendOrder, order));
    if (!isTaken && !(this.followsFailover && isInEffect(order, tags)))
      throw new RegentError('REGENT_NOT_NOW', `the daemon cannot do that while its state is ${state}`, { next: 'Run `./regent status`.' });
  }

  /**
   * Polls until `isDone` accepts a status, and keeps polling through a daemon failover. By default there is no deadline.
   *
   * @throws {RegentError} `REGENT_TIMEOUT`
   */
  async until(isDone: (status: ClusterStatus) => boolean, { timeoutMs = Infinity }: Deadline = {}): Promise<ClusterStatus> {
    const deadlineMs = performance.now() + timeoutMs;
    for (let status = await this.status(); ; status = await this.#nextStatus(deadlineMs)) {
      if (isDone(status)) return status;
      if (performance.now() >= deadlineMs)
        throw new RegentError('REGENT_TIMEOUT', `timed out: ${status.waitingFor[0] ?? `the daemon's state is ${status.state}`}`, {
          next: 'The daemon continues any operation that it has started. Follow it with `./regent status --watch`.',
        });
    }
  }

  async #nextStatus(deadlineMs: number): Promise<ClusterStatus> {
    const giveUpAtMs = Math.min(deadlineMs, performance.now() + failoverMs);
    for (;;) {
      await delay(pollIntervalMs);
      try {
        return await this.status();
      } catch (error) {
        if (!hasCode(error, 'REGENT_NO_DAEMON') || performance.now() >= giveUpAtMs) throw error;
      }
    }
  }

  async #exchange<T>(
    route: AnyRoute,
    input: unknown,
    signal: AbortSignal | undefined,
    read: (response: IncomingMessage) => Promise<T>,
  ): Promise<T> {
    for (let attempt = 1; ; attempt += 1) {
      let connection: Duplex | undefined;
      try {
        const connecting = AbortSignal.any([AbortSignal.timeout(this.#timeoutMs), ...(signal === undefined ? [] : [signal])]);
        connection = await openConnection(this.address, connecting);
        const response = await send(connection, route, input, signal);
        if (response.statusCode === (route.kind === 'tunnel' ? 101 : 200)) return await read(response);
        const body = await text(response);
        const error = body.startsWith('{') ? decodeError(JSON.parse(body)) : null;
        if (response.statusCode === 404 && route !== getStatus) throw unsupportedByDaemon();
        throw error ?? new Error(`HTTP status ${response.statusCode}`);
      } catch (error) {
        connection?.destroy();
        const isInterrupted = connection !== undefined && (!(error instanceof RegentError) || hasCode(error, 'REGENT_DEPOSED'));
        if (!this.followsFailover || !isInterrupted || signal?.aborted === true || attempt === maxAttempts)
          throw error instanceof RegentError ? error : this.#explain(error);
        if (route === sendOrder && isDestructive(input as OperatorCommand)) throw unknownOutcome();
        await delay(pollIntervalMs);
      }
    }
  }

  #explain(error: unknown): RegentError {
    const at = describeAddress(this.address);
    const code = String((error as NodeJS.ErrnoException).code);
    if (code === 'EACCES')
      return new MachineError(`permission denied: cannot open ${at}`, { next: "Run the command as root or as the daemon's user." });
    if (isAuthenticationError(error))
      return new RegentError('REGENT_CREDENTIALS', `TLS authentication with ${at} failed (${code})`, {
        next: "The credentials are revoked or belong to another cluster. Issue new ones with the credentials command on the daemon's host.",
      });
    if (/^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/.test(code))
      return new RegentError('REGENT_NO_DAEMON', `the server at ${at} does not serve TLS`, {
        next: "Use the port of the daemon's api-listen setting.",
      });
    return new RegentError('REGENT_NO_DAEMON', `the daemon at ${at} is not responding: ${errorMessageOf(error).trim() || code}`, {
      next: this.#options.adviceIfDown ?? 'Check that it is running, and read its log.',
    });
  }
}

/** Whether repeating the command would discard the writes since its first run. */
const isDestructive = ({ type }: OperatorCommand): boolean => type === 'etcd.restore' || type === 'etcd.recover';

/** Whether a refused pause or resume is already in effect: the previous daemon may have stored it without confirming it. */
const isInEffect = ({ type }: OperatorCommand, tags: readonly ClusterTag[]): boolean =>
  (type === 'cluster.pause' && tags.includes('paused') && !tags.includes('resuming')) ||
  (type === 'cluster.resume' && tags.includes('managing'));

function send(socket: Duplex, route: AnyRoute, input: unknown, signal: AbortSignal | undefined): Promise<IncomingMessage> {
  const { method, kind } = route;
  const parameters = Object.entries(method === 'GET' ? (input ?? {}) : {}).filter(([, value]) => value !== undefined);
  const query = new URLSearchParams(parameters.map(([key, value]): [string, string] => [key, String(value)])).toString();
  const path = query === '' ? route.path : `${route.path}?${query}`;
  const headers = kind === 'tunnel' ? { connection: 'upgrade', upgrade: tunnelProtocol } : { 'content-type': 'application/json' };
  return new Promise((resolve, reject) => {
    http
      .request({ createConnection: () => socket, method, path, headers, signal }, resolve)
      .on('upgrade', (response, _, head) => {
        socket.unshift(head);
        resolve(response);
      })
      .on('error', reject)
      .end(method === 'POST' ? JSON.stringify(input) : undefined);
  });
}
