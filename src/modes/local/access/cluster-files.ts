/** The files that `up` writes to a local cluster's folders for later commands. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { readDescription, requireKnownState, clusterPaths, type LocalCluster } from '../description.ts';
import { readDaemonConfig, readSavedSettings, writeSavedSettings } from '../settings/saved-settings.ts';
import { settingSpecs, type Settings } from '../../../domain/settings.ts';
import { requireRoot } from '../../../util/require-root.ts';

export interface ClusterFiles {
  readonly cluster: LocalCluster;
  /** Settings by flag, as text. */
  readonly settings: Readonly<Record<string, string>>;
}

export const socketPath = (name: string): string => join(clusterPaths(name).run, 'daemon.sock');
export const configPath = (name: string): string => join(clusterPaths(name).run, 'regent.yaml');
export const loginKeyPath = (name: string): string => join(clusterPaths(name).run, 'login-key');
export const keyPath = (name: string): string => join(clusterPaths(name).state, 'key');

/** The cluster of that name on this machine. */
export function readClusterFiles(name: string): ClusterFiles {
  requireRoot();
  requireKnownState(name);
  const cluster = readDescription(name);
  const settings = readConfig(name);
  if (cluster === null || settings === null) {
    throw new RegentError('REGENT_NOT_UP', `the cluster ${name} is not running on this machine`, { next: `Run ${hint('up', name)}.` });
  }
  return { cluster, settings };
}

export function readConfig(name: string): Readonly<Record<string, string>> | null {
  return readDaemonConfig(clusterPaths(name));
}

/** Records a new size for `verify`, a restarted daemon and the next `up`. */
export function recordSize(name: string, nodes: number): void {
  const document = parse(readFileSync(configPath(name), 'utf8')) as Record<string, unknown>;
  writeFileSync(configPath(name), stringify({ ...document, nodes }), { mode: 0o600 });
  const saved = readSavedSettings(clusterPaths(name), readDescription(name));
  writeSavedSettings(clusterPaths(name), { ...saved, settings: { ...saved.settings, nodes: String(nodes) } });
}

export function writeConfig(name: string, settings: Settings): void {
  const document: Record<string, unknown> = {};
  for (const { key, flag } of settingSpecs) {
    const value = settings[key];
    if (value !== undefined) document[flag] = value;
  }
  writeFileSync(configPath(name), stringify(document), { mode: 0o600 });
}
