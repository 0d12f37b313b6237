/** A pass applies one part to all hosts. The pass of an upgrade, whose part is `null`, applies all parts to one host after another. */
import { hasCode } from '../../../api/errors.ts';
import { errorMessageOf } from '../../../domain/errors.ts';
import { controlHosts, type Host } from '../deployment.ts';
import type { ApplyMode } from '../host/deployer.ts';
import type { Hook } from '../part.ts';
import { inParallel, inSequence } from '../server.ts';
import { loadBackup } from './restore.ts';
import type { Session } from './session.ts';

const partsOf = ({ environment }: Session, part: string | null): readonly string[] =>
  part === null ? environment.parts.map(({ name }) => name) : [part];

const isChangingMembers = ({ record }: Session): boolean => record.joining.length + record.deployment.departed.length > 0;

/** Does everything that interrupts no service. Returns the indexes of the hosts that still need a restart, unhealthy ones first. */
export async function startPass(session: Session, part: string | null): Promise<readonly number[]> {
  const deferred = part === null ? session.hosts : await startPart(session, part);
  const problems = await inParallel(deferred, (host) => session.serverOf(host).call('probe', partsOf(session, part), true));
  const unhealthy = deferred.filter((_, position) => problems[position] !== null);
  return [...new Set([...unhealthy, ...deferred])].map(({ index }) => index);
}

async function startPart(session: Session, part: string): Promise<readonly Host[]> {
  const mode = session.record.state === 'running' ? 'start' : 'restart';
  const { isHeavy = false, admitsFirst = false } = session.environment.parts.find(({ name }) => name === part) ?? {};
  if (part === 'daemon') await loadBackup(session);
  if (isChangingMembers(session)) {
    // Only a running quorum can change its members.
    if (mode === 'restart') await inParallel(session.established, (host) => apply(session, host, part, mode));
    else if (admitsFirst) await inSequence(session.established, (host) => apply(session, host, part, 'restart'));
    await runHook(session, part, 'changeMembers');
  }
  const onEach = isHeavy && mode === 'start' ? inSequence : inParallel;
  return (await onEach(session.hosts, async (host) => ((await apply(session, host, part, mode)) ? [] : [host]))).flat();
}

/** Waits until the cluster can do without the host. */
export async function awaitOthers(session: Session, part: string | null, index: number): Promise<void> {
  if (session.environment.isForced) return;
  const others = session.hosts.filter((host) => host.index !== index);
  await session.waitUntil(
    async () =>
      (await session.firstProblem(others, (server) => server.call('probe', partsOf(session, part), true))) ??
      (session.guardsWorkload ? session.workload.problem() : null),
    () => 'No further host was restarted. Fix the cause or undo the change, then deploy again. To restart regardless, add --force.',
  );
}

export async function restartHost(session: Session, part: string | null, index: number): Promise<void> {
  for (const host of session.hosts.filter((each) => each.index === index))
    for (const name of partsOf(session, part)) {
      session.environment.onDetail(`${host.ssh}: updating ${name}`);
      await apply(session, host, name, 'restart');
      if (part === null) await awaitHealth(session, [host], name);
    }
}

export async function finishPass(session: Session, part: string | null): Promise<void> {
  if (part === null) return;
  await runHook(session, part, 'configure');
  if (isChangingMembers(session)) await runHook(session, part, 'followMembers');
  await awaitHealth(session, session.hosts, part);
}

/** Applies a part to a host. Resolves to false if the host deferred the change. */
async function apply(session: Session, host: Host, part: string, mode: ApplyMode): Promise<boolean> {
  const { isDeferred, changes, restarted } = await session.serverOf(host).call('apply', part, mode);
  session.report.changes.push(...changes.map((change) => ({ host: host.name, part, change })));
  session.report.restarted.push(...restarted.map((unit) => ({ host: host.name, unit })));
  return !isDeferred;
}

async function runHook(session: Session, name: string, hook: Hook): Promise<void> {
  const { established, record, environment } = session;
  const part = environment.parts.find((each) => each.name === name);
  if (part?.[hook] === undefined) return;
  const hosts = [...new Set([...controlHosts({ hosts: established }), ...established])].filter((host) =>
    part.runsOn({ deployment: record.deployment, host, paths: environment.paths }),
  );
  await inParallel(hook === 'followMembers' ? hosts : hosts.slice(0, 1), (host) => runHookOn(session, host, name, hook));
}

async function runHookOn(session: Session, host: Host, name: string, hook: Hook): Promise<void> {
  const attempt = async (): Promise<string | null> => {
    try {
      const changes = await session.serverOf(host).call('runHook', name, hook);
      session.report.changes.push(...changes.map((change) => ({ host: host.name, part: name, change })));
      return null;
    } catch (error) {
      if (hasCode(error, 'REGENT_HOST_LOST')) throw error;
      return errorMessageOf(error);
    }
  };
  await session.waitUntil(attempt, () => adviceFor(session, host, name));
}

function awaitHealth(session: Session, hosts: readonly Host[], part: string): Promise<void> {
  let unhealthy = hosts;
  return session.waitUntil(
    async () => {
      const problems = await session.problems(unhealthy, (server) => server.call('probe', [part], false));
      unhealthy = problems.map(({ host }) => host);
      return problems[0]?.problem ?? null;
    },
    () => adviceFor(session, unhealthy[0] as Host, part),
  );
}

async function adviceFor(session: Session, host: Host, part: string): Promise<string> {
  const log = await session.serverOf(host).call('log', part);
  const leaving = session.hosts.filter(({ index }) => !session.plan.stages.at(-1)?.hosts.some((each) => each.index === index));
  return [
    'Fix the cause, then repeat the command to resume.',
    ...leaving.map(({ ssh }) => `If ${ssh} is too broken to hand over, power it off first.`),
    ...(log === '' ? [] : [`The journal of ${host.ssh} ends with:\n${log}`]),
  ].join(' ');
}
