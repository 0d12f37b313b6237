/** The daemon features that keep Calico's policies outside local clusters, and check the result. */
import { setImmediate } from 'node:timers/promises';
import { reconcileAdmission } from '../../adapters/calico/admission.ts';
import type { AttachedContainer } from '../../adapters/calico/container-endpoints.ts';
import { reconcileIsolation } from '../../adapters/calico/isolation.ts';
import { watchReachability } from '../../adapters/calico/reachability.ts';
import { removePolicies } from '../../adapters/calico/remove-policies.ts';
import { isHostUp } from '../../adapters/host-probe.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { DaemonContext, Feature } from '../context.ts';
import type { ContainerReport, ContainerReports } from '../../domain/containers/container-reports.ts';
import { jupyterPort } from '../../domain/jupyter/jupyter-route.ts';
import { controlPlaneOf } from '../../host/control-plane.ts';
import { onSnapshot } from '../cluster-logic.ts';

const probeTimeoutMs = 4_000;
const runningPhases: ReadonlySet<ContainerReport['phase']> = new Set(['provisioning', 'joining', 'member']);

/** @param admits whether the daemons and gateways must be admitted too, as with `run`; `deploy` admits its control hosts itself */
export const networkPolicy =
  (admits: boolean): Feature =>
  (daemon) =>
    daemon.onActive(() => enforce(daemon, admits));

function enforce(daemon: DaemonContext, admits: boolean): void {
  const { settings, actor, openCalico, emit, afterTearDown, beforeStop, onStop } = daemon;
  let { reports } = actor.getSnapshot().context;
  const isolate = (): ReturnType<typeof reconcileIsolation> =>
    reconcileIsolation(openCalico(), {
      cluster: settings.name,
      network: settings.network,
      writes: settings.networkPolicy === 'write',
      containers: () => attachedContainers(reports),
      controlPlane: () => controlPlaneOf(settings),
      report: emit,
    });
  const reconcilers = [...(settings.networkPolicy === 'off' ? [] : [isolate()]), ...(admits ? [admit(daemon)] : [])];
  onSnapshot(actor, ({ context }) => {
    if (context.reports === reports) return;
    const known = new Set(placementsOf(reports));
    ({ reports } = context);
    if (placementsOf(reports).some((placement) => !known.has(placement))) for (const { check } of reconcilers) check();
  });

  let stopping: Promise<readonly string[]> | undefined;
  const stop = (): Promise<readonly string[]> =>
    (stopping ??= Promise.all(reconcilers.map((reconciler) => reconciler.stop())).then(() => remove(daemon, reports)));
  afterTearDown.add(stop);
  // The API's listeners must stay open until the teardown's caller has its response.
  beforeStop(() => actor.getSnapshot().hasTag('tornDown') && stop().then(() => setImmediate()));
  onStop(stop);
}

/** A new agent must be opened to the executor before its container has an address. */
const placementsOf = (reports: ContainerReports): readonly string[] =>
  Object.values(reports).flatMap(({ taskId, agentId, address }) => (agentId === null ? [] : `${taskId} ${agentId} ${address}`));

function admit({ settings, actor, facts, openCalico, emit, extendStatus }: DaemonContext): ReturnType<typeof reconcileAdmission> {
  const running = (): readonly string[] =>
    Object.values(actor.getSnapshot().context.reports).flatMap(({ phase, address }) => (runningPhases.has(phase) ? (address ?? []) : []));
  const reachability = watchReachability(
    () => (actor.getSnapshot().hasTag('managing') && !facts().whole ? running() : []),
    // sshd penalizes a client that connects without logging in.
    (address) => isHostUp(address, jupyterPort, probeTimeoutMs),
    emit,
  );
  const admission = reconcileAdmission(openCalico(), {
    cluster: settings.name,
    network: settings.network,
    mode: settings.networkPolicy,
    addresses: running,
    isHealthy: () => facts().whole,
    isCutOff: () => reachability.findings().length > 0,
    report: emit,
  });
  extendStatus(({ whole, waitingFor }) => {
    const causes = [...reachability.findings(), ...admission.findings()].filter(({ code }) => code !== 'policy.check_failed');
    return whole ? {} : { waitingFor: [...causes.map(({ sentence }) => sentence), ...waitingFor] };
  });
  return {
    ...admission,
    stop() {
      void reachability.stop();
      return admission.stop();
    },
  };
}

/** Resolves to a warning if the policies of a removed cluster remain. */
async function remove({ settings, actor, log }: DaemonContext, reports: ContainerReports): Promise<readonly string[]> {
  if (settings.networkPolicy !== 'write') return [];
  const containerIds = attachedContainers(reports).flatMap(({ containerId }) => containerId ?? []);
  const warnings = await removePolicies(infraEtcdFrom(settings.infraEtcd, settings), settings.name, containerIds);
  if (actor.getSnapshot().hasTag('tornDown')) for (const warning of warnings) log.warn(warning);
  return warnings;
}

function attachedContainers(reports: ContainerReports): readonly AttachedContainer[] {
  return Object.values(reports).flatMap(({ taskId, address, containerId, phase }) =>
    address === null || phase === 'lost' ? [] : [{ taskId, address, containerId }],
  );
}
