/** Probes the trial's containers over SSH, as the daemon would reach them. */
import { once } from 'node:events';
import { connect as connectSocket } from 'node:net';
import { createInterface } from 'node:readline';
import { shareTestPrefix } from '../../../adapters/backup/restore-share.ts';
import { connect, type SshConnection } from '../../../adapters/ssh/connection.ts';
import { script } from '../../../adapters/ssh/scripts.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import type { ReachableNode } from '../../../domain/mesos/observations.ts';
import type { TrialProbe } from '../../../domain/mesos/trial.ts';
import { poll, retry, withTimeout } from '../../../util/wait.ts';

const sshPort = 22;
const etcdPorts = [2379, 2380];
/** The ports that the daemon needs besides SSH. The trial listens on them in place of etcd and Jupyter. */
const servicePorts = [...etcdPorts, 8888];
/** Each container connects to this many others, so that the work does not grow with the square of the agents. */
const maxPeers = 8;
const connectMs = 3_000;
/** Time for Felix to program an endpoint, and for its route to spread. */
const networkMs = 20_000;
const sshStartMs = 90_000;
const shareMs = 30_000;
/** A client of a network file system may cache a folder's entries. */
const shareCacheMs = 5_000;
const intervalMs = 500;

type Entered = Extract<TrialProbe, { kind: 'entered' }>;

interface Session extends ReachableNode {
  readonly ssh: SshConnection;
  readonly share: { readonly type: string } | { readonly why: string };
}

const folderOf = (taskId: string): string => `${shareTestPrefix}${taskId}`;

export class TrialContainers {
  readonly #clusterName: string;
  readonly #privateKey: string;
  readonly #connections: SshConnection[] = [];
  /** Each removes one container's folder, and resolves to its name if that is unconfirmed. */
  readonly #removals: (() => Promise<string | null>)[] = [];

  constructor(clusterName: string, privateKey: string) {
    this.#clusterName = clusterName;
    this.#privateKey = privateKey;
  }

  /** @param isRunning whether a task is still worth waiting for */
  async probe(
    nodes: readonly ReachableNode[],
    isRunning: (taskId: string) => boolean,
    signal: AbortSignal,
  ): Promise<Readonly<Record<string, TrialProbe>>> {
    const probes: Record<string, TrialProbe> = {};
    const entered = await Promise.all(
      nodes.map(async (node): Promise<readonly Session[]> => {
        const isWanted = (): boolean => !signal.aborted && isRunning(node.taskId);
        const isUp = (code: string | null): boolean => code === null || code === 'ECONNREFUSED';
        const knock = (): Promise<string | null> => connectionError(node.address, sshPort);
        const code = await poll(knock, (result) => isUp(result) || !isWanted(), networkMs, intervalMs);
        try {
          if (code === null || isUp(code)) return [await this.#enter(node, isWanted)];
          probes[node.taskId] = { kind: 'unreachable', code };
        } catch (cause) {
          probes[node.taskId] = { kind: 'noLogin', why: errorMessageOf(cause) };
        }
        return [];
      }),
    );
    const sessions = entered.flat();
    await Promise.all(
      sessions.map(async (session, index) => {
        const others = [...sessions.slice(index + 1), ...sessions.slice(0, index)];
        probes[session.taskId] = await Promise.all([
          closedPortsOf(session, signal),
          closedPeersOf(session, others.slice(0, maxPeers), signal),
          compareShare(session, others, this.#clusterName, signal),
        ]).then(
          ([closedPorts, closedPeers, share]) => ({ kind: 'entered', closedPorts, closedPeers, share }),
          (cause: unknown) => ({ kind: 'noLogin', why: errorMessageOf(cause) }),
        );
      }),
    );
    return probes;
  }

  /** Removes the folders and disconnects. @throws {RegentError} if a folder may remain */
  async close(): Promise<void> {
    const left = (await Promise.all(this.#removals.map((remove) => remove()))).filter((name) => name !== null);
    for (const connection of this.#connections) connection.close();
    if (left.length > 0) throw new RegentError('REGENT_TIMEOUT', `the share may still have ${left.join(', ')}`);
  }

  async #enter(node: ReachableNode, isWanted: () => boolean): Promise<Session> {
    const options = { host: node.address, port: sshPort, username: 'root', privateKeys: [this.#privateKey], fingerprint: null };
    const ssh = await retry(() => connect(options), sshStartMs, intervalMs, isWanted);
    if (!isWanted()) {
      ssh.close();
      throw new RegentError('REGENT_NODE_UNREACHABLE', 'the task has ended');
    }
    this.#connections.push(ssh);
    const folder = folderOf(node.taskId);
    const channel = await ssh.exec(script('trial-hold', folder, ...servicePorts.map(String)));
    let stderr = '';
    channel.stderr.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-1_000)));
    const exited = new Promise<number | undefined>((resolve) => channel.once('close', resolve));
    const firstLine = new Promise<string>((resolve) => createInterface({ input: channel }).once('line', resolve));
    const outcome = await withTimeout(
      Promise.race([firstLine.then((type) => ({ type })), exited.then(() => ({ why: stderr.trim() || 'the probe failed' }))]),
      shareMs,
    );
    // A probe that failed has already removed what it created.
    if (outcome === null || 'type' in outcome)
      this.#removals.push(async () => {
        channel.end();
        return (await withTimeout(exited, shareMs)) === 0 ? null : folder;
      });
    return { ...node, ssh, share: outcome ?? { why: `it did not respond within ${shareMs / 1000} s` } };
  }
}

/** The error code of a TCP connection; `null` if it succeeds. */
async function connectionError(host: string, port: number): Promise<string | null> {
  const socket = connectSocket({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(connectMs) });
    return null;
  } catch (error) {
    const { code = 'ABORT_ERR' } = error as NodeJS.ErrnoException;
    return code === 'ABORT_ERR' ? 'ETIMEDOUT' : code;
  } finally {
    socket.destroy();
  }
}

/** Repeats a search for faults until it finds none, and otherwise resolves to the last ones. */
function persistent<T>(search: () => Promise<readonly T[]>, timeoutMs: number, signal: AbortSignal): Promise<readonly T[]> {
  return poll(search, (faults) => faults.length === 0 || signal.aborted, timeoutMs, intervalMs);
}

async function look({ ssh }: Session, kind: 'folders' | 'marker' | 'ports', names: readonly string[]): Promise<readonly string[]> {
  const { stdout, stderr, exitCode } = await ssh.run(script('trial-look', kind, ...names), { signal: AbortSignal.timeout(shareMs) });
  if (exitCode !== 0) throw new RegentError('REGENT_NODE_UNREACHABLE', `a command exited with ${exitCode}: ${stderr.trim()}`);
  return stdout.split('\n').filter(Boolean);
}

function closedPortsOf({ address }: Session, signal: AbortSignal): Promise<Entered['closedPorts']> {
  const search = async (): Promise<readonly number[]> =>
    (await Promise.all(servicePorts.map(async (port) => ((await connectionError(address, port)) === null ? [] : [port])))).flat();
  return persistent(search, networkMs, signal);
}

function closedPeersOf(session: Session, peers: readonly Session[], signal: AbortSignal): Promise<Entered['closedPeers']> {
  const targets = peers.flatMap(({ taskId, address }) =>
    [sshPort, ...etcdPorts].map((port) => ({ taskId, port, name: `${address}/${port}` })),
  );
  const names = targets.map(({ name }) => name);
  const search = async (): Promise<Entered['closedPeers']> => {
    const closed = await look(session, 'ports', names);
    return targets.filter(({ name }) => closed.includes(name));
  };
  return persistent(search, networkMs, signal);
}

async function compareShare(
  session: Session,
  others: readonly Session[],
  clusterName: string,
  signal: AbortSignal,
): Promise<Entered['share']> {
  if ('why' in session.share) return session.share;
  const writers = others.filter(({ share }) => 'type' in share).map(({ taskId }) => taskId);
  const search = async (): Promise<readonly string[]> => {
    const seen = await look(session, 'folders', writers.map(folderOf));
    return writers.filter((taskId) => !seen.includes(folderOf(taskId)));
  };
  try {
    const missing = await persistent(search, shareCacheMs, signal);
    const isMarked = (await look(session, 'marker', [clusterName])).length > 0;
    return { type: session.share.type, isMarked, sees: writers.filter((taskId) => !missing.includes(taskId)) };
  } catch (cause) {
    return { why: errorMessageOf(cause) };
  }
}
