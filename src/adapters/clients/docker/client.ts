/** dockerode on a UNIX socket, with API version negotiation and deadlines. */
import { createConnection, type Socket } from 'node:net';
import { inspect } from 'node:util';
import type Dockerode from 'dockerode';
import { apiVersionFor, isVersionError } from '../../../protocols/docker/api-version.ts';
import { http } from '../../../util/http.ts';
import { createDockerode } from './load.ts';

/** The engine answered with an error status. */
export class DockerError extends Error {
  override readonly name = 'DockerError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Makes exactly one request. */
export type DockerRequest<T> = (docker: Dockerode) => Promise<T>;

export class DockerClient {
  readonly socketPath: string;
  readonly #timeoutMs: number;
  /** The negotiated API version. It is reset if the negotiation fails, or if the engine is replaced and rejects it. */
  #version: Promise<string> | null = null;

  /** @param dockerHost `unix:///path/to/docker.sock` */
  constructor(dockerHost: string, timeoutMs: number) {
    this.socketPath = dockerHost.replace(/^unix:\/\//, '');
    this.#timeoutMs = timeoutMs;
  }

  /**
   * @param timeoutMs `null` waits for as long as the connection is open
   * @throws {DockerError} or the error of the connection
   */
  async call<T>(request: DockerRequest<T>, timeoutMs: number | null = this.#timeoutMs): Promise<T> {
    try {
      return await this.#send(request, timeoutMs, await this.#negotiate());
    } catch (error) {
      if (!(error instanceof DockerError && isVersionError(error.status, error.message))) throw error;
      this.#version = null;
      return this.#send(request, timeoutMs, await this.#negotiate());
    }
  }

  #negotiate(): Promise<string> {
    return (this.#version ??= this.#send((docker) => docker.version(), this.#timeoutMs)
      .then((response) => `v${apiVersionFor(response)}`)
      .catch((error: unknown) => {
        this.#version = null;
        throw error;
      }));
  }

  /** Each request has its own connection, because a pooled one would be stale after a restart of the engine. */
  async #send<T>(request: DockerRequest<T>, timeoutMs: number | null, version?: string): Promise<T> {
    const { socketPath } = this;
    const failure = Promise.withResolvers<never>();
    let socket: Socket | undefined;
    const agent = Object.assign(new http.Agent(), {
      // dockerode never settles if the engine dies in the middle of a response, such as a stream of events.
      createConnection: () =>
        (socket = createConnection({ path: socketPath }).on('close', () =>
          setImmediate(() => failure.reject(new Error('the connection closed before the response was complete'))),
        )),
      // dockerode formats the agent, with all of its sockets, for a debug log even if that is off.
      [inspect.custom]: () => 'Agent',
    });
    const options = { socketPath, agent, version };
    const docker = createDockerode(options);
    using _timer =
      timeoutMs === null ? undefined : setTimeout(() => failure.reject(new Error(`no response within ${timeoutMs} ms`)), timeoutMs);
    try {
      return await Promise.race([request(docker), failure.promise]);
    } catch (error) {
      socket?.destroy();
      const { statusCode, json, message } = error as Error & { statusCode?: number; json?: { message?: string } | null };
      throw statusCode === undefined ? error : new DockerError(statusCode, json?.message ?? message.trim());
    }
  }
}
