/** The steps that stop a cluster with GlusterFS, and copy its files. */
import { hasCode } from '../../../api/errors.ts';
import { MachineError, errorMessageOf } from '../../../domain/errors.ts';
import type { Survey } from '../../../machines/changes/local-change.machine.ts';
import { controlHosts, type Host } from '../deployment.ts';
import type { DeploymentRecord } from '../record.ts';
import { inParallel, type Server } from '../server.ts';
import type { Session } from '../steps/session.ts';
import { removeParts } from '../undeploy.ts';
import type { MoveStep } from './host.ts';

/** What a stop asks of the running daemon and its containers. */
export interface Shutdown {
  hasDaemon(): Promise<boolean>;
  /** Waits until no container has work, and saves the variables. */
  awaitWork(): Promise<void>;
  /** Saves the variables and the etcd keys, but gives up where it would have to wait. */
  saveState(): Promise<Survey>;
  tearDown(): Promise<void>;
}

const controlServers = (session: Session): readonly Server[] =>
  controlHosts({ hosts: session.established }).map((host) => session.serverOf(host));

export const shutdownOf = (session: Session): Shutdown => session.environment.shutdownOf(session.record, controlServers(session));

/** Resolves to whether the cluster may have users. After a reboot, the services of a half-stopped cluster run again. */
export async function findUsers(session: Session): Promise<boolean> {
  const { record, plan } = session;
  await inParallel(session.hosts, (host) => session.serverOf(host).call('open', { ...record, self: host.index }, plan.secretsFor(host)));
  return record.state === 'running' || shutdownOf(session).hasDaemon();
}

/** Jupyter and its kernels keep running. An open page holds back its cells until it has reconnected. */
export async function controlGateways(session: Session, verb: 'start' | 'stop'): Promise<void> {
  await inParallel(controlServers(session), (server) => server.call('controlUnit', verb, 'gateway'));
}

/** Leaves only the parts that come before the storage, so that no boot starts a container before the files have moved. */
export async function stopCluster(session: Session): Promise<void> {
  const { record, environment } = session;
  const shutdown = shutdownOf(session);
  const [server] = controlServers(session);
  const orders = record.state === 'running' ? await server?.call('readOrders') : record.move?.orders;
  await session.commit({ state: 'stopped', move: { step: 'files', ...(orders && { orders }) } });
  if (record.state === 'running' || (await shutdown.hasDaemon())) await shutdown.tearDown();
  await removeParts(
    session.hosts.map((host) => session.serverOf(host)),
    environment.parts.slice(environment.parts.findIndex(({ name }) => name === 'storage')),
  );
}

export async function copyFiles(session: Session): Promise<void> {
  await runOn(session, 'serve', (hosts) => hosts);
  await runOn(session, 'copy', (hosts) => hosts.slice(0, 1));
}

/** Another host compares, so that no cache of the first can hide a lost write. */
export const compareFiles = (session: Session): Promise<void> => runOn(session, 'compare', (hosts) => hosts.slice(1, 2));

export async function recordMove(session: Session): Promise<void> {
  await runOn(session, 'close', (hosts) => hosts);
  await runOn(session, 'restoreOrders', (hosts) => hosts.slice(0, 1));
  await session.commit({ move: { step: 'start' }, release: session.plan.target.release });
}

/** Until the files have moved, no stored data has a new format, so the earlier release may still take over. */
export const releaseOf = ({ record, plan: { move, target } }: Session): DeploymentRecord['release'] =>
  move !== null && record.move?.step === 'files' ? { ...target.release, formats: record.release.formats } : target.release;

async function runOn(session: Session, step: MoveStep, choose: (hosts: readonly Host[]) => readonly Host[]): Promise<void> {
  const hosts = session.plan.move?.hosts ?? [];
  try {
    await inParallel(choose(hosts), (host) => session.serverOf(host).call('moveShare', step, hosts));
  } catch (cause) {
    if (hasCode(cause, 'REGENT_HOST_LOST')) throw cause;
    throw new MachineError(`cannot move the share to CephFS: ${errorMessageOf(cause)}`, {
      cause,
      next:
        'The bricks still have all files. Fix the cause, then repeat the command. If the store is full, raise storage-size. ' +
        'To go back instead, run `./regent undeploy FILE`, and deploy with the earlier release.',
    });
  }
}
