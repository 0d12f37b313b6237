/** What follows from the `effect` that each setting declares. */
import type { EffectStep } from './spec.ts';
import { settingSpecs, type SettingSpec } from './table.ts';

type Declared = Pick<SettingSpec, 'effect'>;

const labels: Readonly<Record<EffectStep, string>> = {
  live: 'at once',
  gateway: 'gateway restart',
  daemon: 'daemon restart',
  rollout: 'rollout',
  scale: 'scale',
  start: 'down and up',
};

export const describeEffect = ({ effect }: Declared): string => effect.map((step) => labels[step]).join(', ');

/** Whether a service reads the setting as it starts. It then changes only on that service's host, never through the API. */
export const needsRestart = ({ effect }: Declared): boolean => effect.includes('daemon') || effect.includes('gateway');

/** Whether a running daemon takes a new value through its API. */
export const isChangedByApi = (spec: SettingSpec): boolean =>
  spec.commands.includes('apply') && spec.commands.includes('run') && !needsRestart(spec);

export const flagsWhere = (isPicked: (spec: SettingSpec) => boolean): readonly string[] =>
  settingSpecs.filter(isPicked).map(({ flag }) => flag);

/** The settings that the daemon gives a container only as it starts. */
export const provisionedFlags = flagsWhere((spec) => needsRestart(spec) && spec.effect.includes('rollout'));

/** Whether a change of these settings needs that step. */
export const needsStep = (flags: readonly string[], step: EffectStep): boolean =>
  settingSpecs.some(({ flag, effect }) => flags.includes(flag) && effect.includes(step));
