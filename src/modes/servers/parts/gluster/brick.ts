/** The state of this host's brick. */
import { existsSync, mkdirSync } from 'node:fs';
import { opendir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { healBacklog } from '../../../../adapters/heal-backlog.ts';
import { brickProcess, volume } from '../../../../storage/bricks.ts';
import { accepts } from '../../../../util/accepts.ts';
import type { Host } from '../../deployment.ts';
import type { Obstacle } from '../../../../domain/monitoring/obstacle.ts';
import type { HookContext, Placement } from '../../part.ts';
import { otherControlHosts } from '../support.ts';
import { glusterLayout } from './layout.ts';
import { succeeds } from '../../../../util/attempt.ts';

/** GlusterFS' id for a host's brick. Bricks are in the order of the seats, and a replacement keeps its predecessor's id. */
export const brickId = ({ seat }: Host): string => `${volume}-client-${Number(seat) - 1}`;

/**
 * Makes the brick's writes synchronous. GlusterFS heals only what a brick missed while it was offline. A change that a brick acknowledged
 * and then lost with its page cache would stay stale there for good, and `fsync` on a folder does nothing. The `S` attribute, which new
 * files inherit, makes every change durable before it is acknowledged.
 */
export async function makeBrickSynchronous({ paths, run, report }: HookContext): Promise<void> {
  const { brick } = glusterLayout(paths);
  const disk = dirname(brick);
  const isNew = !existsSync(brick);
  mkdirSync(disk, { recursive: true, mode: 0o700 });
  const isSet = await succeeds(run('chattr', ['+S', disk, ...(isNew ? [] : [brick])]));
  if (isSet && !isNew) await makeCopiedFilesSynchronous(brick, run);
  const [type = '', options = ''] = (await run('findmnt', ['--noheadings', '--output=FSTYPE,OPTIONS', '--target', disk]))
    .trim()
    .split(/\s+/);
  if (!isSet || !(type === 'ext4' || options.split(',').includes('wsync')))
    report(`warning: a power cut can leave stale files on ${type}; mount ext4, or XFS with the option wsync, at ${disk}`);
}

/** Sets the attribute on the files of a brick that was copied to another disk. Folders come last, so an interrupted run is repeated. */
async function makeCopiedFilesSynchronous(brick: string, run: HookContext['run']): Promise<void> {
  // A file may be deleted meanwhile.
  const script = String.raw`
    find "$1" -mindepth 1 -maxdepth 1 ! -name '.glusterfs*' -type d,f -print0 | while IFS= read -rd '' entry; do
      [[ $(lsattr -d "$entry") =~ ^[^\ ]*S ]] || nice find "$entry" -depth -type d,f -execdir chattr -f +S {} + || true
    done`;
  await run('bash', ['-c', script, 'bash', brick], { timeoutMs: 3_600_000 });
}

export async function isBrickOnline({ host, paths }: Placement): Promise<boolean> {
  const { run, brick } = glusterLayout(paths);
  const running = brickProcess(run, brick);
  return running !== undefined && (await accepts(host.meshAddress, running.port));
}

const offline = ({ paths }: Placement): string => `the GlusterFS brick is offline; see the logs in ${glusterLayout(paths).data}/logs`;

/** Describes the brick's problem; `null` if it is online, and the other bricks have all of its changes. */
export async function brickProblem(context: HookContext): Promise<Obstacle | null> {
  if (!(await isBrickOnline(context))) return offline(context);
  const { brick, cli } = glusterLayout(context.paths);
  const backlog = await healBacklog(brick);
  if (backlog === 0) return null;
  return { message: `the storage is healing (backlog: ${backlog}); see \`${cli} volume heal ${volume} info\``, backlog };
}

/** Like `brickProblem`, but ignores what only `leaving` lacks: a dead brick never heals. */
export async function problemWithout(context: HookContext, leaving: Host): Promise<Obstacle | null> {
  if (!(await isBrickOnline(context))) return offline(context);
  const remaining = otherControlHosts(context).filter(({ seat }) => seat !== leaving.seat);
  const store = join(glusterLayout(context.paths).brick, '.glusterfs');
  const files: string[] = [];
  for await (const { name } of await opendir(join(store, 'indices/xattrop'))) {
    const file = join(store, name.slice(0, 2), name.slice(2, 4), name);
    if (existsSync(file)) files.push(file);
  }
  // A file may be deleted meanwhile, which makes getfattr fail after it has printed the others.
  const command = 'xargs -0r getfattr --absolute-names --dump --encoding=hex --match=^trusted.afr. || [ $? = 123 ]';
  const counters = await context.run('sh', ['-c', command], { input: files.join('\0') });
  const pending = (host: Host): number => counters.match(new RegExp(`^trusted\\.afr\\.${brickId(host)}=0x0*[1-9a-f]`, 'gm'))?.length ?? 0;
  const behind = remaining.find((host) => pending(host) > 0);
  return behind === undefined ? null : { message: `the storage on ${behind.name} has not healed yet`, backlog: pending(behind) };
}
