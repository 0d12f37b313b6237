/** Lists a cluster's effective settings, and where each value comes from. */
import { defaultMinFreeMib } from '../containers/disk-guard.ts';
import { etcdLimits } from '../etcd/etcd-limits.ts';
import { defaultGroupsClaim, defaultRecheck } from '../logins/state.ts';
import type { ClusterStatus } from '../monitoring/status.ts';
import { shownValue, valuesOf, type SettingValues } from './effective.ts';
import { settingSpecs, type Settings, type SettingSpec } from './table.ts';
import { containerDefaults } from './topics/notebooks.ts';

export interface ConfiguredSettings {
  /** Whether the cluster's mode has this setting. */
  readonly applies: (spec: SettingSpec) => boolean;
  /** What the operator has set. */
  readonly given: SettingValues;
  /** The defaults that the cluster stores. */
  readonly defaults: SettingValues;
  /** What its services are configured with. */
  readonly running: SettingValues;
}

export interface EffectiveSetting extends Pick<SettingSpec, 'effect'> {
  readonly key: string;
  /** Without credentials; `null` if the setting has no value. */
  readonly value: string | null;
  /** `applied`: `scale` or `apply` has overridden the configuration. `derived`: Regent found the value at the start. */
  readonly origin: 'set' | 'applied' | 'default' | 'derived';
}

type LiveSettings = Partial<Pick<Settings, 'nodes' | 'cpus' | 'mem' | 'image' | 'logLevel' | 'kernels' | 'egress'>>;

/** Returns the values of `scale` and `apply`, which override the settings that the daemon started with. */
export function changedAtRunTime({ size, applied }: Pick<ClusterStatus, 'size' | 'applied'>): LiveSettings {
  if (applied === undefined) return { nodes: size };
  return {
    nodes: size,
    cpus: applied.cpus,
    mem: applied.memMib,
    image: applied.image,
    logLevel: applied.logLevel as Settings['logLevel'],
    ...(applied.kernels !== undefined && { kernels: applied.kernels }),
    ...(applied.egress !== undefined && { egress: applied.egress.split(',') }),
  };
}

/** The defaults that apply where a setting is used. They are not in the settings table, so no configuration stores them. */
function defaultsInUse(values: SettingValues): SettingValues {
  const { mem, 'network-policy': networkPolicy = 'write' } = values;
  return {
    ...containerDefaults,
    ...valuesOf({
      logins: false,
      oidcAllowUnverified: false,
      oidcGroupsClaim: defaultGroupsClaim,
      oidcRecheck: defaultRecheck,
      minFreeDisk: defaultMinFreeMib,
      collectAddresses: networkPolicy === 'write',
      etcdQuota: mem === undefined ? undefined : etcdLimits(Number(mem)).quotaMib,
    }),
  };
}

/** @param status `null` if no daemon responds */
export function listSettings(
  { applies, given, defaults, running }: ConfiguredSettings,
  status: Pick<ClusterStatus, 'size' | 'applied'> | null,
): readonly EffectiveSetting[] {
  const live = status === null ? {} : valuesOf(changedAtRunTime(status));
  const inUse = defaultsInUse({ ...defaults, ...given, ...running, ...live });
  return settingSpecs.filter(applies).map(({ flag, fallback, effect, read }) => {
    const standard = defaults[flag] ?? fallback?.toString() ?? inUse[flag];
    const configured = running[flag] ?? given[flag] ?? standard;
    const value = live[flag] ?? configured;
    const isApplied = flag in live && configured !== undefined && String(read(configured)) !== value;
    const origin = isApplied ? 'applied' : flag in given ? 'set' : value === standard ? 'default' : 'derived';
    return { key: flag, value: value === undefined ? null : shownValue(flag, value), origin, effect };
  });
}
