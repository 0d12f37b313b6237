/** The networks that the egress proxy blocks. */
import { readPools } from '../../adapters/calico/inventory.ts';
import { localAddresses } from '../../adapters/local-addresses.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { DaemonSettings } from '../settings.ts';
import { MachineError } from '../../domain/errors.ts';
import { controlPlaneOf } from '../../host/control-plane.ts';

/** Every host of Mesos, ZooKeeper and the infra etcd, `pool` or else every Calico pool, and the `deployed` networks. */
export async function closedNetworks(settings: DaemonSettings, deployed?: readonly string[]): Promise<readonly string[]> {
  // The daemon of a local cluster may not read Calico's datastore.
  const isPoolGiven = deployed !== undefined || settings.pool !== undefined;
  const pools = isPoolGiven ? [] : await readPools(infraEtcdFrom(settings.infraEtcd, settings));
  const { findServices, isIncomplete } = await controlPlaneOf(settings);
  if (isIncomplete) throw new MachineError('Mesos lists no agents yet, so their addresses cannot be closed');
  return [
    ...(await findServices()).map(({ address }) => address),
    ...pools,
    ...localAddresses(),
    ...(settings.pool === undefined ? [] : [settings.pool]),
    ...(deployed ?? []),
  ];
}
