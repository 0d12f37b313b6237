/** A control host's part in the move of the share. */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { createEtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { MachineError } from '../../../domain/errors.ts';
import { withBufferedMount } from '../../../storage/ceph/buffered-mount.ts';
import type { CephHost } from '../../../storage/ceph/host.ts';
import { serveBrick, volumeSource, type BrickPlace } from '../../../storage/glusterfs.ts';
import { copyShare, requireSameFiles } from '../../../storage/share-copy.ts';
import { command } from '../../../util/process.ts';
import type { Host } from '../deployment.ts';
import { withStore } from '../host-service/stored.ts';
import type { Placement } from '../part.ts';
import { infraEtcdAccess } from '../parts/etcd-access.ts';
import { cephHostOf, shareMount } from '../parts/host-storage.ts';
import type { DeploymentRecord, Orders } from '../record.ts';
import { brickFolder } from './plan.ts';

export type MoveStep = 'serve' | 'copy' | 'compare' | 'close' | 'restoreOrders';

const placeOf = ({ seat, meshAddress }: Host): BrickPlace => ({ replica: Number(seat) - 1, address: meshAddress });

let served: AsyncDisposable | undefined;

/** @param hosts those with an intact brick */
export async function moveShare(
  placement: Placement,
  move: DeploymentRecord['move'],
  step: MoveStep,
  hosts: readonly Host[],
): Promise<void> {
  if (move?.step !== 'files') throw new MachineError('the files have already moved');
  const { host, paths } = placement;
  const [scratch, target, share] = [join(paths.run, 'move'), join(paths.run, 'move/target'), shareMount(paths)];
  const source = volumeSource(hosts.map(placeOf), scratch);
  switch (step) {
    case 'serve':
      await replaceEarlierDeployer(join(paths.run, 'move.sock'));
      served = await serveBrick({ ...placeOf(host), brick: brickFolder(paths), scratch });
      return;
    case 'copy':
      await command('setpriv', ['--pdeathsig=KILL', 'find', share, '-mindepth', '1', '-delete'], { timeoutMs: Infinity });
      return copyShare(
        { ...source, wrapper: [...source.wrapper, ...withBufferedMount(cephHostOf(placement) as CephHost, target)] },
        target,
      );
    case 'compare':
      return requireSameFiles(source, share);
    case 'close':
      return served?.[Symbol.asyncDispose]();
    case 'restoreOrders':
      return move.orders && restoreOrders(placement, move.orders);
  }
}

/** A deployer can outlive a lost SSH connection by hours, and would keep copying. It exits when its successor connects. */
async function replaceEarlierDeployer(socket: string): Promise<void> {
  await new Promise((resolve) =>
    connect(socket)
      .on('error', () => undefined)
      .on('close', resolve)
      .resume(),
  );
  rmSync(socket, { force: true });
  await once(
    createServer(() => void Promise.resolve(served?.[Symbol.asyncDispose]()).finally(() => process.exit(1))).listen(socket),
    'listening',
  );
}

export const readOrders = (placement: Placement): Promise<Orders> =>
  withStore(placement, async (store) => {
    const { commands, rollout } = await store.load();
    return { commands, ...(rollout && { rollout }) };
  });

/** No daemon runs, so no lock is needed. The containers start with the new image at once. */
async function restoreOrders(placement: Placement, { commands, rollout }: Orders): Promise<void> {
  const { name, image } = placement.deployment;
  const renewed = rollout && { ...rollout, from: { ...rollout.from, image: image.tag }, to: { ...rollout.to, image: image.tag } };
  const puts = Object.entries({ orders: commands, ...(renewed && { rollout: renewed }) }).map(([key, value]) => ({
    put: `/regent/${name}/${key}`,
    value: JSON.stringify(value),
  }));
  await createEtcdJsonClient(infraEtcdAccess(placement, 'daemon')).transaction([], puts);
}
