/** Follows, in ZooKeeper, which Mesos master leads. */
import { ZooKeeperSession, type Answer } from '../../clients/zookeeper.ts';
import { RegentError, wordsOf } from '../../domain/errors.ts';
import { masterNodes } from '../../protocols/mesos/leading-master.ts';
import { errors, greetsWithinMs, pathRequest, ZooKeeperWireError } from '../../protocols/zookeeper/wire.ts';

export interface FollowOptions {
  /** `host:port`, tried in turn. */
  readonly servers: readonly string[];
  readonly path: string;
  readonly credentials?: string;
  readonly signal: AbortSignal;
  readonly timeoutMs?: number;
  /**
   * Told the data of every master's node, the leading one's first, whenever there are others; without it only the leading one's is read.
   */
  readonly onMasters?: (data: readonly string[]) => void;
}

/** Where nothing else is said: how long a session outlives its connection. A server that answers none is given up sooner. */
const defaultTimeoutMs = 10_000;

/**
 * Tells the data of the leading master's node, and again whenever another one leads; `null` while none does. Ends when the signal
 * says so; rejects with `REGENT_ZOOKEEPER` when no server can be asked any more, and with what the listener throws.
 */
export async function followLeader(options: FollowOptions, onLeader: (data: string | null) => void): Promise<void> {
  const failures: string[] = [];
  for (const server of options.servers) {
    if (options.signal.aborted) return;
    const outcome = await followOn(server, options, onLeader);
    if (options.signal.aborted) return;
    failures.push(`${server}: ${outcome.why}`);
    // What was learnt from a session that worked is out of date now: the caller begins anew.
    if (outcome.wasOpen) break;
  }
  throw new RegentError('REGENT_ZOOKEEPER', `cannot query ZooKeeper for the leading master: ${failures.join('; ')}`, {
    next: 'Check that these servers are running and reachable from this host.',
  });
}

interface Outcome {
  readonly why: string;
  readonly wasOpen: boolean;
}

function followOn(
  server: string,
  { servers, path, credentials, signal, timeoutMs = defaultTimeoutMs, onMasters }: FollowOptions,
  onLeader: (data: string | null) => void,
): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    let wasOpen = false;
    let looks = 0;

    const end = (why: string): void => {
      signal.removeEventListener('abort', stop);
      session.abandon();
      resolve({ why, wasOpen });
    };
    const stop = (): void => end('stopped');
    const ask = (operation: 'exists' | 'getData' | 'getChildren', node: string, watch: boolean, answer: Answer): void =>
      session.ask(
        (xid) => pathRequest(xid, operation, node, watch),
        (code, body) => {
          try {
            answer(code, body);
          } catch (error) {
            // The listener's own error is passed on unchanged.
            if (!(error instanceof ZooKeeperWireError)) reject(error as Error);
            end(wordsOf(error));
          }
        },
      );
    const refused = (error: number): void =>
      end(error === errors.noAuth || error === errors.authFailed ? `permission denied for ${path}` : `error ${error}`);

    const look = (): void =>
      ask('getChildren', path, true, (error, body) => {
        if (error === errors.noNode) return awaitFolder();
        if (error !== 0) return refused(error);
        const [leader, ...others] = masterNodes(body.texts());
        wasOpen = true;
        looks += 1;
        if (leader === undefined) {
          onLeader(null);
          return onMasters?.([]);
        }
        const look = looks;
        const read: string[] = [];
        let unread = 1 + others.length;
        const take = (data: string | null): void => {
          if (data !== null) read.push(data);
          unread -= 1;
          // Answers come in the order of the questions; those to an earlier look are out of date.
          if (unread === 0 && look === looks) onMasters?.(read);
        };
        readNode(leader, (data) => {
          if (data !== null) onLeader(data);
          take(data);
        });
        if (onMasters !== undefined) for (const name of others) readNode(name, take);
      });
    /** `null`: it has gone since it was listed; the watch tells. */
    const readNode = (name: string, answer: (data: string | null) => void): void =>
      ask('getData', `${path}/${name}`, false, (error, data) => {
        if (error !== 0 && error !== errors.noNode) return refused(error);
        answer(error === 0 ? data.text() : null);
      });
    const awaitFolder = (): void =>
      ask('exists', path, true, (error) => {
        if (error === 0) return look();
        if (error !== errors.noNode) return refused(error);
        wasOpen = true;
        onLeader(null);
      });

    const session = new ZooKeeperSession(
      { servers: [server], path, ...(credentials !== undefined && { credentials }) },
      timeoutMs,
      { open: look, changed: look, lost: end, disconnected: end },
      greetsWithinMs(timeoutMs, servers.length),
    );
    signal.addEventListener('abort', stop, { once: true });
  });
}
