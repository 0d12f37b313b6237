/** The manifest of a backup: everything that a restore needs besides the archive of the share. */
import { RegentError } from '../../domain/errors.ts';
import { requireKnownFormat } from '../../domain/formats.ts';
import { withoutFormerDefaults, withoutRetired } from '../../domain/settings/retired.ts';

type Texts = Readonly<Record<string, string>>;

/** The name under which the accounts are among the secrets. */
export const accountsSecret = 'accounts';

/** The host's names of the ids in a notebook folder, by the id in the archive. */
export type FolderAccounts = Readonly<Record<'users' | 'groups', Texts>>;

export interface ClusterState {
  /** The command that started the cluster. */
  readonly deployment: 'up' | 'run';
  /** Base64, like all file contents in the manifest. */
  readonly keyFile: string;
  /** The cluster's secrets by name. They are plain text here: only restic encrypts them. */
  readonly secrets: Texts;
  /** Setting values by flag name. */
  readonly settings: Texts;
  /** The defaults that the cluster ran with. Absent in releases up to 0.6.0. */
  readonly defaults?: Texts;
  /** On servers, the values of cluster.yaml at the last deploy. Absent in releases up to 0.6.0. */
  readonly deployed?: Texts;
  /** The files that the settings name, by flag. */
  readonly settingFiles: Texts;
  /** The ports that `up` picked, by flag. */
  readonly addresses: Texts;
  /** The certificate and CA of `up --tls`, by file name. */
  readonly tlsFiles: Texts;
  /** Only with `notebook-dir`, and since 0.7.0. */
  readonly folderAccounts?: FolderAccounts;
}

export interface Manifest extends ClusterState {
  readonly format: number | string;
  readonly regentVersion: string;
  /** The location at the time of the backup. */
  readonly repository: string;
  readonly archiveSha256: string;
}

/** The fields whose keys are settings. */
const settingFields = ['settings', 'deployed', 'settingFiles', 'addresses'] as const;

/** @throws {RegentError} `REGENT_UNKNOWN_FORMAT` or `REGENT_BACKUP_DAMAGED` */
export function parseManifest(json: string, id: string): Manifest {
  let found: Partial<Record<keyof Manifest, unknown>>;
  try {
    found = { ...(JSON.parse(json) as object) };
  } catch {
    throw damagedBackup(id, 'its manifest is not JSON');
  }
  requireKnownFormat('backup', found.format, `the backup ${id}`);
  const { users, groups } = { ...(found.folderAccounts as Partial<FolderAccounts>) };
  const isValid =
    (found.folderAccounts === undefined || [users, groups].every(isTexts)) &&
    (found.deployment === 'up' || found.deployment === 'run') &&
    [found.keyFile, found.regentVersion, found.repository, found.archiveSha256].every((value) => typeof value === 'string') &&
    [found.secrets, found.settings, found.settingFiles, found.addresses, found.tlsFiles, found.defaults ?? {}, found.deployed ?? {}].every(
      isTexts,
    );
  if (!isValid) throw damagedBackup(id, 'its manifest is invalid');
  for (const field of settingFields) if (found[field] !== undefined) found[field] = withoutRetired(found[field] as Texts);
  if (found.defaults !== undefined) found.defaults = withoutFormerDefaults(found.defaults as Texts);
  return found as Manifest;
}

export function damagedBackup(id: string, reason: string): RegentError {
  return new RegentError('REGENT_BACKUP_DAMAGED', `the backup ${id} is damaged: ${reason}`, { next: 'Restore another backup.' });
}

/** A restore uses the manifest's keys as file names. */
export const isPlainName = (name: string): boolean => /^\w[\w.-]*$/.test(name);

function isTexts(value: unknown): boolean {
  return (
    typeof value === 'object' &&
    value !== null &&
    Object.entries(value).every(([key, text]) => isPlainName(key) && typeof text === 'string')
  );
}
