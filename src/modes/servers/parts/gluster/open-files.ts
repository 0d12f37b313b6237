/**
 * Finds open files whose writes skip a connected brick. GlusterFS does not reopen a descriptor on a returning brick if locks are involved.
 * Such a descriptor has two replicas, and fails when one of them restarts.
 */
import { join } from 'node:path';
import { MachineError } from '../../../../domain/errors.ts';
import { storageMountPoint } from '../../../../domain/mesos/task-info.ts';
import { volume } from '../../../../storage/bricks.ts';
import type { HookContext } from '../../part.ts';

type Run = HookContext['run'];

/** An `open` or `close` in progress also makes the bricks differ, so the majority of these samples decides. */
const samples = 7;
const maxNamedFiles = 5;
const limit = { timeoutMs: 15_000 };

interface Connection {
  readonly isConnected: boolean;
  /** Whether a descriptor has lost its lock on this brick. The client keeps listing it after it is closed. */
  readonly hasLostLock: boolean;
  /** The number of descriptors that are open on this brick, and of those that hold a lock. */
  readonly open: number;
  readonly locked: number;
}

/** Reads the state of the client's connections, in the order of the bricks. Rejects if it is unknown. */
export async function readConnections(run: Run, share: string, attempts = 3): Promise<readonly Connection[]> {
  const files = [0, 1, 2].map((brick) => `${volume}-client-${brick}/private`);
  const output = await run('env', [`--chdir=${join(share, '.meta/graphs/active')}`, 'tail', '--lines=+1', ...files], limit);
  const states = output.split(/^==> /m).filter((state) => /^connected = /m.test(state));
  if (states.length === files.length) return states.map(parseConnection);
  // The client omits a state whose mutex is taken.
  if (attempts > 1) return readConnections(run, share, attempts - 1);
  throw new MachineError("cannot read the state of the share's client");
}

function parseConnection(state: string): Connection {
  const descriptors = state.split('remote_fd = ').slice(1);
  const open = descriptors.filter((descriptor) => !descriptor.startsWith('-1'));
  return {
    isConnected: /^connected = 1$/m.test(state),
    hasLostLock: open.length < descriptors.length,
    open: open.length,
    locked: open.filter((descriptor) => descriptor.includes('granted-posix-lock')).length,
  };
}

/** Lists the files that this host has open for writing. The `stat` of `-xtype` makes the client reopen those that are not locked. */
async function filesInUse(run: Run, share: string): Promise<readonly string[]> {
  const roots = [`${share}/`, `${storageMountPoint}/share/`];
  // Processes exit during the search.
  const script = String.raw`find /proc/[0-9]*/fd \( -lname "$1*" -o -lname "$2*" \) ! -xtype l -perm -u=w -printf '%l\0' || true`;
  const paths = (await run('sh', ['-c', script, 'sh', ...roots], limit)).split('\0');
  return [...new Set(paths.flatMap((path) => roots.filter((root) => path.startsWith(root)).map((root) => path.replace(root, '/shared/'))))];
}

function isSkipped(connections: readonly Connection[], brick: number): boolean {
  const own = connections[brick];
  return own?.isConnected === true && connections.some(({ open, locked }) => open > own.open && (own.hasLostLock || locked > own.locked));
}

/**
 * Checks for writes that miss a brick. Resolves to `null` if no writer skips one of these bricks. Otherwise it resolves to some of the
 * files that are open for writing, because the client does not name the affected ones. Rejects if the client's state is unknown.
 */
export async function underReplicatedFiles(run: Run, share: string, bricks = [0, 1, 2]): Promise<readonly string[] | null> {
  const connected = (await readConnections(run, share)).filter(({ isConnected }) => isConnected);
  if (connected.every(({ open, hasLostLock }) => open === connected[0]?.open && (open === 0 || !hasLostLock))) return null;
  const files = await filesInUse(run, share);
  if (files.length === 0) return null;
  const seen: (readonly Connection[])[] = [];
  while (seen.length < samples) seen.push(await readConnections(run, share));
  const isAffected = bricks.some((brick) => seen.filter((connections) => isSkipped(connections, brick)).length > samples / 2);
  return isAffected ? files.slice(0, maxNamedFiles) : null;
}
