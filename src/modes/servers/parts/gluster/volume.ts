/** Reconciles the GlusterFS pool and its volume with the deployment's control hosts. Each step reads the current state first. */
import { existsSync, readdirSync, statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MachineError } from '../../../../domain/errors.ts';
import { countOnlineBricks, volume } from '../../../../storage/bricks.ts';
import { volumeOptions } from '../../../../storage/gluster.ts';
import { controlHosts, type Host } from '../../deployment.ts';
import type { HookContext, Placement } from '../../part.ts';
import { unitName } from '../../paths.ts';
import { hostSubject } from '../certificates.ts';
import { otherControlHosts, retryMembershipChange } from '../support.ts';
import { gluster, glusterLayout } from './layout.ts';

/** The fields of `gluster volume info`, such as `Status`, `Brick1` and each option. Empty without a volume. */
type VolumeInfo = Readonly<Record<string, string>>;

const brickOf = ({ paths }: Placement, { meshAddress }: Host): string => `${meshAddress}:${glusterLayout(paths).brick}`;

async function readVolume(context: HookContext): Promise<VolumeInfo> {
  const text = await gluster(context, 'volume', 'info');
  return Object.fromEntries([...text.matchAll(/^([^:\n]+): (.*)$/gm)].map(([, key = '', value = '']) => [key, value]));
}

/** The options in which servers differ from a local cluster. */
export const serverVolumeOptions: VolumeInfo = {
  // A heal can overwrite a concurrent write that has missed its source. A client would start one with every access, just before it writes.
  'cluster.data-self-heal': 'off',
  // A deploy waits for these periodic runs, because `gluster volume heal` can block the pool for minutes.
  'cluster.heal-timeout': '10',
  'cluster.shd-max-threads': '4',
  // After a restart, a brick's own permission check can deny a folder to its owner. The kernel checks permissions at each mount.
  'features.acl': 'off',
  'client.ssl': 'on',
  'server.ssl': 'on',
  'auth.ssl-allow': hostSubject,
};

function optionsOf({ deployment, paths }: Placement, info: VolumeInfo): VolumeInfo {
  const { blocks, bsize } = statfsSync(dirname(glusterLayout(paths).brick));
  const reserve = info['storage.reserve'];
  return {
    ...volumeOptions({
      brickDisksMib: controlHosts(deployment).map(() => (blocks * bsize) / 1024 ** 2),
      clients: [deployment.meshNetwork.replace('0/24', '*')],
    }),
    // The reserve depends on this host's disk, so an existing value is kept.
    ...(reserve !== undefined && { 'storage.reserve': reserve }),
    ...serverVolumeOptions,
  };
}

export async function configureVolume(context: HookContext): Promise<void> {
  const { deployment, report } = context;
  const peers = (await gluster(context, 'pool', 'list')).split(/\s+/);
  for (const { meshAddress } of otherControlHosts(context))
    if (!peers.includes(meshAddress)) await gluster(context, 'peer', 'probe', meshAddress);

  const bricks = controlHosts(deployment).map((host) => brickOf(context, host));
  let info = await readVolume(context);
  if (info['Status'] === undefined) {
    // `force` allows bricks on the root file system.
    await gluster(context, 'volume', 'create', volume, 'replica', String(bricks.length), ...bricks, 'force');
    report('created the GlusterFS volume');
    info = await readVolume(context);
  }

  for (const [k, brick] of bricks.entries()) {
    const previous = info[`Brick${k + 1}`] ?? '';
    if (previous === brick) continue;
    if (!deployment.departed.some((host) => brickOf(context, host) === previous))
      throw new MachineError(`the GlusterFS volume has the brick "${previous}" instead of ${brick}`);
    await gluster(context, 'volume', 'replace-brick', volume, previous, brick, 'commit', 'force');
    report(`replaced the brick ${previous} with ${brick}`);
  }
  for (const { meshAddress } of deployment.departed)
    if (peers.includes(meshAddress)) await gluster(context, 'peer', 'detach', meshAddress, 'force');

  const changed = Object.entries(optionsOf(context, info)).filter(([option, value]) => info[option] !== value);
  if (changed.length > 0) {
    await gluster(context, 'volume', 'set', volume, ...changed.flat());
    report('set the GlusterFS volume options');
  }
  if (info['Status'] !== 'Started') await gluster(context, 'volume', 'start', volume);
}

/** Rejects a brick with files from an earlier installation, because a new volume would treat differing bricks as equal replicas. */
export async function refuseOrphanedBrick({ host, paths, run }: HookContext): Promise<void> {
  const { data, brick } = glusterLayout(paths);
  if (existsSync(join(data, 'glusterd/vols', volume))) return;
  // Mounts the brick's disk, as glusterd's unit would later.
  await run('systemd-run', ['--quiet', '--collect', '--service-type=oneshot', `--property=RequiresMountsFor=${dirname(brick)}`, 'true']);
  if (existsSync(join(brick, 'notebooks')))
    throw new MachineError(`${brick} on ${host.name} has files from an earlier installation`, {
      next: 'Move that folder aside, then deploy again.',
    });
}

/** Refills a brick whose disk was replaced. `reset-brick` marks the other bricks as the source before it starts this one. */
export async function resetEmptiedBrick(context: HookContext): Promise<void> {
  const { deployment, host, paths, run, report } = context;
  const { data, brick: folder } = glusterLayout(paths);
  if (!existsSync(join(data, 'glusterd/vols', volume)) || (existsSync(folder) && readdirSync(folder).length > 0)) return;
  await run('systemctl', ['start', unitName(deployment.name, 'glusterd')]);
  await retryMembershipChange(`cannot refill the empty brick ${folder}`, async () => {
    const brick = brickOf(context, host);
    const info = await readVolume(context);
    if (info['Status'] !== 'Started' || info[`Brick${host.seat}`] !== brick) return;
    const online = countOnlineBricks(await gluster(context, 'volume', 'status', volume, '--xml'));
    if (online < 2) throw new Error('another brick is offline');
    await gluster(context, 'volume', 'reset-brick', volume, brick, 'start');
    await gluster(context, 'volume', 'reset-brick', volume, brick, brick, 'commit', 'force');
    report('refilling the empty brick');
  });
}
