/** The settings that a local cluster keeps across `down` and power loss, in its state folder. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { RegentError } from '../../../domain/errors.ts';
import { settingSpecs, type SettingSpec } from '../../../domain/settings.ts';
import { writeDurably } from '../../../util/files.ts';
import type { LocalCluster, ClusterPaths } from '../description.ts';
import { isEmbeddedCalico } from '../../../host/calico.ts';
import { attempt } from '../../../util/attempt.ts';
import type { SettingValues } from '../../../domain/settings/effective.ts';
import { isFormerDefault, withoutFormerDefaults, withoutRetired } from '../../../domain/settings/retired.ts';

const format = 1;

export type { SettingValues };

export interface SavedSettings {
  /** What the user set. */
  readonly settings: SettingValues;
  /** The defaults that the cluster runs with. Absent in releases up to 0.6.0. */
  readonly defaults?: SettingValues;
  /** The `listen` and `inspect` addresses last used. A port that Regent picked is reused if it is still free. */
  readonly addresses: SettingValues;
  /** What the image was made from: the text of the `requirements` file, or the id of the `image` archive. */
  readonly imageInputs: SettingValues;
}

export const emptySavedSettings: SavedSettings = { settings: {}, addresses: {}, imageInputs: {} };

/** The options of `up`, and one setting that it passes from a file or the environment to the daemon. */
export const savedSpecs: readonly SettingSpec[] = settingSpecs.filter(
  ({ flag, commands }) => flag !== 'name' && (commands.includes('up') || flag === 'stall-ms'),
);

type Folders = Pick<ClusterPaths, 'run' | 'state'>;
type Layout = Pick<LocalCluster, 'mesos' | 'storage' | 'ownShare'> & { readonly agents: readonly unknown[] };

export const savedSettingsFile = 'settings.json';

/**
 * Reads the saved settings. For a cluster of a release that saved none, derives them from its files without writing anything.
 *
 * @throws {RegentError} `REGENT_SAVED_SETTINGS` if the file is damaged or has a newer format
 */
export function readSavedSettings(folders: Folders, cluster: Layout | null): SavedSettings {
  const saved = readStored(folders, cluster);
  // Up to 0.6.0, `up` saved `storage` and used GlusterFS all the same. A share that was `replicated` on GlusterFS moves to a folder.
  if (cluster === null || cluster.storage !== undefined || cluster.ownShare === 'ceph') return saved;
  const { storage: _ignored, ...settings } = saved.settings;
  return { ...saved, settings };
}

function readStored(folders: Folders, cluster: Layout | null): SavedSettings {
  const file = join(folders.state, savedSettingsFile);
  if (!existsSync(file)) return cluster === null ? emptySavedSettings : deriveSettings(folders, cluster);
  const refuse = (problem: string, fix: string): never => {
    throw new RegentError('REGENT_SAVED_SETTINGS', `cannot read the saved settings: ${file} ${problem}`, {
      next: `${fix}, or run \`./regent up --reset\` with the options that you want.`,
    });
  };
  const { format: found, settings, defaults, addresses, imageInputs } = parseObject(readFileSync(file, 'utf8'));
  if (typeof found === 'number' && found > format)
    return refuse(`has format ${found}, and this release reads format ${format}`, 'Use the release that wrote it');
  if (found !== format || !isValues(settings) || !isValues(defaults ?? {}) || !isValues(addresses) || !isValues(imageInputs))
    return refuse('is damaged', 'Restore the file');
  return {
    settings: withoutRetired(settings),
    ...(isValues(defaults) && { defaults: withoutFormerDefaults(defaults) }),
    addresses: withoutRetired(addresses),
    imageInputs: withoutRetired(imageInputs),
  };
}

/** Replaces the file atomically and durably. */
export function writeSavedSettings({ state }: Folders, saved: SavedSettings): void {
  writeDurably(join(state, savedSettingsFile), `${JSON.stringify({ format, ...saved }, null, 2)}\n`, 0o600, `.${process.pid}`);
}

/** Saves the settings of an earlier release's cluster before its run folder, which holds the only copy, is removed. */
export function preserveSettings(folders: Folders, cluster: Layout): void {
  if (existsSync(folders.state) && !existsSync(join(folders.state, savedSettingsFile)) && readDaemonConfig(folders) !== null)
    writeSavedSettings(folders, deriveSettings(folders, cluster));
}

/** The effective settings that `up` gave the daemon; `null` if there are none. */
export function readDaemonConfig({ run }: Pick<Folders, 'run'>): SettingValues | null {
  const document = attempt(() => parse(readFileSync(join(run, 'regent.yaml'), 'utf8')) as Record<string, unknown>);
  return document && withoutRetired(Object.fromEntries(Object.entries(document).map(([flag, value]) => [flag, String(value)])));
}

/** Extracts the user's settings from the daemon's configuration, which also has defaults and values that `up` computes at every start. */
function deriveSettings(folders: Folders, cluster: Layout): SavedSettings {
  const config: SettingValues = { ...readDaemonConfig(folders), agents: String(cluster.agents.length) };
  const computed = [
    'image',
    'pool',
    'stall-ms',
    ...(cluster.mesos === 'embedded' ? ['mesos', 'mesos-principal', 'mesos-secret-file', 'containerizer'] : []),
    ...(config['tls-cert'] === join(folders.state, 'tls/certificate.pem') ? ['tls-cert', 'tls-key'] : []),
    ...(isEmbeddedCalico(config['calico-bin'] ?? '') ? ['calico-bin'] : []),
    ...(config['inspect']?.startsWith('127.0.0.1:') === true ? ['inspect'] : []),
  ];
  const pick = (flags: readonly string[]): SettingValues =>
    Object.fromEntries(Object.entries(config).filter(([flag]) => flags.includes(flag)));
  const chosen = savedSpecs.filter(
    ({ flag, fallback }) => !computed.includes(flag) && config[flag] !== String(fallback) && !isFormerDefault(flag, config[flag]),
  );
  const { requirements } = config;
  return {
    settings: pick(chosen.map(({ flag }) => flag)),
    addresses: pick(['listen', 'inspect']),
    imageInputs: requirements !== undefined && isFile(requirements) ? { requirements: readFileSync(requirements, 'utf8') } : {},
  };
}

/** Whether a saved path can be read again: it still exists, and is not a stream such as /dev/stdin. */
export function isFile(path: string): boolean {
  return !/^\/(dev\/(stdin|fd\/)|proc\/)/.test(path) && existsSync(path) && statSync(path).isFile();
}

const parseObject = (text: string): Readonly<Record<string, unknown>> => ({ ...attempt(() => JSON.parse(text) as object) });

function isValues(value: unknown): value is SettingValues {
  return typeof value === 'object' && value !== null && Object.values(value).every((each) => typeof each === 'string');
}
