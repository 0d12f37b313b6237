/**
 * Saves the changes that reach a local cluster's daemon directly, as from curl or a remote client, for the next `up`. The host's commands
 * save their own, once they have succeeded. They write a value to the daemon's configuration, or record a rollout, before they request it.
 */
import { existsSync } from 'node:fs';
import { onSnapshot } from '../../../daemon/cluster-logic.ts';
import type { Feature } from '../../../daemon/context.ts';
import { differences, type Change } from '../../../domain/changes/changes.ts';
import { errorMessageOf, UsageError } from '../../../domain/errors.ts';
import { externalMesosMemoryMib, readSettings } from '../../../domain/settings.ts';
import { changeOf } from '../../../operations/change-request.ts';
import { readConfig, recordSize } from '../access/cluster-files.ts';
import { upgradeRecordFile } from '../upgrade/record.ts';
import { restartRecordFile } from './restart-record.ts';
import { saveSettings } from './save-settings.ts';
import { pendingChangeFile } from './watch.ts';

export const savedChanges: Feature = ({ settings: { name }, actor, status, beforeApply, afterApply, onEvent, log }) => {
  const isApplying = (): boolean => [pendingChangeFile(name), restartRecordFile(name)].some((file) => existsSync(file));

  /** Saves the values in effect that the daemon's configuration lacks. Resolves to warnings. */
  async function save(keys: readonly (keyof Change)[]): Promise<readonly string[]> {
    try {
      const { applied } = status();
      if (applied === undefined) return [];
      const config = readSettings([{ place: (flag) => `the setting ${flag}`, values: readConfig(name) ?? {} }]);
      const configured = changeOf({ ...config, mem: config.mem ?? externalMesosMemoryMib }, () => true);
      const changed = differences({ ...applied, ...Object.fromEntries(keys.map((key) => [key, configured[key]])) }, applied);
      const patch = Object.fromEntries(changed.map(({ flag, to }) => [flag, to]));
      if (changed.length > 0) await saveSettings(name, { saved: patch, daemon: patch });
      return [];
    } catch (err) {
      log.error({ err }, 'cannot save the settings');
      return [`the change is in effect, but is not saved for the next \`up\`: ${errorMessageOf(err)}`];
    }
  }

  const live = ['kernels', 'logLevel', 'egress'] as const;
  beforeApply.add(({ from, to, isResumed }) => {
    if (from.image !== to.image && !isResumed && !isApplying() && !existsSync(upgradeRecordFile(name)))
      throw new UsageError('image: a local cluster starts from an archive, so a tag cannot be saved for the next `up`', {
        next: 'Run `./regent apply --image FILE` on its host.',
      });
  });
  afterApply.add((change) => save(live.filter((key) => change[key] !== undefined)));
  let completedId: number | undefined;
  onSnapshot(actor, ({ context: { rollout } }) => {
    if (rollout?.phase !== 'complete' || rollout.id === completedId) return;
    completedId = rollout.id;
    if (!isApplying()) void save(['cpus', 'memMib']);
  });
  onEvent(({ code, fields }) => {
    // The previous daemon has not saved them.
    if (code === 'settings.overridden' && !isApplying()) void save(live);
    try {
      if (code === 'cluster.scaling') recordSize(name, fields.to);
    } catch (err) {
      log.error({ err }, 'cannot save the new size');
    }
  });
};
