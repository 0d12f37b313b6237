/** The change that an `apply` command line requests. */
import type { Change, ChangePlan } from '../../domain/changes.ts';
import { UsageError } from '../../domain/errors.ts';
import { readSettings, settingSpecs } from '../../domain/settings.ts';
import type { Options } from '../selection.ts';
import { sourcesOf } from '../../config/sources.ts';

export interface ChangeRequest {
  /** The tag of an image that is not built yet may be provisional. */
  readonly change: Change;
  /** Given settings that `apply` cannot change, by flag. */
  readonly expected?: Readonly<Record<string, string>>;
  /** Runs `rollOut`, with what the deployment needs before and after it. */
  readonly execute: (rollOut: (change: Change) => Promise<ChangePlan>) => Promise<ChangePlan>;
}

/** The first of these flags that is on the command line. */
export function givenFlag(options: Options, flags: readonly string[]): string | undefined {
  return flags.find((flag) => options[settingSpecs.find((spec) => spec.flag === flag)?.key ?? flag] !== undefined);
}

/** For a cluster of `regent run`, whose images and configuration file the operator manages. */
export function deploymentRequest(options: Options): ChangeRequest {
  const localOnly = givenFlag(options, ['requirements', 'debian-packages', 'notebook', 'unset']);
  if (localOnly !== undefined)
    throw new UsageError(`--${localOnly} needs a local cluster on this machine`, {
      next: 'Pass explicit values. For other packages, put an image on every agent and pass its tag with --image.',
    });
  const sources = sourcesOf(options, process.env);
  const given = (flag: string): string | undefined => sources.findLast(({ values }) => values[flag] !== undefined)?.values[flag];
  const { image, cpus, mem, kernels, logLevel, egress } = readSettings(sources);
  const change = {
    image,
    memMib: mem,
    ...(given('cpus') !== undefined && { cpus }),
    ...(given('kernels') !== undefined && { kernels }),
    ...(given('log-level') !== undefined && { logLevel }),
    ...(given('egress') !== undefined && { egress: egress.join(',') }),
  };
  const expected = settingSpecs
    .filter(({ flag, commands }) => commands.includes('run') && !commands.includes('apply') && flag !== 'socket')
    .flatMap(({ flag }) => (given(flag) === undefined ? [] : [[flag, given(flag) ?? ''] as const]));
  return { change, expected: Object.fromEntries(expected), execute: (rollOut) => rollOut(change) };
}
