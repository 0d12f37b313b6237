/** Carries out the plan of an `apply`. */
import type { Change, ChangePlan, ContainerSettings } from '../../../domain/changes/changes.ts';
import type { LocalPlan, Patch } from '../../../domain/changes/local-plan.ts';
import { withLock } from '../../../util/lock.ts';
import type { Output } from '../../../util/output.ts';
import { abortAndFollow, planRollout } from '../../../operations/rollout.ts';
import { localApi } from '../access/api.ts';
import { runChange } from '../change/run.ts';
import { upgradeLock } from '../upgrade/record.ts';
import { liveToSave, setLive, type LiveChange } from './live.ts';
import { discardPendingChange, recordPendingChange, settlePendingChange } from './pending-change.ts';
import type { RestartPlan } from './plan-restart.ts';
import type { RestartRecord } from './restart-record.ts';
import { saveSettings, type SettingsUpdate } from './save-settings.ts';

interface Request {
  readonly name: string;
  readonly plan: LocalPlan;
  readonly requested: Change;
  /** Whether a rollout was in progress when the plan was made. */
  readonly hadRollout: boolean;
  readonly live: LiveChange;
  readonly restart: RestartPlan | null;
  /** What to save of the named settings that would need a restart, if the services already run with them. */
  readonly unchanged: Patch;
  /** Installs the image and any programs, and resolves to the change of the containers. */
  readonly install: () => Promise<Change>;
  /** What to save once the containers have these settings. */
  readonly updateOf: (to: ContainerSettings) => SettingsUpdate;
  readonly rollOut: (change: Change) => Promise<ChangePlan>;
}

/** The upkeep service takes the lock for a moment after each change. */
const lockWaitMs = 3_000;

export async function applyLocally(request: Request, output: Output): Promise<ChangePlan> {
  const { name, plan, live, restart, updateOf } = request;
  const api = localApi(name);
  let containers: Change;
  let planned!: ChangePlan;
  const noteWarnings = (more: readonly string[]): void =>
    void (planned = { ...planned, warnings: [...new Set([...planned.warnings, ...more])] });

  async function prepare(): Promise<void> {
    containers = await request.install();
    planned = await planRollout(api, { ...request.requested, ...containers });
    // An earlier rollout may have finished while the image was built.
    if (plan.replacesContainers) await settlePendingChange(name);
  }

  async function saveWithoutRollout(): Promise<void> {
    if (planned.rolloutId === null && !request.hadRollout) await saveSettings(name, updateOf(planned.to));
  }

  if (restart !== null) {
    let record: RestartRecord;
    const steps = (await import('./restart.ts')).restartSteps(name, () => record, output, noteWarnings);
    const prepareRestart = async (): Promise<void> => {
      await prepare();
      const { rolloutId, to } = planned;
      record = { ...(await restart.prepare(rolloutId === null ? null : { to, update: updateOf(to) })), ...(plan.changesLive && { live }) };
      // No rollout is in progress, so a record that is still open belongs to one that never began.
      if (!(await settlePendingChange(name))) await discardPendingChange(name);
    };
    await withLock(upgradeLock(name), lockWaitMs, () => runChange(plan, { ...steps, prepare: prepareRestart }));
    await saveWithoutRollout();
    return planned;
  }

  await runChange(plan, {
    prepare,
    // The daemon stores the further progress.
    record({ step }) {
      const { rolloutId, isResumed, to } = planned;
      return (
        step === 'services' &&
        rolloutId !== null &&
        !isResumed &&
        recordPendingChange(name, { ...updateOf(to), rolloutId, to, ...(plan.changesLive && { live }) })
      );
    },
    setLive: async ({ side }) => noteWarnings(await setLive(name, live, side)),
    replaceContainers: () => request.rollOut(containers),
    async restoreContainers() {
      const rollout = await abortAndFollow(api, ({ id }) => id === planned.rolloutId && !planned.isResumed, output);
      if (rollout?.id === planned.rolloutId && rollout.phase === 'complete')
        throw new Error('the rollout completed before it could be aborted');
    },
    async commit() {
      await saveWithoutRollout();
      await saveSettings(name, { saved: { ...request.unchanged, ...liveToSave(name, live) }, daemon: {} });
    },
    clearRecord: () => plan.replacesContainers && settlePendingChange(name),
  });
  return planned;
}
