/** Tracks whether this master leads, and redirects requests if it does not (Apache Mesos: src/master/http.cpp, `redirect`). */
import type { ServerResponse } from 'node:http';
import type { Message } from '../../../protocols/mesos/codec.ts';
import { Election } from '../election.ts';
import { log, sendEmpty, sendText } from '../http.ts';
import { parseZooKeeper } from '../../../adapters/clients/zookeeper.ts';

export interface LeadershipOptions {
  /** A `zk://` URL. If it is empty, this is the only master and always leads. */
  readonly zk: string;
  readonly sessionTimeoutMs: number;
  readonly info: Message;
  /** Called when this master is elected, with the state that the previous leader stored (`null` without ZooKeeper). */
  readonly onElected: (state: string | null) => void;
  /** Called when this master loses leadership. Another one may already lead. */
  readonly onDeposed: (why: string) => never;
}

export class Leadership {
  readonly #options: LeadershipOptions;
  #election: Election | null = null;
  /** The leading master's URL, which may be this master's own; `null` if no leader is known. */
  #leaderUrl: string | null = null;
  #isElected = false;

  constructor(options: LeadershipOptions) {
    this.#options = options;
  }

  /** Joins the election. Without ZooKeeper, this master is elected immediately. */
  begin(): void {
    if (this.#options.zk === '') this.#elected(null);
    else this.#stand();
  }

  get isElected(): boolean {
    return this.#isElected;
  }

  /** Stores state for the next leader. */
  write(state: string): void {
    this.#election?.writeState(state);
  }

  /** Withdraws from the election. Resolves once another master can be elected. */
  async close(): Promise<void> {
    await this.#election?.close();
  }

  /** Redirects to the leading master, or responds with 503 if there is none. */
  redirect(response: ServerResponse, path: string): void {
    // A restarted master sees its previous node as the leader until that session expires. No master leads meanwhile.
    const isFormerSelf = !this.#isElected && this.#leaderUrl === this.#ownUrl;
    if (this.#leaderUrl === null || isFormerSelf) return sendText(response, 503, 'No leader elected');
    sendEmpty(response, 307, { location: `${this.#leaderUrl.replace(/^http:/, '')}${path}` });
  }

  get #ownUrl(): string {
    const { address } = this.#options.info as { address: { ip: string; port: number } };
    return `http://${address.ip}:${address.port}`;
  }

  #stand(): void {
    const { zk, sessionTimeoutMs, info, onDeposed } = this.#options;
    this.#election = new Election(parseZooKeeper(zk), sessionTimeoutMs, info, {
      leads: (leader) => {
        this.#leaderUrl = leader?.url ?? null;
        if (this.#isElected && leader?.isSelf !== true) onDeposed('another master leads');
        if (leader?.isSelf !== true || this.#isElected) return;
        void this.#election?.readState().then((state) => this.#elected(state));
      },
      lost: (why) => {
        this.#leaderUrl = null;
        if (this.#isElected) onDeposed(why);
        log('lost ZooKeeper, reconnecting', { why });
        this.#stand();
      },
    });
  }

  #elected(state: string | null): void {
    if (this.#isElected) return;
    this.#isElected = true;
    this.#leaderUrl = this.#ownUrl;
    log('leads', { id: this.#options.info['id'] });
    this.#options.onElected(state);
  }
}
