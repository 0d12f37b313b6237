/** The steps before and after the parts of a stage are applied. */
import { changedProvisionedFlags, controlHosts, liveFlags, type Deployment } from '../deployment.ts';
import { leftBricksNote } from '../from-glusterfs/plan.ts';
import { releaseOf } from '../from-glusterfs/steps.ts';
import { deploymentAt } from '../plan/plan.ts';
import { inParallel } from '../server.ts';
import type { Session } from './session.ts';

/** Waits until the leaving hosts hold nothing that the others lack, and moves their containers away. */
export async function vacate(session: Session, position: number): Promise<void> {
  const { leaving } = session.stage(position);
  const { record, plan } = session;
  if (record.state !== 'running' || leaving.length === 0) return;
  await inParallel(session.hosts, (host) => session.serverOf(host).call('open', { ...record, self: host.index }, plan.secretsFor(host)));
  const staying = session.established.filter((host) => !leaving.some(({ index }) => index === host.index));
  for (const host of leaving) {
    const untilRedundant = (): Promise<void> =>
      session.waitUntil(
        () => session.firstProblem(staying, (server) => server.call('canLose', host)),
        () => `${host.ssh} was not removed, because that could lose data or a quorum. Repair the other hosts, then repeat the command.`,
      );
    await untilRedundant();
    if (!session.established.some(({ index }) => index === host.index)) continue;
    await session.commit({ drained: [...(session.record.drained ?? []), host.name] });
    await session.workload.drain(host);
    await untilRedundant();
  }
}

export async function recordStage(session: Session, position: number): Promise<void> {
  const { plan } = session;
  const stage = session.stage(position);
  await inParallel(position === 0 ? plan.stale : [], async ({ server, record }) => {
    await server.call('open', record, {});
    session.report.notes.push(`The earlier data of ${server.label} is in ${await server.call('retire')}.`);
  });
  if (session.record.state === 'claimed') await session.commit({});
  const deployment = deploymentAt(plan, stage);
  await session.commit({
    state: session.record.state === 'running' ? 'running' : 'starting',
    deployment,
    joining: stage.joining,
    lastIndex: plan.lastIndex,
    release: releaseOf(session),
    imageInputs: (deployment.image.tag === plan.target.deployment.image.tag ? plan.target : session.record).imageInputs,
  });
  if (session.record.state === 'running') session.guardsWorkload = (await session.workload.problem()) === null;
  // Stop the daemons, so that they start with the new container settings. A cluster that cannot start with the old ones could not roll
  // these out.
  else if (changedContainerFlags(session).length > 0) await stopDaemons(session);
}

async function stopDaemons(session: Session): Promise<void> {
  await inParallel(controlHosts(session), (host) => session.serverOf(host).call('controlUnit', 'stop', 'daemon'));
}

export async function retireDeparted({ record, plan, report }: Session): Promise<void> {
  await inParallel(record.deployment.departed, async ({ index, ssh, address }) => {
    const { server, facts } = plan.servers.get(index) ?? {};
    if (server !== undefined && facts?.record != null) {
      await server.call('open', facts.record, {});
      report.notes.push(`${ssh} is removed. Its data is still in ${await server.call('retire')}.`);
      await server.uninstall({ withData: false });
    } else if (!record.deployment.hosts.some((host) => host.address === address))
      report.notes.push(`${ssh} is removed, but was not cleaned up. Erase its disk: it may hold the cluster's files and secrets.`);
  });
}

/**
 * The container settings that cluster.yaml has changed. Only these are applied, so that an unchanged file does not undo `scale` or `apply`.
 */
function changedContainerFlags({ record, plan }: Session): readonly string[] {
  const valueOf = ({ image, values }: Deployment, flag: string): string | undefined => (flag === 'image' ? image.tag : values[flag]);
  const earlier = [record.settled?.deployment ?? [], plan.fleet.record?.deployment ?? []].flat();
  const live = liveFlags.filter((flag) => earlier.some((each) => valueOf(each, flag) !== valueOf(record.deployment, flag)));
  return record.state === 'running' ? [...live, ...earlier.flatMap((each) => changedProvisionedFlags(each, record.deployment))] : live;
}

/** Waits for the containers, changes their settings, and records the stage as complete. */
export async function settle(session: Session, position: number): Promise<void> {
  const { workload, plan, hosts, record, environment } = session;
  await inParallel(hosts, (host) => session.serverOf(host).call('removeUnwanted'));
  await session.waitUntil(
    async () => ((await workload.isPaused()) ? null : workload.problem()),
    () => 'The services are installed. Check `./regent status` and `./regent logs`, then repeat the command.',
  );
  // A successor may have the name of a host that the operator drained.
  await workload.undrain([...(record.drained ?? []), ...record.deployment.departed.map(({ name }) => name)]);
  const flags = changedContainerFlags(session);
  const deployment = { ...record.deployment, departed: [] };
  await workload.change(deployment, flags);
  if (session.report.changes.length > 0) await inParallel(hosts, (host) => session.serverOf(host).call('flush'));
  const settled = { deployment, parts: environment.parts.map(({ name }) => name) };
  await session.commit({ state: 'running', deployment, settled, joining: [], drained: [], restore: null, move: undefined });
  if (record.move !== undefined) session.report.notes.push(leftBricksNote(environment.paths));
  if (position < plan.stages.length - 1) return;
  const kept = [...plan.target.program, ...plan.target.artifacts].map(({ path }) => path);
  await inParallel(hosts, (host) => session.serverOf(host).call('prune', kept));
}
