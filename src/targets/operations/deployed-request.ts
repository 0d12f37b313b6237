import type { Deployment } from '../servers/deployment.ts';
import { UsageError } from '../../domain/errors.ts';
import { readSettings, settingSpecs } from '../../domain/settings.ts';
import { givenFlag, type ChangeRequest } from './change-request.ts';
import type { Options } from '../selection.ts';
import { sourcesOf } from '../../config/sources.ts';

const applicable = ['cpus', 'mem', 'kernels', 'log-level', 'egress'];

/**
 * `apply` for a deployment. As in `deploy`, a value in the file counts only if it was edited, so that an unchanged file undoes nothing.
 *
 * @param deployed the settings of the last deploy; `undefined` if they are unknown
 */
export function deployedRequest(
  options: Options,
  deployed: Deployment['values'] | undefined,
  warn: (message: string) => void,
): ChangeRequest {
  const refused = givenFlag(options, ['image', 'requirements', 'debian-packages', 'notebook', 'unset']);
  if (refused !== undefined)
    throw new UsageError(`--${refused} does not apply to a cluster that is deployed on servers`, {
      next: 'Edit its file and run `./regent deploy FILE`, which uploads the image and replaces one container at a time.',
    });
  const sources = sourcesOf(options, process.env).map((source, index) => {
    const isFile = index === 0 && options['config'] !== undefined;
    const given = Object.entries(source.values).filter(([flag, value]) => !isFile || value !== deployed?.[flag]);
    if (isFile && deployed !== undefined && source.values['hosts'] !== undefined)
      for (const [flag] of given.filter(([each]) => needsDeploy(each))) warn(`${flag} is not applied: deploy again to change it`);
    return { ...source, values: Object.fromEntries(given.filter(([flag]) => applicable.includes(flag))) };
  });
  const isGiven = (flag: string): boolean => sources.some(({ values }) => values[flag] !== undefined);
  const { cpus, mem, kernels, logLevel, egress } = readSettings(sources);
  const change = {
    memMib: mem,
    ...(isGiven('cpus') && { cpus }),
    ...(isGiven('kernels') && { kernels }),
    ...(isGiven('log-level') && { logLevel }),
    ...(isGiven('egress') && { egress: egress.join(',') }),
  };
  return { change, execute: (rollOut) => rollOut(change) };
}

/** The deployed values lack the SSH settings, and their paths are those of the uploaded copies. */
function needsDeploy(flag: string): boolean {
  const isPath = flag === 'image' || settingSpecs.some((spec) => spec.flag === flag && spec.isPath !== undefined);
  return !applicable.includes(flag) && !['hosts', 'ssh-user', 'endpoint'].includes(flag) && !isPath;
}
