/** Reads the part of a backup that is on the daemon's host: the key file, the settings and the files that they name. */
import { createHmac } from 'node:crypto';
import { dirname, join } from 'node:path';
import { errorMessageOf } from '../../domain/errors.ts';
import { settingSpecs, type Settings } from '../../domain/settings.ts';
import { readCachedFile } from '../../util/file-cache.ts';
import { listUserFolder, readUserFile } from '../../util/user-paths.ts';
import { readKeyFile } from '../store/key-file.ts';
import { isPlainName, type ClusterState } from './manifest.ts';
import { defaultsOf, pickValues, valuesOf, type SettingValues } from '../../domain/settings/effective.ts';
import { withoutFormerDefaults, withoutRetired } from '../../domain/settings/retired.ts';

type Saved = Pick<ClusterState, 'settings' | 'defaults' | 'addresses'> & { readonly imageInputs: Readonly<Record<string, string>> };

export interface DeployedSettings {
  readonly values: SettingValues;
}

/** The settings whose file is copied. The key file has its own field, and `credentials` belong to a client. */
export const fileFlags: readonly string[] = settingSpecs
  .filter(({ flag, placeholder, isPath }) => isPath !== undefined && placeholder === 'FILE' && !['key-file', 'credentials'].includes(flag))
  .map(({ flag }) => flag);

export function clusterIdOf(keyFile: string): string {
  return createHmac('sha256', readKeyFile(keyFile).bytes).update('regent cluster id').digest('hex').slice(0, 16);
}

/**
 * Reads the key file, settings and TLS files for a backup. An unreadable file that a setting names is only a warning: it must not keep
 * the users' data from being backed up.
 *
 * @param deployed on servers, the deployment, which has settings that the daemon does not get
 */
export async function readHostFiles(
  effective: Settings & { readonly keyFile: string },
  warn: (message: string) => void,
  deployed?: DeployedSettings,
): Promise<Omit<ClusterState, 'secrets'>> {
  // `up` stores the user's settings beside the key file. They are preferred, because the daemon's effective settings are specific to this
  // machine.
  const stateFolder = dirname(effective.keyFile);
  const saved = (await readIfPresent(join(stateFolder, 'rig.json'))) === null ? null : await readSaved(stateFolder);
  const isLocal = saved !== null;
  const settings: Readonly<Record<string, string>> = {
    ...pickValues(deployed?.values ?? {}, ({ commands }) => commands.includes('up') && !commands.includes('run')),
    ...(saved === null ? pickValues(valuesOf(effective), ({ fallback }, value) => value !== String(fallback)) : saved.settings),
    nodes: String(effective.nodes),
  };

  const settingFiles: Record<string, string> = {};
  for (const [flag, path] of Object.entries(settings).filter(([each]) => fileFlags.includes(each))) {
    const builtFrom = saved?.imageInputs[flag];
    try {
      const content = builtFrom === undefined ? await readIfPresent(path) : Buffer.from(builtFrom);
      if (content === null) warn(`${flag}: ${path} is missing, so it is not in the backup`);
      else settingFiles[flag] = content.toString('base64');
    } catch (error) {
      warn(`${flag}: ${errorMessageOf(error)}, so it is not in the backup`);
    }
  }
  return {
    deployment: isLocal ? 'up' : 'run',
    keyFile: readCachedFile(effective.keyFile).content.toString('base64'),
    settings,
    defaults: {
      ...(saved?.defaults ?? defaultsOf(valuesOf(effective), settings)),
      ...(isLocal && valuesOf({ pool: effective.pool })),
    },
    ...(deployed && { deployed: deployed.values }),
    settingFiles,
    addresses: saved?.addresses ?? {},
    tlsFiles: isLocal ? await readFolder(join(stateFolder, 'tls')) : {},
  };
}

/** `null` if there is no regular file at the path. */
export async function readIfPresent(path: string): Promise<Buffer | null> {
  return (await readUserFile(path).catch(nullIfAbsent))?.content ?? null;
}

function nullIfAbsent(error: NodeJS.ErrnoException): null {
  if (['ENOENT', 'ENOTDIR', 'EISDIR', 'EINVAL'].includes(error.code ?? '')) return null;
  throw error;
}

async function readSaved(stateFolder: string): Promise<Saved | null> {
  const json = await readIfPresent(join(stateFolder, 'settings.json'));
  if (json === null) return null;
  const saved = JSON.parse(json.toString()) as Saved;
  return {
    ...saved,
    settings: withoutRetired(saved.settings),
    ...(saved.defaults && { defaults: withoutFormerDefaults(saved.defaults) }),
    addresses: withoutRetired(saved.addresses),
  };
}

async function readFolder(folder: string): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const name of ((await listUserFolder(folder).catch(nullIfAbsent)) ?? []).filter(isPlainName)) {
    const content = await readIfPresent(join(folder, name));
    if (content !== null) files[name] = content.toString('base64');
  }
  return files;
}
