/** The plan of an `upgrade` or an `apply` on a local cluster. A dry run prints it, and the `localChange` chart carries it out. */
import { RegentError, errorMessageOf } from '../errors.ts';
import { shownValue } from '../settings/effective.ts';
import { needsStep } from '../settings/effects.ts';

/** Values by flag; `null` removes a setting. */
export type Patch = Readonly<Record<string, string | null>>;

/** What the record of an unfinished change stores. A step is recorded before it starts, and may run again. */
export interface Progress {
  readonly step: 'services' | 'containers' | 'commit' | 'rollback';
  /** The reason for the rollback. */
  readonly failure?: string;
}

export interface LocalPlan {
  /** Ids of the versioned copies; `null` for a change of settings. */
  readonly versions: { readonly from: string | null; readonly to: string } | null;
  /** Set if the whole cluster stops, which cannot be rolled back. */
  readonly stopsCluster?: true;
  /** Whether the start after that stop moves the share from GlusterFS to a folder. */
  readonly movesShare?: boolean;
  /** Whether settings change that take effect at once. */
  readonly changesLive?: boolean;
  /** The services to restart, in this order. Those of one group restart together. */
  readonly restarts: readonly (readonly string[])[];
  readonly replacesContainers: boolean;
  /** Where an earlier command stopped; `null` for a new change. */
  readonly resumes: Progress | null;
}

export interface SettingsChange {
  /** The changed values that the gateway or the daemons read as they start. */
  readonly from: Patch;
  readonly to: Patch;
  readonly changesLive: boolean;
  readonly replacesContainers: boolean;
}

export function planSettings({ to, changesLive, replacesContainers }: SettingsChange, resumes: Progress | null = null): LocalPlan {
  // The gateway comes first, because it may hold the inspector's port, which a daemon without standbys needs.
  const restarts = (['gateway', 'daemon'] as const).filter((service) => needsStep(Object.keys(to), service)).map((service) => [service]);
  return { versions: null, changesLive, restarts, replacesContainers, resumes };
}

/** @param groups an interrupted upgrade may have left any service in between, so it goes through all of them again */
export function planUpgrade(
  versions: LocalPlan['versions'],
  groups: readonly { readonly services: readonly string[]; readonly isOutdated: boolean }[],
  resumes: Progress | null,
): LocalPlan {
  const restarts = groups.filter(({ isOutdated }) => isOutdated || resumes !== null).map(({ services }) => services);
  return { versions, restarts, replacesContainers: true, resumes };
}

export function planStopAndStart(versions: LocalPlan['versions'], isResumed: boolean, movesShare = false): LocalPlan {
  const resumes = isResumed ? ({ step: 'services' } as const) : null;
  return { versions, stopsCluster: true, movesShare, restarts: [], replacesContainers: false, resumes };
}

/** The steps of an upgrade, without those of the rollout, which the daemon plans. */
export function describeUpgrade({ stopsCluster, movesShare, restarts, resumes }: LocalPlan): readonly string[] {
  const prepare = resumes === null ? ['install this version and its node image beside the running ones'] : [];
  if (stopsCluster)
    return [
      ...prepare,
      "wait for busy kernels and running jobs, then save the kernels' variables",
      `save the etcd keys and stop the cluster${resumes === null ? '' : ', if it still runs'}; Jupyter is down until it has started again`,
      ...(movesShare === true
        ? ['move the files from GlusterFS to a folder, by copying and comparing them; Jupyter is down meanwhile']
        : []),
      'start the cluster with the same files, variables, etcd keys, tokens and settings',
    ];
  if (resumes !== null) return [`resume the unfinished upgrade at its ${resumes.step} step`];
  return [...prepare, ...restarts.map((group) => `restart ${group.join(', ')}`)];
}

/** The steps of an `apply`, without those that the daemon plans. */
export function describeSettings({ from, to }: Pick<SettingsChange, 'from' | 'to'>, { restarts }: LocalPlan): readonly string[] {
  const changes = Object.entries(to).map(([flag, value]) => {
    const old = from[flag] ?? null;
    if (value === null) return `unset ${flag}`;
    if (value === old) return `read ${flag} again`;
    return old === null
      ? `set ${flag} to ${shownValue(flag, value)}`
      : `change ${flag} from ${shownValue(flag, old)} to ${shownValue(flag, value)}`;
  });
  return [...changes, ...restarts.map((group) => `restart the ${group.join(', ')}`)];
}

export const codeOf = (error: unknown): RegentError['code'] => (error instanceof RegentError ? error.code : 'REGENT_UNEXPECTED');

/** Whether services restart with new settings. The upkeep service repeats such a change until its record is gone. */
const restartsForSettings = ({ versions, restarts }: LocalPlan): boolean => versions === null && restarts.length > 0;

/**
 * Whether this error of the rollout calls for a rollback. While its outcome is unknown, the old services must not return. But a daemon that
 * stays down with the new settings, or that refuses the rollout, would fail every further attempt too.
 */
export function isRolloutLost(plan: LocalPlan, error: unknown): boolean {
  const final = restartsForSettings(plan) ? ['REGENT_NO_DAEMON', 'REGENT_USAGE'] : [];
  return ['REGENT_ROLLED_BACK', ...final].includes(codeOf(error));
}

export interface Ending {
  /** `refused`: this command has changed nothing. `rollbackFailed`: the change is given up, although a step of its rollback failed. */
  readonly outcome: 'applied' | 'refused' | 'rolledBack' | 'rollbackFailed' | 'unfinished';
  /** What made the change roll back. */
  readonly failure: unknown;
  /** What kept the change, or its rollback, from finishing. */
  readonly problem: unknown;
  /** Whether a service, or its files, may have changed. */
  readonly hasTouchedServices: boolean;
}

/** The error with which the command ends. It says what the cluster runs. `null` if the change was applied. */
export function errorOf(plan: LocalPlan, { outcome, failure, problem, hasTouchedServices }: Ending): unknown {
  const { versions } = plan;
  const report = (error: unknown, next: string): RegentError =>
    new RegentError(codeOf(error) as `REGENT_${string}`, errorMessageOf(error), { next, cause: (error as Error).cause });
  if (outcome === 'applied') return null;
  if (outcome === 'refused' || (outcome === 'unfinished' && codeOf(problem) === 'REGENT_NOT_UP')) return problem;
  if (outcome === 'unfinished') {
    if (restartsForSettings(plan))
      return report(
        problem,
        'The change is unfinished, and the cluster keeps trying. Follow it with `./regent apply`, or cancel it with `./regent down`.',
      );
    const advice = (problem instanceof RegentError ? problem.next : undefined) ?? 'Fix the cause, then repeat the command.';
    return report(problem, `The ${versions === null ? 'change' : 'upgrade'} is unfinished. ${advice}`);
  }
  const previous = versions === null ? 'has its previous settings' : `was rolled back to ${versions.from}`;
  const state =
    outcome === 'rollbackFailed'
      ? `The previous settings fail too, so some of the new ones may remain. Check \`./regent status\`: ${errorMessageOf(problem)}`
      : `The cluster ${previous}. Fix the cause, then repeat the command.`;
  // Without a restart, the error keeps its code, and so its exit status.
  if (!hasTouchedServices) return report(failure, state);
  const subject = versions === null ? 'the change was rolled back' : `the upgrade to ${versions.to} failed`;
  return new RegentError('REGENT_ROLLED_BACK', `${subject}: ${errorMessageOf(failure)}`, { next: state });
}
