/** Watches ZooKeeper for the leading Mesos master. */
import { ZooKeeperSession, type ResponseHandler } from '../clients/zookeeper.ts';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { masterNodes } from '../../protocols/mesos/leading-master.ts';
import { errors, handshakeTimeoutFor, pathRequest, ZooKeeperWireError } from '../../protocols/zookeeper/wire.ts';

export interface FollowOptions {
  /** `host:port`, tried in turn. */
  readonly servers: readonly string[];
  readonly path: string;
  readonly credentials?: string;
  readonly signal: AbortSignal;
  readonly timeoutMs?: number;
  /** Called with the data of every master's node, leader first, whenever the set changes. Without it, only the leader's node is read. */
  readonly onMasters?: (data: readonly string[]) => void;
}

/** The default session timeout. A server that does not answer the handshake is abandoned sooner. */
const defaultTimeoutMs = 10_000;

/**
 * Reports the data of the leader's node, at once and after each change of the masters; `null` while there is no leader. Resolves when the
 * signal aborts. Rejects with `REGENT_ZOOKEEPER` if no server is reachable or the session fails, and with any error of the listener.
 */
export async function followLeader(options: FollowOptions, onLeader: (data: string | null) => void): Promise<void> {
  const failures: string[] = [];
  for (const server of options.servers) {
    if (options.signal.aborted) return;
    const outcome = await followOn(server, options, onLeader);
    if (options.signal.aborted) return;
    failures.push(`${server}: ${outcome.why}`);
    // After a working session fails, its results are stale, so the caller must start over.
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
    let listings = 0;

    const end = (why: string): void => {
      signal.removeEventListener('abort', stop);
      session.abandon();
      resolve({ why, wasOpen });
    };
    const stop = (): void => end('stopped');
    const ask = (operation: 'exists' | 'getData' | 'getChildren', node: string, watch: boolean, onResponse: ResponseHandler): void =>
      session.ask(
        (xid) => pathRequest(xid, operation, node, watch),
        (code, body) => {
          try {
            onResponse(code, body);
          } catch (error) {
            // The listener's own error is passed on unchanged.
            if (!(error instanceof ZooKeeperWireError)) reject(error as Error);
            end(errorMessageOf(error));
          }
        },
      );
    const refused = (error: number): void =>
      end(error === errors.noAuth || error === errors.authFailed ? `permission denied for ${path}` : `error ${error}`);

    const listMasters = (): void =>
      ask('getChildren', path, true, (error, body) => {
        if (error === errors.noNode) return awaitFolder();
        if (error !== 0) return refused(error);
        const [leader, ...others] = masterNodes(body.texts());
        wasOpen = true;
        listings += 1;
        if (leader === undefined) {
          onLeader(null);
          return onMasters?.([]);
        }
        const listing = listings;
        const read: string[] = [];
        let unread = 1 + others.length;
        const collect = (data: string | null): void => {
          if (data !== null) read.push(data);
          unread -= 1;
          // Responses arrive in request order. Those that belong to an earlier listing are stale.
          if (unread === 0 && listing === listings) onMasters?.(read);
        };
        readNode(leader, (data) => {
          if (data !== null) onLeader(data);
          collect(data);
        });
        if (onMasters !== undefined) for (const name of others) readNode(name, collect);
      });
    /** Passes `null` if the node was deleted since the listing. The watch reports that change. */
    const readNode = (name: string, onResponse: (data: string | null) => void): void =>
      ask('getData', `${path}/${name}`, false, (error, data) => {
        if (error !== 0 && error !== errors.noNode) return refused(error);
        onResponse(error === 0 ? data.text() : null);
      });
    const awaitFolder = (): void =>
      ask('exists', path, true, (error) => {
        if (error === 0) return listMasters();
        if (error !== errors.noNode) return refused(error);
        wasOpen = true;
        onLeader(null);
      });

    const session = new ZooKeeperSession(
      { servers: [server], path, ...(credentials !== undefined && { credentials }) },
      timeoutMs,
      { open: listMasters, changed: listMasters, lost: end, disconnected: end },
      handshakeTimeoutFor(timeoutMs, servers.length),
    );
    signal.addEventListener('abort', stop, { once: true });
  });
}
