import { UsageError } from '../../domain/errors.ts';
import { restoreRequest, type RestoreOptions } from '../../operations/backup/open-backup.ts';
import { targetToRestore } from '../../modes/find-target.ts';
import type { Output } from '../../util/output.ts';

export async function restore(options: RestoreOptions, output: Output, [wanted]: readonly string[]): Promise<number> {
  const { share, configDir } = options;
  if ((share === undefined) !== (configDir === undefined) || share === '' || configDir === '')
    throw new UsageError('--share and --config-dir each need a folder', {
      next: 'Give both to restore for `run`, or neither for a local cluster.',
    });
  const request = await restoreRequest(wanted, options);
  await (await targetToRestore(options)).restore(request, output);
  return 0;
}
