/** Finds the backup repository that a command line selects, and its credentials. */
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { checkAccess, configuredAccess, parseVariables, s3Variables, type RepositoryAccess } from '../../adapters/backup/access.ts';
import { readSettingFile } from '../../adapters/setting-files.ts';
import { UsageError } from '../../domain/errors.ts';
import { readSettings } from '../../domain/settings.ts';
import { pathOrUrl } from '../../domain/settings/values.ts';
import { rigPaths } from '../local/description.ts';
import { readSavedSettings } from '../local/saved-settings.ts';
import { selectCluster, type Options } from '../selection.ts';
import { sourcesOf } from '../../config/sources.ts';

/** Also expands a leading tilde, which a shell does not do in `--option=~/path`. */
export const absolutePath = (path: string): string => resolve(path.replace(/^~(?=\/|$)/, homedir));

/** The repository that --repository names; `undefined` without that option. */
export function givenRepository(options: Options, environment: NodeJS.ProcessEnv): RepositoryAccess | undefined {
  const { repository, passwordFile, credentialsFile } = options as Readonly<Record<string, string | undefined>>;
  if (repository === undefined) {
    if ((passwordFile ?? credentialsFile) !== undefined) throw new UsageError('--password-file and --credentials-file need --repository');
    return undefined;
  }
  const file = passwordFile ?? environment['RESTIC_PASSWORD_FILE'];
  const password = file === undefined ? environment['RESTIC_PASSWORD'] : readSettingFile(absolutePath(file), '--password-file');
  if (password === undefined)
    throw new UsageError('--repository needs a password', { next: 'Pass --password-file FILE, or set RESTIC_PASSWORD.' });
  const inherited = (repository.startsWith('s3:') ? s3Variables : []).filter((name) => environment[name] !== undefined);
  return checkAccess({
    location: repository !== '' && pathOrUrl().isPath?.(repository) === true ? absolutePath(repository) : repository,
    password: password.trim(),
    variables:
      credentialsFile === undefined
        ? Object.fromEntries(inherited.map((name) => [name, environment[name] ?? '']))
        : parseVariables(readSettingFile(absolutePath(credentialsFile), '--credentials-file')),
  });
}

/** The repository from --config, the environment or a local cluster's saved settings; `undefined` if none of them names one. */
export function configuredRepository(options: Options, environment: NodeJS.ProcessEnv): RepositoryAccess | undefined {
  const selection = selectCluster(options, environment);
  const values = selection.kind === 'local' ? readSavedSettings(rigPaths(selection.name), null).settings : {};
  const settings = readSettings([{ place: (flag) => `the saved setting ${flag}`, values }, ...sourcesOf(options, environment)]);
  return settings.backupRepository === undefined ? undefined : configuredAccess(settings);
}
