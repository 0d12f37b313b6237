/** All settings, in the order of `--help` and the reference. */
import type { Setting } from './spec.ts';
import { accessSettings } from './topics/access.ts';
import { apiSettings } from './topics/api.ts';
import { availabilitySettings } from './topics/availability.ts';
import { backupSettings } from './topics/backup.ts';
import { clusterSettings } from './topics/cluster.ts';
import { egressSettings } from './topics/egress.ts';
import { infrastructureSettings } from './topics/infrastructure.ts';
import { loginSettings } from './topics/logins.ts';
import { monitoringSettings } from './topics/monitoring.ts';
import { notebookSettings } from './topics/notebooks.ts';
import { serverSettings } from './topics/servers.ts';

const table = [
  ...clusterSettings,
  ...notebookSettings,
  ...accessSettings,
  ...loginSettings,
  ...egressSettings,
  ...infrastructureSettings,
  ...availabilitySettings,
  ...monitoringSettings,
  ...backupSettings,
  ...apiSettings,
  ...serverSettings,
] as const;

export type Settings = { readonly [S in (typeof table)[number] as S['key']]: S['fallback'] };

export type SettingSpec = Setting<keyof Settings, Settings[keyof Settings]> & { readonly heading: string };

export const settingSpecs: readonly SettingSpec[] = table;
