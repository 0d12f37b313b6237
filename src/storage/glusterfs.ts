/**
 * Reads the GlusterFS volume in which releases up to 0.8.0 kept the share, for its migration. A brick alone may lack changes that have not
 * healed, so the copy goes through clients, which read each file from a brick that no other one blames.
 *
 * A client only repairs the names that an outdated brick lacks, without which it cannot open a replaced file. That brick stays blamed for
 * them. Every other heal is off, because it can lose the files of a folder that was renamed.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MachineError } from '../domain/errors.ts';
import { accepts } from '../util/accepts.ts';
import { tryRead } from '../util/files.ts';
import { exitOf, tryCommand } from '../util/process.ts';
import { programEnvironment } from '../util/program-environment.ts';
import type { ShareSource } from './share-copy.ts';

/** The programs that the reader needs, with their Debian packages. */
export const readerPrograms = { glusterfsd: 'glusterfs-common', glusterfs: 'glusterfs-client', rsync: 'rsync' } as const;

export interface BrickPlace {
  /** The brick's position in the volume, from 0. The bricks record each other's missed changes under this number. */
  readonly replica: number;
  /** An IPv4 address, on which it accepts only root. Without one, it listens on a socket in the scratch folder, whose path must be short. */
  readonly address?: string;
}

const brickPort = (replica: number): number => 24_100 + replica;

const socketOf = (scratch: string, replica: number): string => join(scratch, `${replica}.sock`);
const clientName = (replica: number): string => `share-client-${replica}`;
/** Where a heal parks the folders that were renamed. */
const healFolderPrefix = '.glusterfs-anonymous-inode-';
const entriesOf = (folder: string): readonly string[] => (existsSync(folder) ? readdirSync(folder) : []);
/** An interrupted change of the volume's addresses has left some of a brick's entries in this folder. */
const formerOf = (brick: string): string => `${brick}.former`;

/** False for a missing or emptied brick. The others do not know that it lacks their files, so a client would trust it. Changes nothing. */
export function isIntactBrick(brick: string): boolean {
  const entries = [brick, formerOf(brick)].flatMap(entriesOf);
  return entries.includes('.glusterfs') && entries.some((name) => !name.startsWith('.glusterfs'));
}

/** Every acknowledged change has reached two of three bricks. A smaller volume had no quorum. */
export const bricksNeeded = (replicas: number): number => (replicas > 2 ? 2 : 1);

/** The disk space of a brick's files. It also works while they change. */
export async function brickMib(brick: string): Promise<number> {
  const folders = [brick, formerOf(brick)].filter((folder) => existsSync(folder));
  if (folders.length === 0) return 0;
  const excluded = folders.map((folder) => `--exclude=${folder}/.glusterfs`);
  const { stdout } = await tryCommand('du', ['-smc', ...excluded, ...folders], { timeoutMs: Infinity });
  return Number.parseInt(stdout.trim().split('\n').at(-1) ?? '') || 0;
}

type Options = Readonly<Record<string, string | number>>;

function translator(name: string, type: string, options: Options, subvolumes: readonly string[] = []): string {
  const lines = [`type ${type}`, ...Object.entries(options).map(([key, value]) => `option ${key} ${value}`)];
  if (subvolumes.length > 0) lines.push(`subvolumes ${subvolumes.join(' ')}`);
  return `volume ${name}\n${lines.map((line) => `  ${line}\n`).join('')}end-volume\n`;
}

function writeVolfile(scratch: string, name: string, translators: readonly string[]): string {
  mkdirSync(scratch, { recursive: true, mode: 0o700 });
  const path = join(scratch, `${name}.vol`);
  writeFileSync(path, translators.join(''), { mode: 0o600 });
  return path;
}

function brickVolfile({ brick, replica, address, scratch }: BrickServer): string {
  const listener: Options =
    address === undefined
      ? { 'transport.address-family': 'unix', 'transport.socket.listen-path': socketOf(scratch, replica) }
      : {
          'transport.address-family': 'inet',
          'transport.socket.bind-address': address,
          'transport.socket.listen-port': brickPort(replica),
          // Requires a privileged source port.
          'rpc-auth-allow-insecure': 'off',
        };
  const index = { 'index-base': join(brick, '.glusterfs/indices'), 'xattrop-pending-watchlist': 'trusted.afr.share-' };
  return writeVolfile(scratch, `brick-${replica}`, [
    translator('posix', 'storage/posix', { directory: brick, reserve: 0, 'health-check-interval': 0 }),
    translator('locks', 'features/locks', {}, ['posix']),
    translator('threads', 'performance/io-threads', {}, ['locks']),
    translator('brick', 'features/index', index, ['threads']),
    translator('server', 'protocol/server', { 'transport-type': 'socket', ...listener, 'auth.addr.brick.allow': '*' }, ['brick']),
  ]);
}

export interface BrickServer extends BrickPlace {
  readonly brick: string;
  /** A folder that only root may enter. It is created if it is missing. */
  readonly scratch: string;
}

/**
 * Serves a brick of a stopped volume, until the result is disposed of or this process dies.
 * @throws {MachineError} if the brick is not intact, or its server does not start
 */
export async function serveBrick(server: BrickServer): Promise<AsyncDisposable> {
  const { brick, replica, address, scratch } = server;
  if (!isIntactBrick(brick)) throw new MachineError(`the GlusterFS brick "${brick}" is missing or empty`);
  if (existsSync(formerOf(brick))) {
    // The former top folder has the brick's extended attributes.
    for (const entry of entriesOf(brick)) renameSync(join(brick, entry), join(formerOf(brick), entry));
    renameSync(formerOf(brick), brick);
  }
  rmSync(socketOf(scratch, replica), { force: true });
  const listens = async (): Promise<boolean> =>
    address === undefined ? existsSync(socketOf(scratch, replica)) : accepts(address, brickPort(replica));
  if (await listens()) throw new MachineError(`cannot serve the GlusterFS brick "${brick}": port ${brickPort(replica)} is in use`);
  const volfile = brickVolfile(server);
  const log = `${volfile}.log`;
  rmSync(log, { force: true });
  const args = ['--pdeathsig=KILL', 'glusterfsd', '--no-daemon', '--log-level=ERROR', `--log-file=${log}`, `--volfile=${volfile}`];
  const child = spawn('setpriv', args, { env: programEnvironment(), stdio: ['ignore', 'ignore', 'pipe'] });
  const exit = exitOf(child);
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exit;
  };
  for (const deadline = performance.now() + 60_000; !(await listens()); await sleep(20)) {
    if (child.exitCode === null && child.signalCode === null && performance.now() < deadline) continue;
    await stop();
    const [reason] = (tryRead(log) || (await exit).stderr).trim().split('\n');
    throw new MachineError(`cannot serve the GlusterFS brick "${brick}": ${reason || 'it does not listen'}`);
  }
  return { [Symbol.asyncDispose]: stop };
}

function clientVolfile(bricks: readonly BrickPlace[], scratch: string): string {
  const names = bricks.map(({ replica }) => clientName(replica));
  const clients = bricks.map(({ replica, address }) =>
    translator(clientName(replica), 'protocol/client', {
      'transport-type': 'socket',
      'remote-subvolume': 'brick',
      'remote-host': address ?? 'localhost',
      ...(address === undefined
        ? { 'transport.address-family': 'unix', 'transport.socket.connect-path': socketOf(scratch, replica) }
        : { 'transport.address-family': 'inet', 'remote-port': brickPort(replica), 'client-bind-insecure': 'off' }),
    }),
  );
  const replication = {
    'afr-pending-xattr': names.join(','),
    // A larger quorum would refuse a file that only one of these bricks has. Without any, a doubtful file is read from the first brick.
    'quorum-type': 'fixed',
    'quorum-count': 1,
    // If the bricks blame each other for a file, two that agree win.
    'favorite-child-policy': bricks.length > 2 ? 'majority' : 'none',
    'choose-local': 'off',
    'entry-self-heal': 'off',
    'metadata-self-heal': 'off',
    'data-self-heal': 'off',
  };
  const replicate = bricks.length > 1 ? [translator('share-replicate-0', 'cluster/replicate', replication, names)] : [];
  return writeVolfile(scratch, 'client', [...clients, ...replicate]);
}

/** Identifies the log message about a lost brick. */
const disconnected = '[MSGID: 114018]';

const clientOptions = [
  '--log-level=INFO',
  '--read-only',
  '--acl',
  '--capability',
  // Nothing writes meanwhile.
  '--attribute-timeout=600',
  '--entry-timeout=600',
  // A listing comes from one brick, whose copy of a listed file may be out of date.
  '--use-readdirp=no',
];

/**
 * Each use starts new clients with empty caches, and fails unless all of `bricks` stay connected. A file or folder cannot be read if every
 * copy of it is blamed.
 * @param bricks every intact brick
 * @param replicas how many bricks the volume had
 * @throws {MachineError} if these bricks may lack an acknowledged change
 */
export function volumeSource(bricks: readonly BrickPlace[], scratch: string, replicas = 3): ShareSource {
  if (new Set(bricks.map(({ replica }) => replica)).size < bricksNeeded(replicas))
    throw new MachineError(`only ${bricks.length} of ${replicas} GlusterFS bricks are intact, and ${bricksNeeded(replicas)} must be`);
  const volfile = clientVolfile(bricks, scratch);
  const folder = join(scratch, 'volume');
  // After a crash, an unblamed copy of a folder may lack entries, and a client lists only one copy. So each brick has a client that
  // prefers it, and an overlay merges their listings.
  const script = `
    volfile=$1 layers=; shift
    fail() { echo "$1" >&2; exit 1; }
    is_connected() { grep -qsx 'connected = 1' "$1/.meta/graphs/active/$2/private"; }
    rm -f "$0"-*.log
    for k in ${[...bricks.keys()].join(' ')}; do
      mkdir -p "$0" "$0-$k"
      glusterfs ${clientOptions.join(' ')} --xlator-option=share-replicate-0.read-subvolume-index=$k \\
        --log-file="$0-$k.log" --volfile="$volfile" "$0-$k" && mountpoint -q "$0-$k" || fail 'cannot mount the GlusterFS volume'
      for client in ${bricks.map(({ replica }) => clientName(replica)).join(' ')}; do
        is_connected "$0-$k" $client || fail "the GlusterFS brick of $client does not answer"
      done
      layers=$layers:$0-$k
    done
    ${bricks.length === 1 ? 'mount --bind "$0-0" "$0"' : 'mount -t overlay -o "ro,lowerdir=${layers#:}" bricks "$0"'} || exit
    "$@" || exit
    ! grep -qF '${disconnected}' "$0"-*.log || fail 'a GlusterFS brick was disconnected during the copy'`;
  return { folder, wrapper: ['sh', '-c', script, folder, volfile], excluded: [`/${healFolderPrefix}*`] };
}
