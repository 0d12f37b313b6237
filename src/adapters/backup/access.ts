/** The location and credentials of a backup repository, and their validation. */
import { resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { locationForms, parseLocation } from '../../domain/backup/backup-location.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Settings } from '../../domain/settings.ts';
import { fileSystemOf, realUserPath } from '../../util/user-paths.ts';
import { loadSecretFile } from '../setting-files.ts';

export interface RepositoryAccess {
  readonly location: string;
  readonly password: string;
  readonly variables: Readonly<Record<string, string>>;
}

export type RepositorySettings = Pick<Settings, 'backupRepository' | 'backupPasswordFile' | 'backupCredentialsFile'>;

const s3Keys = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];
export const s3Variables = [...s3Keys, 'AWS_SESSION_TOKEN', 'AWS_DEFAULT_REGION', 'RESTIC_CACERT'];
export const fileVariables = ['RESTIC_CACERT', 'SSH_IDENTITY_FILE', 'SSH_KNOWN_HOSTS_FILE'];
/** API clients can set these, so none of them may make restic run a program. */
const knownVariables = new Set([...s3Variables, ...fileVariables, 'HTTPS_PROXY']);

/** The folders in which local clusters keep their data, and which `down --purge` deletes from. */
const purgedRoots = ['/var/lib/regent', '/var/log/regent', '/run/regent'];

/**
 * Returns the configured repository's location and credentials. Reads the files again at each call, so that credentials can change while
 * the daemon runs.
 */
export async function configuredAccess(settings: RepositorySettings): Promise<RepositoryAccess> {
  const { backupRepository, backupCredentialsFile: credentialsFile } = settings;
  if (backupRepository === undefined)
    throw new UsageError('no backup repository is configured', {
      next: 'Pass --repository and --password-file, or set backup-repository and backup-password-file.',
    });
  return checkAccess({
    location: backupRepository,
    password: (await loadSecretFile(requirePasswordFile(settings), 'backup-password-file')).trim(),
    variables: credentialsFile === undefined ? {} : parseVariables(await loadSecretFile(credentialsFile, 'backup-credentials-file')),
  });
}

export function requirePasswordFile({ backupPasswordFile }: Pick<Settings, 'backupPasswordFile'>): string {
  if (backupPasswordFile === undefined)
    throw new UsageError('backup-repository needs backup-password-file', {
      next: 'Write a password to a file with mode 0600, and keep a copy on another machine.',
    });
  return backupPasswordFile;
}

export const parseVariables = (text: string): RepositoryAccess['variables'] => ({ ...parseEnv(text) }) as Record<string, string>;

/**
 * Validates a repository's location and credentials, and returns them with a folder's path normalized.
 * @throws {UsageError} which quotes none of the input, because any part of it may be a misplaced secret
 */
export async function checkAccess(access: RepositoryAccess): Promise<RepositoryAccess> {
  const { location, password, variables } = access;
  const kind = parseLocation(location)?.kind;
  if (kind === undefined) throw new UsageError('unsupported backup repository location', { next: `Give ${locationForms}.` });
  if (password === '') throw new UsageError('the backup password is empty');
  if ([password, ...Object.values(variables)].some((text) => text.length > 16_384 || text.includes('\0') || text.includes('\ufffd')))
    throw new UsageError('the backup password and credentials must be UTF-8 text of at most 16 KiB', {
      next: 'Encode random bytes with base64.',
    });
  if (Object.keys(variables).some((name) => !knownVariables.has(name)))
    throw new UsageError('the backup credentials file sets an unsupported variable', {
      next: `Use only ${[...knownVariables].join(', ')}.`,
    });
  for (const name of fileVariables)
    if (!/^\/[^\s,"'\\%$]*$/.test(variables[name] ?? '/'))
      throw new UsageError(`${name} must be an absolute path without spaces, commas or quotes`);
  // Without keys, restic would query the cloud's metadata service.
  if (kind === 's3' && s3Keys.some((name) => (variables[name] ?? '') === ''))
    throw new UsageError(`an S3 repository needs ${s3Keys.join(' and ')}`, {
      next: 'Set them in backup-credentials-file or --credentials-file.',
    });
  if (kind !== 'folder') return access;
  await refusePurgedPath(location, 'the backup repository');
  return { ...access, location: resolve(location) };
}

/**
 * Checks that a path is safe from `down --purge`.
 * @throws {UsageError} if purging a local cluster could delete that path, or its target
 */
export async function refusePurgedPath(path: string, subject: string): Promise<void> {
  const [real, ...realRoots] = await Promise.all([resolve(path), ...purgedRoots].map(realUserPath));
  const root = [...purgedRoots, ...realRoots].find((folder) => [resolve(path), real].some((each) => `${each}/`.startsWith(`${folder}/`)));
  if (root !== undefined)
    throw new UsageError(`${subject} is inside ${root}, where \`./regent down --purge\` deletes data`, {
      next: 'Choose another place, preferably on another disk or host.',
    });
}

/**
 * Checks that new backups would outlast this container, if Regent runs in one. Reading backups needs no such check.
 * @param passwordFile given for a local cluster. Elsewhere, an orchestrator may provide that file in memory.
 * @throws {UsageError} if the repository or the password file is not on a volume
 */
export async function refuseContainerFiles(location: string, passwordFile?: string): Promise<void> {
  const isInContainer = (await fileSystemOf('/')) === 'overlayfs';
  for (const [subject, path] of Object.entries({ repository: location, 'password file': passwordFile })) {
    if (path?.startsWith('/') !== true) continue;
    const type = await fileSystemOf(await realUserPath(path));
    if (type === 'overlayfs' || (type === 'tmpfs' && isInContainer))
      throw new UsageError(`the backup ${subject} ${path} is not on a volume, so it would be deleted with its container`, {
        next: 'Mount it from the host, as docs/operations/installation.md#take-a-backup shows.',
      });
  }
}
