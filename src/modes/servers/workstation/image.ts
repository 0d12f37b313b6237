import { packagesOf, type NotebookPackages } from '../../../host/image/image.ts';
import { readRequirements } from '../../../host/image/requirements-file.ts';
import { readClusterFile, refuse } from './cluster-file.ts';

/** Returns the packages of a cluster file's image. `deploy` uses that image if it is in this workstation's cache. */
export function readImagePackages(path: string): NotebookPackages {
  const file = readClusterFile(path, { isApplied: false });
  if (file.settings.image !== undefined) refuse(file, 'image', 'names a finished image', '`./regent deploy` uploads it as it is.');
  const requirements = file.values['requirements'];
  return packagesOf(file.settings, requirements === undefined ? '' : readRequirements(requirements, file.place('requirements')));
}
