import { packagesOf, type NotebookPackages } from '../../../host/image/image.ts';
import { readRequirements } from '../../../host/image/requirements-file.ts';
import { readClusterFile, refuse } from './cluster-file.ts';

export interface Builds {
  readonly packages: NotebookPackages;
  readonly hasCeph: boolean;
}

/** Returns what `deploy` builds for a cluster file, unless it is in this workstation's cache. */
export function readBuilds(path: string): Builds {
  const file = readClusterFile(path, { isApplied: false });
  if (file.settings.image !== undefined) refuse(file, 'image', 'names a finished image', '`./regent deploy` uploads it as it is.');
  const requirements = file.values['requirements'];
  const packages = packagesOf(file.settings, requirements === undefined ? '' : readRequirements(requirements, file.place('requirements')));
  return { packages, hasCeph: file.settings.storage === undefined };
}
