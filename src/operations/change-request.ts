/** The change that an `apply` command line requests. */
import type { Change, ChangePlan } from '../domain/changes/changes.ts';
import { UsageError } from '../domain/errors.ts';
import { givenValues, readSettings, settingSpecs, type Settings, type SettingSource } from '../domain/settings.ts';
import type { Options } from '../config/options.ts';
import { camelCase, sourcesOf } from '../config/sources.ts';
import { warn, type Output } from '../util/output.ts';
import { refuseData } from '../domain/settings/topics/notebooks.ts';
import { pickValues } from '../domain/settings/effective.ts';
import { flagsWhere, isChangedByApi } from '../domain/settings/effects.ts';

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
export function givenFlag(options: Options, flags: readonly string[]): string | undefined {
  return flags.find((flag) => options[camelCase(flag)] !== undefined);
}

/** The options of `apply` that only the host of a local cluster can carry out. */
const hostFlags = flagsWhere((spec) => spec.commands.includes('up') && spec.flag !== 'name' && !isChangedByApi(spec));

function refuseHostFlags(options: Options, next: string): void {
  const flag = givenFlag(options, hostFlags);
  if (flag !== undefined)
    throw new UsageError(`--${flag} cannot be changed through the daemon's API`, {
      next: flag === 'nodes' ? 'Run `./regent scale N`.' : next,
    });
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
  const sources = sourcesOf(options, process.env, { isApplied: true });
  refuseData(readSettings(sources));
  refuseHostFlags(options, 'Set it in the configuration file, and restart the daemons and gateways. The containers keep running.');
  const change = { image: readSettings(sources).image, ...givenChange(sources) };
  const expected = pickValues(
    givenValues(sources),
    (spec) => spec.commands.includes('run') && !isChangedByApi(spec) && !['name', 'socket'].includes(spec.flag),
  );
  return { change, expected, execute: (rollOut) => rollOut(change) };
}

const applicable = flagsWhere((spec) => isChangedByApi(spec) && spec.flag !== 'image');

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
  refuseHostFlags(options, 'Set it in the cluster file, and run `./regent deploy FILE`, which changes one host at a time.');
  const sources = sourcesOf(options, process.env, { isApplied: true }).map((source, index) => {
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
