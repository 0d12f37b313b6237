/** Combines sources into validated settings. */
import { UsageError } from '../errors.ts';
import { whyTlsIsRequired } from './addresses.ts';
import { excerpt } from './messages.ts';
import { requireDistinctPorts } from './port-conflicts.ts';
import { settingSpecs, type Settings, type SettingSpec } from './table.ts';
import { requireCompleteSso } from './topics/logins.ts';
import { requireOpenableHostPorts } from './host-ports.ts';

/** One place that settings come from; later ones override earlier ones. */
export interface SettingSource {
  /** Names where a setting was given, such as `--nodes`, `REGENT_NODES` or `regent.yaml, key nodes`. */
  readonly place: (flag: string) => string;
  /** Canonical text by flag name. */
  readonly values: Readonly<Record<string, string | undefined>>;
  /** The list settings that it names without any item. */
  readonly emptied?: readonly string[];
}

/**
 * Parses a setting's value.
 * @throws {UsageError} if the text is not a valid value
 */
export function readSetting(
  { read, normalize, allowed, isList }: Pick<SettingSpec, 'read' | 'normalize' | 'allowed' | 'isList'>,
  given: string,
  place: string,
): Settings[keyof Settings] {
  const value = read(given);
  if (value !== null) return value;
  // The commas in a ZooKeeper URL or in a URL's password separate no items.
  const items = isList !== true || /^zk:|:\/\/.*@/i.test(given) ? [] : (given.match(/[^\s,]+/g) ?? []);
  const bad = items.length > 1 ? items.findIndex((item) => (read(item) ?? read(normalize?.(item) ?? item)) === null) : -1;
  const position = bad < 0 ? '' : ` (item ${bad + 1} of ${items.length})`;
  throw new UsageError(`${place}: "${excerpt(items[bad] ?? given)}" is not allowed${position}`, { next: `Give ${allowed}.` });
}

/** The values that the sources give, by flag. */
export function givenValues(sources: readonly SettingSource[]): Readonly<Record<string, string>> {
  const entries = sources.flatMap(({ values }) => Object.entries(values));
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== undefined));
}

/** Reads all sources in order; an invalid value is an error even if a later source overrides it. */
export function readSettings(sources: readonly SettingSource[]): Settings {
  const settings: Record<string, unknown> = {};
  const places: Partial<Record<keyof Settings, string>> = {};
  for (const spec of settingSpecs) {
    const { key, flag, fallback } = spec;
    settings[key] = fallback;
    for (const source of sources) {
      const given = source.values[flag];
      if (given === undefined) continue;
      settings[key] = readSetting(spec, given, source.place(flag));
      places[key] = source.place(flag);
    }
  }
  const result = settings as unknown as Settings;
  const { heartbeatMs, electionMs } = result;
  if (heartbeatMs !== 'auto' && electionMs !== 'auto' && electionMs < 5 * heartbeatMs) {
    throw new UsageError(
      `${places.electionMs ?? 'election-ms'}: an election timeout of ${electionMs} ms is less than five heartbeats of ${heartbeatMs} ms`,
      {
        next: 'Give election-ms at least five times heartbeat-ms (etcd refuses less).',
      },
    );
  }
  return result;
}

/**
 * Refuses settings that would expose tokens and notebooks to other machines.
 *
 * @throws {UsageError} if Jupyter or the inspector would be served to them without TLS, or half of a certificate is given
 */
export function requireSafeAddresses(settings: Settings): void {
  const { listen, inspect, tls, tlsCert, tlsKey, insecure } = settings;
  requireDistinctPorts(settings);
  requireOpenableHostPorts(settings);
  requireCompleteSso(settings);
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw new UsageError('tls-cert and tls-key must be set together', { next: 'Give both, or --tls alone.' });
  if (tls || tlsCert !== undefined || insecure) return;
  for (const [flag, address] of Object.entries({ listen, inspect })) {
    const why = whyTlsIsRequired(address);
    if (why !== null)
      throw new UsageError(`--${flag}: ${why}`, {
        next: 'Give --tls, or --tls-cert and --tls-key; or keep 127.0.0.1 and use `ssh -L`; or, on a trusted network, give --insecure.',
      });
  }
}
