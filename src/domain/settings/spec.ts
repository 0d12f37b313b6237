/** How a setting is declared. One declaration feeds the option, the variable, the file key, the JSON Schema and the help. */

/** Commands that take settings as options. */
export type SettingsCommand = 'up' | 'run' | 'rig' | 'gateway' | 'apply' | 'deploy';

/**
 * What a new value needs on a running cluster: nothing (`live`), a restart of the `gateway` or the `daemon`, a `rollout` of the containers,
 * the command `scale`, or a stop and a `start`.
 */
export type EffectStep = 'live' | 'gateway' | 'daemon' | 'rollout' | 'scale' | 'start';

export type JsonSchema = Readonly<Record<string, unknown>>;

/** A type of value. Only its canonical text is saved and compared. */
export interface ValueKind<T> {
  /** Empty for a switch. */
  readonly placeholder: string;
  /** Completes the sentence "Give …". */
  readonly allowed: string;
  /** Parses canonical text; `null` if it is invalid. */
  readonly read: (text: string) => T | null;
  /** Converts another spelling to canonical text, such as `2G` to `2048`. `read` validates the result. */
  readonly normalize?: (text: string) => string;
  /** May allow more than `read` does. */
  readonly schema: JsonSchema;
  /** Whether this text is a path on this machine, which is then made absolute. */
  readonly isPath?: (text: string) => boolean;
  /** A file may give the value as a YAML list. */
  readonly isList?: true;
  /** Repeating the option adds to the list. */
  readonly isRepeatable?: true;
  /** For a list that contains paths: returns its canonical text, with each path replaced. */
  readonly mapPaths?: (text: string, map: (path: string) => string) => string;
}

export interface Setting<K extends string, T> extends ValueKind<T> {
  readonly key: K;
  readonly flag: string;
  readonly help: string;
  readonly fallback: T;
  /** The commands that have it as an option. Every command accepts it in a file or the environment. */
  readonly commands: readonly SettingsCommand[];
  /** The steps by which a new value takes effect, in their order. Every option of `up` has some. */
  readonly effect: readonly EffectStep[];
}

type Details = Pick<Setting<string, unknown>, 'help' | 'commands'> &
  Partial<Pick<Setting<string, unknown>, 'flag' | 'placeholder' | 'allowed' | 'effect'>>;

/**
 * Declares a setting. The flag defaults to the key in kebab case. A setting without `fallback` is optional. Its effect decides
 * whether it is an option of `apply`.
 */
export function setting<K extends string, T>(key: K, kind: ValueKind<T>, details: Details & { fallback: NoInfer<T> }): Setting<K, T>;
export function setting<K extends string, T>(key: K, kind: ValueKind<T>, details: Details): Setting<K, T | undefined>;
export function setting<K extends string, T>(key: K, kind: ValueKind<T>, details: Details): Setting<K, T | undefined> {
  const { effect = [], commands } = details;
  const flag = key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  const isApplied = effect.some((step) => step !== 'scale' && step !== 'start');
  return { key, flag, fallback: undefined, ...kind, ...details, effect, commands: isApplied ? [...commands, 'apply'] : commands };
}

/** Groups settings under a heading of `--help`. */
export function topic<S extends readonly object[]>(heading: string, settings: S): readonly (S[number] & { readonly heading: string })[] {
  return settings.map((each) => ({ ...each, heading }));
}

/** The `REGENT_…` variable of a setting. */
export function environmentName(flag: string): string {
  return `REGENT_${flag.toUpperCase().replaceAll('-', '_')}`;
}
