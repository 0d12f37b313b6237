/**
 * The settings that a cluster runs with. It stores the defaults that it has taken beside the operator's values, so that another release or
 * machine does not change them.
 */
import { withoutCredentials } from './messages.ts';
import { settingSpecs, type Settings, type SettingSpec } from './table.ts';

/** Values as text, by flag name. */
export type SettingValues = Readonly<Record<string, string>>;

/** What a daemon's configuration means by omitting this: the behaviour of the releases that lack it, and would refuse the key. */
export const impliedValues: SettingValues = { 'egress-mode': 'proxy' };

/** Unless they are given, each start finds these, and all paths, on its machine. */
const foundAtStart = [
  'name',
  'listen',
  'inspect',
  'pool',
  'image',
  'mesos',
  'mesos-principal',
  'containerizer',
  'storage',
  'storage-size',
  'data',
];

export function valuesOf(settings: Partial<Settings>): SettingValues {
  return Object.fromEntries(settingSpecs.flatMap(({ key, flag }) => (settings[key] === undefined ? [] : [[flag, String(settings[key])]])));
}

export function pickValues(values: SettingValues, isPicked: (spec: SettingSpec, value: string) => boolean): SettingValues {
  return Object.fromEntries(
    Object.entries(values).filter(([flag, value]) => settingSpecs.some((spec) => spec.flag === flag && isPicked(spec, value))),
  );
}

/** Returns the defaults to store: the effective values that the operator has not given, and that hold on any machine. */
export function defaultsOf(effective: SettingValues, given: SettingValues): SettingValues {
  return pickValues(
    { ...impliedValues, ...effective },
    ({ flag, commands, isPath }) => commands.includes('up') && !(flag in given) && isPath === undefined && !foundAtStart.includes(flag),
  );
}

/** A value for display. Login rules look like a URL's credentials, but are none. */
export function shownValue(flag: string, value: string): string {
  return settingSpecs.some((spec) => spec.flag === flag && spec.placeholder === 'RULES') ? value : withoutCredentials(value);
}
