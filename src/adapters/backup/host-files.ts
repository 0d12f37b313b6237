/** Reads the part of a backup that is on the daemon's host: the key file, the settings and the files that they name. */
import { createHmac } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { settingSpecs, type Settings } from '../../domain/settings.ts';
import { readKeyFile } from '../store/key-file.ts';
import { isPlainName, type ClusterState } from './manifest.ts';

type Saved = Pick<ClusterState, 'settings' | 'addresses'> & { readonly imageInputs: Readonly<Record<string, string>> };

/** The settings whose file is copied. The key file has its own field, and `credentials` belong to a client. */
export const fileFlags: readonly string[] = settingSpecs
  .filter(({ flag, placeholder, isPath }) => isPath !== undefined && placeholder === 'FILE' && !['key-file', 'credentials'].includes(flag))
  .map(({ flag }) => flag);

export function clusterIdOf(keyFile: string): string {
  return createHmac('sha256', readKeyFile(keyFile).bytes).update('regent cluster id').digest('hex').slice(0, 16);
}

/**
 * Reads the key file, settings and TLS files for a backup. A missing file that a setting names is only a warning: it must not keep the
 * users' data from being backed up.
 */
export function readHostFiles(
  effective: Settings & { readonly keyFile: string },
  warn: (message: string) => void,
): Omit<ClusterState, 'secrets'> {
  // `up` stores the user's settings beside the key file. They are preferred, because the daemon's effective settings are specific to this
  // machine.
  const stateFolder = dirname(effective.keyFile);
  const isLocal = ['rig.json', 'settings.json'].every((file) => existsSync(join(stateFolder, file)));
  const saved = isLocal ? (JSON.parse(readFileSync(join(stateFolder, 'settings.json'), 'utf8')) as Saved) : null;
  const settings: Readonly<Record<string, string>> = {
    ...(saved?.settings ?? changedSettings(effective)),
    nodes: String(effective.nodes),
    // A restored cluster is not a new one, so it would default to the proxy.
    ...(effective.egressMode === 'routed' && { 'egress-mode': 'routed' }),
  };

  const settingFiles: Record<string, string> = {};
  for (const [flag, path] of Object.entries(settings).filter(([each]) => fileFlags.includes(each))) {
    const builtFrom = saved?.imageInputs[flag];
    if (builtFrom !== undefined) settingFiles[flag] = Buffer.from(builtFrom).toString('base64');
    else if (isFile(path)) settingFiles[flag] = readFileSync(path, 'base64');
    else warn(`${flag}: ${path} is missing, so it is not in the backup`);
  }
  return {
    deployment: isLocal ? 'up' : 'run',
    keyFile: readFileSync(effective.keyFile, 'base64'),
    settings,
    settingFiles,
    addresses: saved?.addresses ?? {},
    tlsFiles: isLocal ? readFolder(join(stateFolder, 'tls')) : {},
  };
}

export const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

function changedSettings(settings: Settings): Record<string, string> {
  const changed = settingSpecs.filter(({ key, fallback }) => String(settings[key]) !== String(fallback));
  return Object.fromEntries(changed.map(({ flag, key }) => [flag, String(settings[key])]));
}

function readFolder(folder: string): Record<string, string> {
  const names = (existsSync(folder) ? readdirSync(folder) : []).filter((name) => isPlainName(name) && isFile(join(folder, name)));
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(folder, name), 'base64')]));
}
