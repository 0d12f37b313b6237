/** Keeps the files that root reads, runs or writes out of the notebook folder, where notebooks could read or change them. */
import { dirname, resolve } from 'node:path';
import { fileVariables, parseVariables, type RepositoryAccess } from '../../adapters/backup/access.ts';
import { expandHome } from '../../config/paths.ts';
import { UsageError } from '../../domain/errors.ts';
import { settingSpecs, type Settings } from '../../domain/settings.ts';
import { tryRead } from '../../util/files.ts';
import { contains, placeOf } from './place.ts';

/** Values by the flag or variable that names them. Only absolute paths are checked. */
type NamedFiles = Readonly<Record<string, unknown>>;

export const withAncestors = (path: string): readonly string[] => (path === '/' ? [] : [path, ...withAncestors(dirname(path))]);

const credentialFiles = (variables: RepositoryAccess['variables']): NamedFiles =>
  Object.fromEntries(fileVariables.map((name) => [name, variables[name]]));

/**
 * Rejects a folder that contains a file which the settings name, or that is inside the backup repository.
 * @param config the option --config, whose file could name any of the others
 */
export function refuseNamedFiles(folder: string, settings: Settings, config?: unknown): void {
  const paths = settingSpecs.filter(({ flag, isPath }) => flag === 'image' || (isPath !== undefined && flag !== 'notebook-dir'));
  const { backupCredentialsFile, backupRepository } = settings;
  refuseInside(folder, {
    ...Object.fromEntries(paths.map(({ flag, key }) => [flag, settings[key]])),
    ...(backupCredentialsFile !== undefined && credentialFiles(parseVariables(tryRead(backupCredentialsFile) ?? ''))),
    'config file': typeof config === 'string' ? resolve(expandHome(config, process.env['HOME']) ?? config) : undefined,
  });
  refuseInRepository(folder, backupRepository);
}

/** Rejects a folder that overlaps the repository on a command line, or contains its secret files. */
export function refuseRepository(folder: string, { location, variables }: RepositoryAccess, files: NamedFiles): void {
  refuseInside(folder, { repository: location, ...files, ...credentialFiles(variables) });
  refuseInRepository(folder, location);
}

function refuseInside(folder: string, files: NamedFiles): void {
  const place = placeOf(folder);
  for (const [flag, path] of Object.entries(files))
    // Any ancestor can be a link into the folder, also of a path that does not exist yet.
    if (typeof path === 'string' && path.startsWith('/') && withAncestors(path).some((each) => contains(place, placeOf(each))))
      throw new UsageError(`notebook-dir: "${place.path}" contains the ${flag} "${path}", which notebooks could then read or change`, {
        next: 'Keep that outside the folder.',
      });
}

/** Rejects a folder inside the backup repository. restic would take a folder named `data` for its own, and fill it. */
function refuseInRepository(folder: string, location: string | undefined): void {
  if (location?.startsWith('/') === true && contains(placeOf(location), placeOf(folder)))
    throw new UsageError(`notebook-dir: "${folder}" is inside the backup repository "${location}"`, {
      next: 'Give the repository a folder of its own.',
    });
}
