/** The change that an `apply` command line requests. */
import type { Change, ChangePlan } from '../../domain/changes/changes.ts';
import { UsageError } from '../../domain/errors.ts';
import { readSettings, settingSpecs, type Settings, type SettingSource } from '../../domain/settings.ts';
import type { Options } from '../../config/options.ts';
import { sourcesOf } from '../../config/sources.ts';
import { warn, type Output } from '../../util/output.ts';
import { refuseData } from '../../domain/settings/topics/notebooks.ts';

export interface ChangeRequest {
  /** The tag of an image that is not built yet may be provisional. */
  readonly change: Change;
  /** Given settings that `apply` cannot change, by flag. */
  readonly expected?: Readonly<Record<string, string>>;
  /** Describes what `execute` changes on the host, without the daemon. */
  readonly hostChanges?: readonly string[];
  /** Runs `rollOut`, with what the deployment needs before and after it. */
  readonly execute: (rollOut: (change: Change) => Promise<ChangePlan>) => Promise<ChangePlan>;
}

/** The first of these flags that is on the command line. */
function givenFlag(options: Options, flags: readonly string[]): string | undefined {
  return flags.find((flag) => options[settingSpecs.find((spec) => spec.flag === flag)?.key ?? flag] !== undefined);
}

/** The selected settings that need no new image, as a change for the daemon. */
export function changeOf({ cpus, mem, kernels, logLevel, egress }: Settings, isSelected: (flag: string) => boolean): Change {
  return {
    ...(isSelected('cpus') && { cpus }),
    ...(isSelected('mem') && { memMib: mem }),
    ...(isSelected('kernels') && { kernels }),
    ...(isSelected('log-level') && { logLevel }),
    ...(isSelected('egress') && { egress: egress.join(',') }),
  };
}

const givenChange = (sources: readonly SettingSource[]): Change =>
  changeOf(readSettings(sources), (flag) => sources.some(({ values }) => values[flag] !== undefined));

/** Builds the request of `apply` for a cluster of `regent run`, whose images and configuration file the operator manages. */
export function externalRequest(options: Options): ChangeRequest {
  const localOnly = givenFlag(options, ['requirements', 'debian-packages', 'notebook', 'unset']);
  if (localOnly !== undefined)
    throw new UsageError(`--${localOnly} needs a local cluster on this machine`, {
      next: 'Pass explicit values. For other packages, put an image on every agent and pass its tag with --image.',
    });
  const sources = sourcesOf(options, process.env);
  refuseData(readSettings(sources));
  const given = (flag: string): string | undefined => sources.findLast(({ values }) => values[flag] !== undefined)?.values[flag];
  const change = { image: readSettings(sources).image, ...givenChange(sources) };
  const expected = settingSpecs
    .filter(({ flag, commands }) => commands.includes('run') && !commands.includes('apply') && flag !== 'socket')
    .flatMap(({ flag }) => (given(flag) === undefined ? [] : [[flag, given(flag) ?? ''] as const]));
  return { change, expected: Object.fromEntries(expected), execute: (rollOut) => rollOut(change) };
}

const applicable = ['cpus', 'mem', 'kernels', 'log-level', 'egress'];

/**
 * `apply` for a deployment. As in `deploy`, a value in the file counts only if it was edited, so that an unchanged file undoes nothing.
 *
 * @param deployed the settings of the last deploy; `undefined` if they are unknown
 */
export function serversRequest(options: Options, deployed: Readonly<Record<string, string>> | undefined, output: Output): ChangeRequest {
  if (options['data'] !== undefined)
    throw new UsageError('--data: on servers, `deploy` changes the data folders, because it must check every host', {
      next: 'Set data in the file, and run `./regent deploy FILE`. That restarts no container.',
    });
  const refused = givenFlag(options, ['image', 'requirements', 'debian-packages', 'notebook', 'unset']);
  if (refused !== undefined)
    throw new UsageError(`--${refused} does not apply to a cluster that is deployed on servers`, {
      next: 'Edit its file and run `./regent deploy FILE`, which uploads the image and replaces one container at a time.',
    });
  const sources = sourcesOf(options, process.env).map((source, index) => {
    const isFile = index === 0 && options['config'] !== undefined;
    const given = Object.entries(source.values).filter(([flag, value]) => !isFile || value !== deployed?.[flag]);
    if (isFile && deployed !== undefined && source.values['hosts'] !== undefined)
      for (const [flag] of given.filter(([each]) => needsDeploy(each))) warn(output, `${flag} is not applied: deploy again to change it`);
    return { ...source, values: Object.fromEntries(given.filter(([flag]) => applicable.includes(flag))) };
  });
  const change = givenChange(sources);
  return { change, execute: (rollOut) => rollOut(change) };
}

/**
 * Whether a difference from this setting's deployed value calls for `deploy`. The deployed values lack the SSH settings and the checksums,
 * and their paths are those of the uploaded copies.
 */
function needsDeploy(flag: string): boolean {
  const isPath = flag === 'image' || settingSpecs.some((spec) => spec.flag === flag && spec.isPath !== undefined);
  return !applicable.includes(flag) && !['hosts', 'ssh-user', 'endpoint'].includes(flag) && !isPath && !flag.endsWith('-package-checksum');
}
