/** The settings of a local cluster, for `config`. */
import type { SettingValues } from '../../../domain/settings/effective.ts';
import type { ConfiguredSettings } from '../../../domain/settings/origins.ts';
import type { LocalCluster } from '../description.ts';
import { savedSpecs, type SavedSettings } from '../settings/saved-settings.ts';

/** @param config the daemon's configuration; `null` if the cluster is down */
export function localSettings(
  cluster: LocalCluster,
  { settings, defaults, addresses }: SavedSettings,
  config: SettingValues | null,
): ConfiguredSettings {
  return {
    applies: (spec) => savedSpecs.includes(spec),
    given: settings,
    defaults: defaults ?? { 'egress-mode': cluster.egressMode ?? 'proxy' },
    running: config ?? { ...addresses, pool: cluster.pool, image: cluster.image },
  };
}
