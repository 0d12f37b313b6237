/**
 * Master election in ZooKeeper, as in Mesos: each candidate creates a sequential node with its MasterInfo, and the lowest leads.
 *
 * Masters take `--zk zk://HOST:2181/mesos`, and agents the same URL as `--master`. A leader exits with status 1 before its session can
 * expire, even if its connection hangs. There is no replicated log or `--quorum`. The agent registry is stored in ZooKeeper with versioned
 * writes, so a deposed master cannot overwrite it.
 */
import type { Message } from '../../protocols/mesos/codec.ts';
import { leadingNode, masterUrl } from '../../protocols/mesos/leading-master.ts';
import { createRequest, errors, pathRequest, setDataRequest, type FrameReader } from '../../protocols/zookeeper/wire.ts';
import { ZooKeeperSession, type ZooKeeperLocation } from '../../adapters/clients/zookeeper.ts';

/** The node in which the leader stores state for its successor. Real masters list their replicated log's members there. */
const stateNode = 'log_replicas';

export interface Leader {
  /** Such as `http://10.0.0.1:5050`. */
  readonly url: string;
  /** Whether the leader is this election's own candidate. */
  readonly isSelf: boolean;
}

export interface ElectionListener {
  /** Called after every change of the candidates, with the leading master or `null` if there is none. */
  leads(leader: Leader | null): void;
  /** The session or the candidacy was lost. No further callbacks follow. */
  lost(why: string): void;
}

export class Election {
  readonly #place: ZooKeeperLocation;
  readonly #listener: ElectionListener;
  readonly #candidate: Message | null;
  readonly #session: ZooKeeperSession;
  #ownNode: string | null = null;
  #looks = 0;
  #isReopened = false;
  #stateVersion = 0;
  /** The latest state write, until ZooKeeper confirms it. */
  #unconfirmed: string | null = null;

  /** @param candidate this master's MasterInfo; `null` for an agent, which only observes the election */
  constructor(location: ZooKeeperLocation, timeoutMs: number, candidate: Message | null, listener: ElectionListener) {
    this.#place = location;
    this.#listener = listener;
    this.#candidate = candidate;
    this.#session = new ZooKeeperSession(location, timeoutMs, {
      open: (isNew) => {
        this.#isReopened = !isNew;
        if (candidate === null || this.#ownNode !== null) this.#look();
        else this.#stand(candidate);
      },
      changed: () => this.#look(),
      lost: (why) => listener.lost(why),
    });
  }

  /** Withdraws from the election. Resolves once the next candidate can lead, or if no ZooKeeper server was reachable. */
  close(): Promise<void> {
    return this.#session.close();
  }

  /** Reads the state that previous leaders stored, or an empty string if there is none. */
  readState(): Promise<string> {
    return new Promise((resolve) => {
      this.#session.ask(
        (xid) => pathRequest(xid, 'getData', this.#in(stateNode), false),
        (error, body) => {
          if (error === 0) {
            const text = body.text();
            this.#stateVersion = body.version();
            return resolve(text);
          }
          if (error !== errors.noNode) return this.#refused(error);
          this.#create(this.#in(stateNode), '', 'persistent', () => resolve(''));
        },
      );
    });
  }

  /** The write is conditional on the node's version. If another master has written meanwhile, the election is lost. */
  writeState(text: string): void {
    this.#unconfirmed = text;
    // After a reconnection the version is unknown. `#writeAgain` reads it and then performs this write.
    if (this.#isReopened) return;
    const version = this.#stateVersion;
    this.#stateVersion += 1;
    this.#session.ask(
      (xid) => setDataRequest(xid, this.#in(stateNode), text, version),
      (error) => {
        if (error !== 0) return this.#refused(error);
        if (this.#unconfirmed === text) this.#unconfirmed = null;
      },
    );
  }

  /** Repeats an unconfirmed write after a reconnection, because it may not have been applied. */
  async #writeAgain(): Promise<void> {
    await this.readState();
    this.#isReopened = false;
    if (this.#unconfirmed !== null) this.writeState(this.#unconfirmed);
  }

  #in(name: string): string {
    return `${this.#place.path}/${name}`;
  }

  #refused(error: number): void {
    void this.#session.close();
    this.#listener.lost(
      error === errors.noAuth
        ? `ZooKeeper denied access to ${this.#place.path}`
        : error === errors.badVersion
          ? 'another master has written'
          : `error ${error} of ZooKeeper`,
    );
  }

  #create(path: string, data: string, mode: 'persistent' | 'ephemeralSequential', done: (body: FrameReader) => void): void {
    this.#session.ask(
      (xid) => createRequest(xid, path, data, mode, this.#place.credentials !== undefined),
      (error, body) => {
        if (error === 0 || error === errors.nodeExists) done(body);
        else this.#refused(error);
      },
    );
  }

  /** Creates this candidate's sequential node, and any missing parent nodes. */
  #stand(candidate: Message): void {
    const parts = this.#place.path.split('/').slice(1);
    const folders = parts.map((_, depth) => `/${parts.slice(0, depth + 1).join('/')}`);
    const next = (): void => {
      const folder = folders.shift();
      if (folder !== undefined) return this.#create(folder, '', 'persistent', next);
      this.#create(this.#in('json.info_'), JSON.stringify(candidate), 'ephemeralSequential', (body) => {
        this.#ownNode = body.text().replace(/^.*\//, '');
        this.#look();
      });
    };
    next();
  }

  #look(): void {
    const readId = (this.#looks += 1);
    const isStale = (): boolean => readId !== this.#looks;
    this.#session.ask(
      (xid) => pathRequest(xid, 'getChildren', this.#place.path, true),
      (error, body) => {
        if (isStale()) return;
        if (error === errors.noNode) return this.#awaitFolder();
        if (error !== 0) return this.#refused(error);
        const names = body.texts();
        if (this.#ownNode !== null && !names.includes(this.#ownNode)) {
          void this.#session.close();
          return this.#listener.lost('our node is gone');
        }
        const name = leadingNode(names);
        if (name === null) return this.#listener.leads(null);
        this.#session.ask(
          (xid) => pathRequest(xid, 'getData', this.#in(name), false),
          (failure, data) => {
            // If the node was deleted after the listing, the watch fires and triggers another read.
            if (isStale() || failure === errors.noNode) return;
            if (failure !== 0) return this.#refused(failure);
            const leader = readLeader(data.text(), this.#candidate);
            this.#listener.leads(leader);
            if (this.#isReopened && leader?.isSelf === true) void this.#writeAgain();
          },
        );
      },
    );
  }

  #awaitFolder(): void {
    this.#session.ask(
      (xid) => pathRequest(xid, 'exists', this.#place.path, true),
      (error) => {
        if (error === 0) this.#look();
        else if (error === errors.noNode) this.#listener.leads(null);
        else this.#refused(error);
      },
    );
  }
}

/**
 * Returns `null` if the node does not describe a master. Compares master ids and not node names, because a connection may break before a
 * candidate learns the name of its node.
 */
function readLeader(text: string, candidate: Message | null): Leader | null {
  const url = masterUrl(text, 'http');
  return url === null ? null : { url, isSelf: candidate !== null && (JSON.parse(text) as Message)['id'] === candidate['id'] };
}
