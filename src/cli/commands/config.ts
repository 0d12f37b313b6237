import { hasCode } from '../../api/errors.ts';
import type { Options } from '../../config/options.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { listSettings } from '../../domain/settings/origins.ts';
import { findTarget } from '../../modes/find-target.ts';
import { printResult, table, warn, type Output } from '../../util/output.ts';

export async function config(options: Options, output: Output): Promise<number> {
  const target = await findTarget(options);
  const configured = await target.configuredSettings();
  const status = await target
    .connect()
    .then(({ api }) => api.status())
    .catch((error: unknown) => {
      if (!hasCode(error, 'REGENT_NOT_UP')) warn(output, `changes by scale and apply may be missing: ${errorMessageOf(error)}`);
      return null;
    });
  const settings = listSettings(configured, status);
  printResult(
    output,
    { settings },
    table([['SETTING', 'ORIGIN', 'VALUE'], ...settings.map(({ key, origin, value }) => [key, origin, value ?? '-'])]),
  );
  return 0;
}
