/** The daemon feature of `run` that isolates the containers from the control plane with a Calico policy, and checks the result. */
import type { AttachedContainer } from '../../adapters/calico/container-endpoints.ts';
import { reconcileIsolation } from '../../adapters/calico/isolation.ts';
import type { DaemonContext, Feature } from '../context.ts';
import type { ContainerReports } from '../../domain/containers/container-reports.ts';
import { controlPlaneOf } from '../../provision/control-plane.ts';
import { onSnapshot } from '../cluster-logic.ts';

export const networkPolicy: Feature = (daemon) => {
  if (daemon.settings.networkPolicy !== 'off') daemon.onActive(() => isolate(daemon));
};

function isolate({ settings, actor, openCalico, emit, onStop }: DaemonContext): void {
  let { reports } = actor.getSnapshot().context;
  const { check, stop } = reconcileIsolation(openCalico(), {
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
}

function attachedContainers(reports: ContainerReports): readonly AttachedContainer[] {
  return Object.values(reports).flatMap(({ taskId, address, containerId, phase }) =>
    address === null || phase === 'lost' ? [] : [{ taskId, address, containerId }],
  );
}
