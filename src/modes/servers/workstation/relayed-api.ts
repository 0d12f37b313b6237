/** The operator API, relayed by the hosts' deployers. It works before any credentials exist and wherever SSH does. */
import { setTimeout as delay } from 'node:timers/promises';
import { ApiClient } from '../../../api/client.ts';
import { hasCode } from '../../../api/errors.ts';
import type { Route } from '../../../api/route.ts';
import { getStatus } from '../../../api/routes/cluster.ts';
import type { Server } from '../server.ts';
import { RegentError } from '../../../domain/errors.ts';

const callTimeoutMs = 30_000;
const retryMs = 500;

export class RelayedApi extends ApiClient {
  readonly #servers: readonly Server[];
  readonly #failoverMs: number;

  /** @param failoverMs how long a call waits for a daemon to become active */
  constructor(servers: readonly Server[], failoverMs = 30_000) {
    super({ socket: '' });
    this.#servers = servers;
    this.#failoverMs = failoverMs;
  }

  override async call<Input, Output>(route: Route<Input, Output>, input: NoInfer<Input>): Promise<Output> {
    return (await this.#callActive(route as Route<unknown, unknown>, input)).result as Output;
  }

  async activeServer(): Promise<Server> {
    return (await this.#callActive(getStatus as Route<unknown, unknown>, undefined)).server;
  }

  async #callActive(route: Route<unknown, unknown>, input: unknown): Promise<{ server: Server; result: unknown }> {
    for (const deadlineMs = performance.now() + this.#failoverMs; ; await delay(retryMs)) {
      for (const server of this.#servers) {
        try {
          return { server, result: await server.call('callDaemon', route, input, callTimeoutMs) };
        } catch (error) {
          if (!hasCode(error, 'REGENT_NO_DAEMON') && !hasCode(error, 'REGENT_DEPOSED')) throw error;
        }
      }
      if (performance.now() >= deadlineMs)
        throw new RegentError('REGENT_NO_DAEMON', 'no daemon is active', { next: 'Run `./regent logs`.' });
    }
  }
}
