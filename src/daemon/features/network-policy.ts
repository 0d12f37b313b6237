/** The daemon feature of `run` that isolates the containers from the control plane with a Calico policy, and checks the result. */
import type { AttachedContainer } from '../../adapters/calico/container-endpoints.ts';
import { reconcileIsolation } from '../../adapters/calico/isolation.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { Feature } from '../context.ts';
import type { ContainerReports } from '../../domain/container-reports.ts';
import { controlPlaneOf } from '../../provision/control-plane.ts';
import { onSnapshot } from '../cluster-logic.ts';

export const networkPolicy: Feature = ({ settings, actor, emit, onStop }) => {
  if (settings.networkPolicy === 'off') return;
  let reports: ContainerReports = {};
  const { check, stop } = reconcileIsolation(infraEtcdFrom(settings.infraEtcd, settings), {
    cluster: settings.name,
    network: settings.network,
    writes: settings.networkPolicy === 'write',
    containers: () => attachedContainers(reports),
    controlPlane: () => controlPlaneOf(settings),
    report: emit,
  });
  onStop(stop);
  onSnapshot(actor, ({ context }) => {
    if (context.reports === reports) return;
    const known = new Set(attachedContainers(reports).map(({ taskId }) => taskId));
    ({ reports } = context);
    if (attachedContainers(reports).some(({ taskId }) => !known.has(taskId))) check();
  });
};

function attachedContainers(reports: ContainerReports): readonly AttachedContainer[] {
  return Object.values(reports).flatMap(({ taskId, address, containerId, phase }) =>
    address === null || phase === 'lost' ? [] : [{ taskId, address, containerId }],
  );
}
