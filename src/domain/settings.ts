/** The public interface of `settings/`. */
export { inspectorPath, parseInspect, parseListen, whyTlsIsRequired } from './settings/addresses.ts';
export { givenValues, readSetting, readSettings, requireSafeAddresses, type SettingSource } from './settings/resolve.ts';
export { environmentName, type SettingsCommand } from './settings/spec.ts';
export { settingSpecs, type Settings, type SettingSpec } from './settings/table.ts';
export { isClusterName, defaultMemoryMib, externalMesosMemoryMib } from './settings/topics/cluster.ts';
