import { packagesOf, type NodeImage } from '../../../provision/image/image.ts';
import { readRequirements } from '../../../provision/image/requirements-file.ts';
import { provideImage } from '../../../provision/image/provide.ts';
import { readClusterFile, refuse } from './cluster-file.ts';

/** Builds a cluster file's image into this workstation's cache, where `deploy` finds it. */
export function buildImageFor(path: string): Promise<NodeImage> {
  const file = readClusterFile(path);
  if (file.settings.image !== undefined) refuse(file, 'image', 'names a finished image', '`./regent deploy` uploads it as it is.');
  const requirements = file.values['requirements'];
  const packages = packagesOf(file.settings, requirements === undefined ? '' : readRequirements(requirements, file.place('requirements')));
  return provideImage(undefined, packages, (_, work) => work());
}
