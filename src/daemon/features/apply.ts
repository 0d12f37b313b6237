/** Changes settings of the running cluster, and reports the ones in effect. */
import { waitFor } from 'xstate';
import { EtcdClients } from '../../adapters/etcd/clients.ts';
import { measureMember } from '../../adapters/etcd/measure.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { agentCapacities } from '../../adapters/mesos/operator.ts';
import { abortRollout, applyChange } from '../../api/routes/rollout.ts';
import { planChange } from '../../domain/changes/change-plan.ts';
import { differences, fromSpec, toSpec, type AppliedSettings, type Change } from '../../domain/changes/changes.ts';
import { isSameSpec } from '../../domain/containers/container-spec.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { requireSamePrincipal } from '../../domain/mesos/refusals.ts';
import { nameAt } from '../../domain/containers/naming.ts';
import { isActive, isAdvancing, settledSpec } from '../../domain/changes/rollout.ts';
import { readSettings, settingSpecs, type Settings } from '../../domain/settings.ts';
import { rolloutView, type ClusterContext, type ClusterEvent } from '../../machines/cluster/context.ts';
import { limits } from '../../machines/shared/limits.ts';
import { requireSafeAgent } from '../../host/open-agents.ts';
import { onSnapshot, type ClusterActor, type ClusterSnapshot as Snapshot } from '../cluster-logic.ts';
import type { DaemonContext, Feature } from '../context.ts';
import { egressInEffect } from '../settings.ts';
import { requireOpenableHostPorts } from '../../domain/settings/host-ports.ts';

const capacityTimeoutMs = 3_000;

export const apply: Feature = (daemon) => {
  const { actor, api, log, settings, emit, extendStatus } = daemon;
  const context = (): ClusterContext => actor.getSnapshot().context;
  const configured: AppliedSettings = {
    ...fromSpec({ ...context().need, image: settings.image }),
    kernels: settings.kernels,
    logLevel: settings.logLevel,
    egress: settings.egress.join(','),
  };
  const logLevel = ({ commands: { logLevel: level = '' } }: ClusterContext): string =>
    level === 'silent' || Object.hasOwn(log.levels.values, level) ? level : settings.logLevel;
  const applied = (): AppliedSettings => ({
    ...fromSpec(settledSpec(toSpec(configured), context().rollout)),
    logLevel: logLevel(context()),
    egress: egressInEffect(settings, context().commands).join(','),
    kernels: context().commands.kernels ?? settings.kernels,
  });

  let isLoaded = false;
  onSnapshot(actor, (snapshot) => {
    if (log.level !== logLevel(snapshot.context)) log.level = logLevel(snapshot.context);
    if (isLoaded || !snapshot.hasTag('managing')) return;
    isLoaded = true;
    const overridden = differences(configured, applied()).map(({ flag, to }) => `${flag} ${to}`);
    if (overridden.length > 0) emit(createEvent('settings.overridden', { settings: overridden }));
  });

  extendStatus(() => {
    const { rollout } = context();
    if (rollout === undefined) return { applied: applied() };
    const { id, phase, from, to, reason } = rollout;
    return { applied: applied(), rollout: { id, phase, from: fromSpec(from), to: fromSpec(to), reason } };
  });

  api.handle(applyChange, async ({ dryRun = false, expected = {}, kernelWaitMs, etcdQuotaMib, ...requested }) => {
    const change = validated(requested);
    // A daemon that Mesos refuses may itself have the wrong principal.
    if (expected['mesos-principal'] !== undefined && daemon.status().mesosRefusal === undefined)
      requireSamePrincipal(settings.mesosPrincipal, expected['mesos-principal']);
    requireOpenableHostPorts({ ...settings, egress: change.egress?.split(',') ?? [], egressMode: settings.egressMode ?? 'proxy' });
    await requireServing(actor);
    const etcdUsedMib = etcdQuotaMib !== undefined || (change.memMib ?? Infinity) < applied().memMib ? await measureEtcd(daemon) : 0;
    if (etcdUsedMib > (etcdQuotaMib ?? Infinity))
      throw new UsageError(`etcd-quota: etcd holds ${etcdUsedMib} MiB, which exceeds ${etcdQuotaMib} MiB`, {
        next: 'Choose a larger quota, or delete keys and wait for the compaction.',
      });
    const isLarger = (change.memMib ?? 0) > applied().memMib || (change.cpus ?? 0) > applied().cpus;
    // Without access to Mesos' operator API, a lack of capacity ends in a rollback instead.
    const agents = isLarger ? await agentCapacities(readMesosAccess(settings), capacityTimeoutMs).catch(() => []) : [];
    const { rollout, names } = context();
    const nameOf = (taskId: string): string | null => (names.includes(taskId) ? nameAt(settings.name, names.indexOf(taskId)) : null);
    const plan = planChange(change, {
      applied: applied(),
      rollout,
      view: rolloutView(context()),
      etcdQuotaMib: settings.etcdQuota,
      etcdUsedMib,
      agents,
      nameOf,
    });
    if (plan.rolloutId !== null && !plan.isResumed && settings.containerizer === 'mesos') await requireSafeAgent(settings);
    if (!dryRun) for (const check of daemon.beforeApply) check(plan);
    const to = toSpec(plan.to);
    const isStored = (snapshot: Snapshot): boolean => !snapshot.hasTag('savingCommand');
    // A request that resumes a rollout in progress keeps its kernel timeout, unless it sets another one.
    const setsWait = plan.rolloutId !== null && (!plan.isResumed || kernelWaitMs !== undefined);
    if (!dryRun && setsWait && kernelWaitMs !== context().commands.kernelWaitsMs?.rollout)
      await command(actor, { type: 'rollout.wait', kernelWaitMs }, isStored);
    if (!dryRun && plan.to.kernels !== undefined && plan.to.kernels !== plan.from.kernels)
      await command(actor, { type: 'kernels.place', placement: plan.to.kernels }, isStored);
    if (!dryRun && plan.rolloutId !== null && !plan.isResumed) {
      await command(
        actor,
        { type: 'rollout.start', from: toSpec(plan.from), to, configured: toSpec(configured) },
        () => context().rollout?.id !== rollout?.id,
      );
      if (!isSameSpec(context().rollout?.to, to)) throw notNow('another rollout started at the same time');
    }
    if (!dryRun && plan.to.logLevel !== plan.from.logLevel)
      await command(actor, { type: 'daemon.logLevel', level: plan.to.logLevel }, isStored);
    const { egress } = change;
    if (!dryRun && egress !== undefined && egress !== plan.from.egress) await command(actor, { type: 'daemon.egress', egress }, isStored);
    const late = dryRun ? [] : await Promise.all([...daemon.afterApply].map((settle) => settle(change)));
    return { ...plan, warnings: [...plan.warnings, ...late.flat(), ...unapplied(expected, { ...settings, nodes: context().size })] };
  });

  api.handle(abortRollout, async () => {
    await requireServing(actor);
    const { rollout } = context();
    if (rollout === undefined || !isActive(rollout)) throw notNow('no rollout is in progress');
    await command(actor, { type: 'rollout.abort' }, () => !isAdvancing(context().rollout));
    return { rolloutId: rollout.id };
  });
};

const notNow = (message: string, next = 'Run `./regent status`.'): RegentError => new RegentError('REGENT_NOT_NOW', message, { next });

async function measureEtcd({ actor, nodes, etcdAuthority }: DaemonContext): Promise<number> {
  const leader = nodes().find(({ taskId }) => taskId === actor.getSnapshot().context.leader?.taskId);
  const clients = new EtcdClients(etcdAuthority);
  const usage = leader && (await measureMember(clients, leader).finally(() => clients.close()));
  if (usage == null) throw notNow("cannot lower the memory or change the quota while etcd's size is unknown");
  return Math.ceil(usage.usedBytes / 2 ** 20);
}

/** Validates the change by the rules of the corresponding settings. */
function validated(change: Change): Change {
  const values = {
    image: change.image,
    cpus: change.cpus?.toString(),
    mem: change.memMib?.toString(),
    'log-level': change.logLevel,
    egress: change.egress,
  };
  const { logLevel } = readSettings([{ place: (flag) => flag, values }]);
  return change.logLevel === undefined ? change : { ...change, logLevel };
}

function unapplied(expected: Readonly<Record<string, string>>, settings: Settings): readonly string[] {
  return settingSpecs
    .filter(({ flag, key, read }) => expected[flag] !== undefined && JSON.stringify(read(expected[flag])) !== JSON.stringify(settings[key]))
    .map(({ flag }) => `${flag} is not applied: ${flag === 'nodes' ? 'run `./regent scale N`' : 'restart the daemon to change it'}`);
}

/** Throws if the cluster is paused or unmanaged. Gives a daemon that has just started time to find the leader, which the plan names. */
async function requireServing(actor: ClusterActor): Promise<void> {
  const isKnown = (snapshot: Snapshot): boolean => snapshot.hasTag('paused') || snapshot.context.leader !== null;
  await waitFor(actor, isKnown, { timeout: limits.adoptMs }).catch(() => undefined);
  if (actor.getSnapshot().hasTag('paused')) throw notNow('the cluster is paused', 'Run `./regent resume` first.');
  if (!actor.getSnapshot().hasTag('managing')) throw notNow('the daemon is not managing the cluster');
}

async function command(actor: ClusterActor, event: ClusterEvent, isStored: (snapshot: Snapshot) => boolean): Promise<void> {
  actor.send(event);
  await waitFor(actor, isStored, { timeout: limits.storeMs }).catch((cause: unknown) => {
    throw new RegentError('REGENT_STORE_UNREACHABLE', 'the infra etcd has not stored the change yet, but it may still take effect', {
      cause,
      next: 'Check `./regent status`, then repeat the command.',
    });
  });
}
