/** The failover history in the infra etcd. It is stored like a secret, because those outlive `down`. */
import { setTimeout as delay } from 'node:timers/promises';
import { withFailovers, type Failover } from '../../domain/monitoring/failovers.ts';
import { Queues } from '../../domain/queues.ts';
import { findSecret, type ClusterStore } from '../../ports/cluster-store.ts';
import type { Tokens } from '../tokens.ts';

export const failoversSecret = 'failover-history';

interface Options {
  readonly store: Pick<ClusterStore, 'secret' | 'replaceSecret'>;
  /** A concurrent load of the store would make it restore the previous value. */
  readonly exclusively: Tokens['exclusively'];
  readonly onError: (error: unknown) => void;
  readonly retryMs: number;
}

export class FailoverStore {
  readonly #options: Options;
  readonly #writes = new Queues();
  #unsaved: readonly Failover[] = [];

  constructor(options: Options) {
    this.#options = options;
  }

  /**
   * Lists the failovers, oldest first, including those that are not stored yet.
   * @throws an error of `ClusterStore.secret`
   */
  list(): Promise<readonly Failover[]> {
    return this.#options.exclusively(async () => withFailovers(await this.#read(), this.#unsaved));
  }

  /** Stores a failover, and retries until that succeeds. */
  add(failover: Failover): Promise<void> {
    const { exclusively, onError, retryMs } = this.#options;
    this.#unsaved = withFailovers(this.#unsaved, [failover]);
    return this.#writes.add('history', async () => {
      while (this.#unsaved.length > 0) {
        await exclusively(() => this.#write()).catch((error: unknown) => {
          onError(error);
          return delay(retryMs, undefined, { ref: false });
        });
      }
    });
  }

  async #write(): Promise<void> {
    const entries = this.#unsaved;
    await this.#options.store.replaceSecret(failoversSecret, JSON.stringify(withFailovers(await this.#read(), entries)));
    this.#unsaved = this.#unsaved.filter((entry) => !entries.includes(entry));
  }

  /**
   * Reads the stored failovers. The value is authenticated, so it needs no validation. Any error but its absence must propagate, or a write
   * would drop entries.
   */
  async #read(): Promise<readonly Failover[]> {
    return JSON.parse((await findSecret(this.#options.store, failoversSecret)) ?? '[]') as readonly Failover[];
  }
}
