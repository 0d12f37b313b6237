/** An HTTP client for the gateway, for programs on this machine. */
import { Agent as SocketAgent } from 'node:https';
import { Agent, fetch, request, type RequestInit, type Response } from 'undici';
import { readCachedFile } from '../util/file-cache.ts';

export class GatewayClient {
  /** Jupyter's URL, without a trailing slash. */
  readonly url: string;
  readonly socketUrl: string;
  /** Options for opening a WebSocket to `socketUrl`. */
  readonly socketOptions: { readonly agent?: SocketAgent };
  readonly #agent: Agent;

  /**
   * @param listen `address:port`
   * @param certFile the gateway's certificate, if it uses TLS. Only this certificate is trusted, and its names are not checked.
   * @param options `rejectUnauthorized: false` suits a long-lived client that sends no secret, because the certificate is renewed;
   * `baseUrl` is the `base-url` setting
   */
  constructor(listen: string, certFile?: string, { rejectUnauthorized = true, baseUrl = '/' } = {}) {
    this.url = `${certFile === undefined ? 'http' : 'https'}://${listen}${baseUrl.slice(0, -1)}`;
    this.socketUrl = this.url.replace('http', 'ws');
    const tls =
      certFile === undefined
        ? null
        : { ca: readCachedFile(certFile).content, rejectUnauthorized, allowPartialTrustChain: true, checkServerIdentity: () => undefined };
    this.socketOptions = tls === null ? {} : { agent: new SocketAgent(tls) };
    this.#agent = new Agent(tls === null ? {} : { connect: tls });
  }

  ask(path: string, init: RequestInit = {}): Promise<Response> {
    // The gateway's own routes are not under the base URL.
    return fetch(path.startsWith('/.regent/') ? new URL(path, this.url) : `${this.url}${path}`, { ...init, dispatcher: this.#agent });
  }

  /** Returns the status of a GET request to Jupyter. It takes less CPU time than `ask`, which creates web streams. */
  async statusOf(path: string, signal: AbortSignal): Promise<number> {
    const { statusCode, body } = await request(`${this.url}${path}`, { signal, dispatcher: this.#agent });
    await body.dump();
    return statusCode;
  }

  /** Aborts the requests in flight. */
  close(): Promise<void> {
    return this.#agent.destroy();
  }
}

/** Jupyter's version route, which needs no login. The listener may not be this cluster's gateway, so it must not get the token. */
const probePath = '/api?no_track_activity=1';
/** A leadership transfer, during which the gateway queues requests, takes less than this. */
const probeTimeoutMs = 1_000;
const probeIntervalMs = 1_000;
const retryMs = 250;

/**
 * Probes Jupyter through the gateway, as a client would, until it is stopped.
 *
 * @param onResult called after each probe with the reason for its failure, or `null`
 * @returns a function that stops the probing
 */
export function startGatewayProbe(outside: GatewayClient, onResult: (failure: string | null) => void): () => void {
  let timer: NodeJS.Timeout | undefined;
  let isStopped = false;
  const probe = async (): Promise<void> => {
    const failure = await outside
      .statusOf(probePath, AbortSignal.timeout(probeTimeoutMs))
      .then((status) => (status < 300 ? null : `it answers ${status}`))
      .catch((error: unknown) =>
        error instanceof Error && error.name === 'TimeoutError' ? `no answer within ${probeTimeoutMs / 1_000} s` : reasonOf(error),
      );
    if (isStopped) return;
    onResult(failure);
    timer = setTimeout(() => void probe(), failure === null ? probeIntervalMs : retryMs);
  };
  void probe();
  return () => {
    isStopped = true;
    clearTimeout(timer);
    void outside.close();
  };
}

/** Unwraps the cause behind undici's generic "fetch failed". */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? error.cause.message : error.message;
}
