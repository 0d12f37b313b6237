/** Finds the backup repository that a command line selects, and its credentials. */
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { checkAccess, parseVariables, s3Variables, type RepositoryAccess } from '../../adapters/backup/access.ts';
import { readSettingFile } from '../../adapters/setting-files.ts';
import { UsageError } from '../../domain/errors.ts';
import { pathOrUrl } from '../../domain/settings/values.ts';
import type { Options } from '../../config/options.ts';
import { refuseAmbiguity } from '../../domain/settings/ambiguities.ts';

/** Also expands a leading tilde, which a shell does not do in `--option=~/path`. */
export const absolutePath = (path: string): string => resolve(path.replace(/^~(?=\/|$)/, homedir));

/** The absolute paths of the files that hold the credentials of --repository, by flag. */
export function credentialFilesOf(options: Options, environment: NodeJS.ProcessEnv): Readonly<Record<string, string>> {
  const { passwordFile = environment['RESTIC_PASSWORD_FILE'], credentialsFile } = options as Readonly<Record<string, string | undefined>>;
  return {
    ...(passwordFile !== undefined && { 'password-file': absolutePath(passwordFile) }),
    ...(credentialsFile !== undefined && { 'credentials-file': absolutePath(credentialsFile) }),
  };
}

/** The repository that --repository names; `undefined` without that option. */
export async function givenRepository(options: Options, environment: NodeJS.ProcessEnv): Promise<RepositoryAccess | undefined> {
  const { repository, passwordFile, credentialsFile } = options as Readonly<Record<string, string | undefined>>;
  if (repository === undefined) {
    if ((passwordFile ?? credentialsFile) !== undefined) throw new UsageError('--password-file and --credentials-file need --repository');
    return undefined;
  }
  const { 'password-file': file, 'credentials-file': variablesFile } = credentialFilesOf(options, environment);
  const password = file === undefined ? environment['RESTIC_PASSWORD'] : readSettingFile(file, '--password-file');
  if (password === undefined)
    throw new UsageError('--repository needs a password', { next: 'Pass --password-file FILE, or set RESTIC_PASSWORD.' });
  refuseAmbiguity({ ...pathOrUrl(), flag: 'repository' }, '--repository', repository, repository);
  const inherited = (repository.startsWith('s3:') ? s3Variables : []).filter((name) => environment[name] !== undefined);
  return checkAccess({
    location: repository !== '' && pathOrUrl().isPath?.(repository) === true ? absolutePath(repository) : repository,
    password: password.trim(),
    variables:
      variablesFile === undefined
        ? Object.fromEntries(inherited.map((name) => [name, environment[name] ?? '']))
        : parseVariables(readSettingFile(variablesFile, '--credentials-file')),
  });
}
