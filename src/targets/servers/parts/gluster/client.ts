/**
 * This host's GlusterFS client. It learns the bricks from a volfile server. After each lost connection it moves to the next server in its
 * list, and it stays with the last one permanently, even if that host has left the cluster.
 */
import { join } from 'node:path';
import { waitUntil } from '../../../../util/wait.ts';
import { controlHosts, type Host } from '../../deployment.ts';
import type { HookContext, Placement } from '../../part.ts';
import { unitName } from '../../paths.ts';
import { nearestControlHosts } from '../support.ts';
import { brickId } from './brick.ts';
import { glusterLayout } from './layout.ts';

/** A client that is connected to a volfile server follows a change within this time. */
const followMs = 15_000;

/** A control host's list begins and ends with itself. GlusterFS drops a repeated entry, so the last one is written as a single number. */
export function volfileServers(placement: Placement): readonly string[] {
  const addresses = nearestControlHosts(placement).map(({ meshAddress }) => meshAddress);
  const own = placement.host.meshAddress.split('.').reduce((number, octet) => number * 256 + Number(octet), 0);
  return placement.host.seat === null ? addresses : [...addresses, String(own)];
}

const readConnection = ({ paths, run }: HookContext, host: Host, file: string): Promise<string> =>
  run('cat', [join(glusterLayout(paths).share, '.meta/graphs/active', brickId(host), file)], { timeoutMs: 15_000 });

/** Requires a connection to every brick, because a client that lacks one loses its quorum when another stops. */
export async function clientProblem(context: HookContext): Promise<string | null> {
  for (const host of controlHosts(context.deployment))
    if (!/^connected = 1$/m.test(await readConnection(context, host, 'private')))
      return `the share is not connected to the brick on ${host.name}`;
  return null;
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
