/**
 * Chooses among the members of an etcd. A host that loses power closes no connection, and a short timeout cannot tell it from a slow
 * disk or an election. So a slow request triggers a probe of all members that needs neither disk nor quorum.
 */
import type { ClientRequest } from 'node:http';
import type { Request } from './etcd-transport.ts';

const slowMs = 300;
/** A member is unresponsive if its probe is this much later than the first response. */
const lateMs = 400;
const probeTimeoutMs = 2_000;

export class EtcdEndpoints {
  readonly #send: Request;
  readonly #open = new Map<ClientRequest, string>();
  #order: readonly string[];
  #unresponsive = new Set<string>();
  #isProbing = false;

  constructor(endpoints: readonly string[], send: Request) {
    this.#order = endpoints;
    this.#send = send;
  }

  /** The best endpoint that has not been tried. */
  choose(tried: readonly string[] = []): string | undefined {
    const left = this.#order.filter((endpoint) => !tried.includes(endpoint));
    return left.find((endpoint) => !this.#unresponsive.has(endpoint)) ?? left[0];
  }

  demote(endpoint: string): void {
    this.#order = [...this.#order.filter((other) => other !== endpoint), endpoint];
  }

  /** Returns a request function for the endpoint. Its requests and streams fail as soon as a probe finds the endpoint unresponsive. */
  requester(endpoint: string): Request {
    if (this.#order.length < 2) return this.#send;
    return (url, options, onResponse) => {
      const request = this.#send(url, options, onResponse);
      const slow = setInterval(() => void this.#probeAll(), slowMs).unref();
      this.#open.set(request, endpoint);
      request.once('response', () => {
        clearInterval(slow);
        this.#unresponsive.delete(endpoint);
      });
      return request.once('close', () => {
        clearInterval(slow);
        this.#open.delete(request);
      });
    };
  }

  async #probeAll(): Promise<void> {
    if (this.#isProbing) return;
    this.#isProbing = true;
    const pending = new Set(this.#order);
    const done = new AbortController();
    const timeout = setTimeout(() => done.abort(), probeTimeoutMs).unref();
    try {
      await Promise.any(this.#order.map((endpoint) => this.#probe(endpoint, done.signal).then(() => pending.delete(endpoint))));
      clearTimeout(timeout);
      // `setImmediate` lets pending responses be read first, in case this process stalled.
      await new Promise((resolve) => setTimeout(() => setImmediate(resolve), lateMs).unref());
      this.#unresponsive = pending;
      for (const [request, endpoint] of this.#open) if (pending.has(endpoint)) request.destroy(new Error(`${endpoint} is unresponsive`));
    } catch {
      // No member responds, so none is a better choice.
    } finally {
      done.abort();
      this.#isProbing = false;
    }
  }

  #probe(endpoint: string, signal: AbortSignal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#send(`${endpoint.replace(/\/$/, '')}/version`, { signal }, (response) => resolve(response.on('error', reject).resume()))
        .on('error', reject)
        .on('socket', (socket) => socket.unref())
        .end();
    });
  }
}
