/** CephFS as the share, with a replica on each of the first three agents. */
import { mkdirSync } from 'node:fs';
import { hint } from '../../../../domain/hint.ts';
import { spaceShortage } from '../../../../domain/monitoring/host-health.ts';
import type { PartState } from '../../../../domain/monitoring/part-state.ts';
import { replicaCount } from '../../../../storage/ceph/host.ts';
import type { Space } from '../../../../storage/storage.ts';
import { servicesFolder, type LocalAgent, type LocalCluster } from '../../description.ts';
import { servicePid } from '../../host/services.ts';
import type { Share } from '../share.ts';
import { planCeph, writeCephRecord, type CephRecord } from './record.ts';
import { addCephServices, serviceOn, startCeph, storageOn } from './services.ts';

export function cephShare(cluster: LocalCluster): Share {
  const { name, agents, storageSize, stateDir } = cluster;
  const replicas = agents.slice(0, replicaCount);
  const plan = (): CephRecord => planCeph({ name, agents: agents.length, storageSize });
  const space = (): Space | null => replicas.map((agent) => storageOn(cluster, agent)?.space()).find(Boolean) ?? null;
  return {
    title: 'CephFS',
    copies: replicaCount,
    folder: null,
    check: () => void plan(),
    claim() {
      const record = plan();
      mkdirSync(stateDir, { recursive: true, mode: 0o700 });
      writeCephRecord(stateDir, record);
    },
    addServices: (services, runtime) => addCephServices(cluster, services, runtime),
    start: (services) => startCeph(cluster, services),
    // A client exits when its mount is removed, and its supervisor restarts it.
    remount: () => Promise.resolve([]),
    replicaStates: () => Promise.all(replicas.map((agent) => replicaState(cluster, agent))),
    space,
    warnings: () => spaceWarnings(name, space()),
  };
}

async function replicaState(cluster: LocalCluster, agent: LocalAgent): Promise<PartState> {
  const role = serviceOn(agent, 'replica');
  const replica = await storageOn(cluster, agent)?.replica();
  const pid = servicePid(servicesFolder(cluster), serviceOn(agent, 'ceph-osd'));
  if (replica?.isOnline !== true || pid === null) return { role, state: 'offline' };
  return { role, state: 'online', pid, isRecovering: replica.pendingHeals > 0 };
}

function spaceWarnings(name: string, space: Space | null): readonly string[] {
  const shortage = spaceShortage(space);
  const grow = `${hint('down', name)} and ${hint('up --storage-size SIZE', name)}`;
  return shortage === null ? [] : [`${shortage}. Delete files, or grow it with ${grow}`];
}
