/** Installs the wheel of image/python into Regent's layer, and checks it against the packages of the base. */
import { join } from 'node:path';
import { errorMessageOf, MachineError } from '../../domain/errors.ts';
import { imageSources, wheelSources } from './image.ts';
import { run } from './steps.ts';

/** regent_jupyter/upstream/check.py exits with this code, after one line for each problem. */
const checkFailure = /^install-wheel\.sh exited with 65: /;

/**
 * @param layer a copy of image/rootfs
 * @param folder from `inTemporaryFolder`
 * @throws {MachineError} if a package of the base lacks something that Regent relies on
 */
export async function installWheel(base: string, layer: string, folder: string): Promise<void> {
  try {
    await run(join(imageSources, 'install-wheel.sh'), [base, layer, ...wheelSources], { folder });
  } catch (cause) {
    const message = errorMessageOf(cause);
    if (!checkFailure.test(message)) throw cause;
    const problems = message.replace(checkFailure, '').replaceAll(/^/gm, '  ');
    throw new MachineError(`cannot build the node image: its Python packages lack what Regent relies on\n${problems}`, {
      cause,
      next: 'Restore the earlier versions in image/requirements*.txt, or adapt these modules and regent_jupyter/upstream/inventory.py.',
    });
  }
}
