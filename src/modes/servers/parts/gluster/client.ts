/**
 * This host's GlusterFS client. It learns the bricks through volfile_relay.py. A client that an earlier release started asks the
 * volfile servers itself, and stays with the last in its list permanently, even if that host has left the cluster.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeUnderReplicated } from '../../../../domain/monitoring/host-health.ts';
import { waitUntil } from '../../../../util/wait.ts';
import { controlHosts, type Host } from '../../deployment.ts';
import type { HookContext, Placement } from '../../part.ts';
import { unitName } from '../../paths.ts';
import { nearestControlHosts } from '../support.ts';
import { brickId } from './brick.ts';
import { glusterLayout } from './layout.ts';
import { readConnections, underReplicatedFiles } from './open-files.ts';

/** A client that is connected to a volfile server follows a change within this time. */
const followMs = 15_000;

/** Returns the addresses from which a client fetches its volfile. A control host prefers itself. */
export const volfileServers = (placement: Placement): readonly string[] =>
  nearestControlHosts(placement).map(({ meshAddress }) => meshAddress);

const readConnection = ({ paths, run }: HookContext, host: Host, file: string): Promise<string> =>
  run('cat', [join(glusterLayout(paths).share, '.meta/graphs/active', brickId(host), file)], { timeoutMs: 15_000 });

/** Reports a brick to which the client is not connected, or returns `null`. Such a client loses its quorum when another brick stops. */
export async function clientProblem(context: HookContext): Promise<string | null> {
  for (const host of controlHosts(context.deployment))
    if (!/^connected = 1$/m.test(await readConnection(context, host, 'private')))
      return `the share is not connected to the brick on ${host.name}`;
  return null;
}

/** Returns what would break on this host if the brick of `stopping` went offline, or `null`. */
export async function clientProblemWithout({ host, paths, run }: HookContext, stopping: Host): Promise<string | null> {
  const { share } = glusterLayout(paths);
  const brick = Number(stopping.seat) - 1;
  if (mountSourceOf(share) === undefined) return null;
  const connections = await readConnections(run, share);
  // A client that does not use the brick loses nothing, and must not block its repair.
  if (connections[brick]?.isConnected !== true) return null;
  if (connections.some(({ isConnected }) => !isConnected)) return 'the share is not connected to all other bricks';
  const others = [...connections.keys()].filter((other) => other !== brick);
  const files = await underReplicatedFiles(run, share, others);
  return files === null ? null : `${describeUnderReplicated(host.name, files)}; reopen it, or restart its kernel`;
}

/** Returns where the share's client gets its volfile: the relay's socket, or in earlier releases an address. `undefined` if unmounted. */
export function mountSourceOf(share: string): string | undefined {
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  return / - fuse\.glusterfs (\S+)/.exec(mounts.findLast((mount) => mount.includes(` ${share} `)) ?? '')?.[1];
}

/**
 * Whether the client uses the address of a replaced brick. An unreadable state does not count, because a remount invalidates open files.
 */
async function usesReplacedBrick(context: HookContext): Promise<boolean> {
  for (const host of controlHosts(context.deployment)) {
    const address = await readConnection(context, host, 'options/remote-host').catch(() => host.meshAddress);
    if (address.trim() !== host.meshAddress) return true;
  }
  return false;
}

/** Remounts the share if its client has missed the replacement of a brick. */
export async function restartOutdatedClient(context: HookContext): Promise<void> {
  if (await waitUntil(async () => !(await usesReplacedBrick(context)), followMs, 1_000)) return;
  await context.run('systemctl', ['restart', unitName(context.deployment.name, 'share')]);
  context.report('remounted the share, whose client still used a replaced brick');
}
