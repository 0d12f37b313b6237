/** Parses the YAML of a configuration file into text per setting, with line numbers. */
import { isMap, isScalar, parseAllDocuments, visit, type Document, type ParsedNode, type Scalar } from 'yaml';
import { UsageError, errorMessageOf } from '../domain/errors.ts';
import { settingSpecs, type SettingSpec } from '../domain/settings.ts';
import { excerpt, suggestSetting } from '../domain/settings/messages.ts';
import { findRetired, refuseRetired } from '../domain/settings/retired.ts';
import { configLimits } from './limits.ts';

export interface ConfigEntry {
  readonly place: string;
  readonly line: number;
  /** `undefined` for a key without a value. */
  readonly text: string | undefined;
  /** The single scalar before YAML converted it, such as `1.000` for `1`. Otherwise the same as `text`. */
  readonly source: string | undefined;
}

const next = 'Write one setting per line, such as `nodes: 3`. Indent with spaces, and quote a value that contains * or ": ".';
const maxReportedKeys = 5;
const lineAt = (text: string, offset: number): number => text.slice(0, offset).split('\n').length;

/**
 * @param isGenerated omits retired settings, instead of refusing them
 * @returns the entries by flag name
 * @throws {UsageError} unless the text is a mapping of known settings to values or lists
 */
export function parseConfig(file: string, text: string, isGenerated = false): ReadonlyMap<string, ConfigEntry> {
  const entries = new Map<string, ConfigEntry>();
  const document = parseYaml(file, text);
  if (document === undefined) return entries;
  if (!isMap(document.contents)) throw new UsageError(`${file}: not a mapping of settings`, { next });
  // `toJS` then returns the scalars themselves, which keep their source text.
  visit(document, { Scalar: (_, scalar) => void (scalar.value = scalar.clone()) });
  const items = document.contents.items.map(({ key, value }) => {
    const flag = isScalar(key) ? String(key.source) : text.slice(key.range[0], key.range[1]);
    return { flag, value, offset: key.range[0], spec: settingSpecs.find((each) => each.flag === flag) };
  });
  const unknown = items.filter(({ flag, spec }) => spec === undefined && findRetired(flag) === undefined);
  for (const { flag, value, offset, spec } of items) {
    const line = lineAt(text, offset);
    const place = `${file}, key ${flag} (line ${line})`;
    if (isGenerated && findRetired(flag, String(value)) !== undefined) continue;
    refuseRetired(place, flag);
    if (spec === undefined) throw unknownKeys(file, text, unknown);
    const first = entries.get(flag);
    if (first !== undefined)
      throw new UsageError(`${file}, line ${line}: duplicate key "${flag}", first set on line ${first.line}`, {
        next: 'Remove one of them.',
      });
    const scalars = scalarsOf(value, document, spec, place).filter((scalar) => scalar.value !== null);
    // With `run`, the default of egress allows everything.
    const empty = flag === 'egress' ? 'none' : undefined;
    const joined = scalars.length === 0 ? empty : scalars.map((scalar) => textOf(scalar, spec)).join(',');
    entries.set(flag, {
      place,
      line,
      text: joined,
      source: scalars.length === 1 && typeof scalars[0]?.value === 'number' ? scalars[0].source : joined,
    });
  }
  return entries;
}

function unknownKeys(file: string, text: string, keys: readonly { readonly flag: string; readonly offset: number }[]): UsageError {
  const flags = settingSpecs.map(({ flag }) => flag);
  const shown = keys
    .slice(0, maxReportedKeys)
    .map(({ flag, offset }) => ({ key: excerpt(flag), line: lineAt(text, offset), advice: suggestSetting(flag, flags) }));
  const [first] = shown;
  if (first !== undefined && keys.length === 1)
    return new UsageError(`${file}, line ${first.line}: unknown key "${first.key}"`, { next: first.advice });
  const lines = shown.map(({ key, line, advice }) => `line ${line}: "${key}". ${advice}`);
  if (keys.length > shown.length) lines.push(`and ${keys.length - shown.length} more`);
  return new UsageError(`${file}: ${keys.length} unknown keys`, { next: lines.join('\n  ') });
}

/** `undefined` if there are only comments. */
function parseYaml(file: string, text: string): Document.Parsed | undefined {
  // A failed pipe or a truncated file must not select the default cluster.
  if (text.trim() === '') throw new UsageError(`${file} is empty`, { next: 'Add a setting, such as `nodes: 3`, or omit --config.' });
  let documents: readonly Document.Parsed[];
  try {
    documents = parseAllDocuments(text, { prettyErrors: false, uniqueKeys: false });
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    throw new UsageError(`${file} is nested too deeply`, { next });
  }
  const [problem] = documents.flatMap(({ errors, warnings }) => [
    ...errors,
    ...warnings.filter(({ code }) => code === 'TAG_RESOLVE_FAILED'),
  ]);
  if (problem !== undefined) {
    const reason = problem.code === 'RESOURCE_EXHAUSTION' ? 'nested too deeply' : excerpt(problem.message);
    throw new UsageError(`${file}, line ${lineAt(text, problem.pos[0])}: invalid YAML: ${reason}`, { next });
  }
  const [document, second] = documents.filter(({ contents }) => !(isScalar(contents) && contents.source === ''));
  if (second !== undefined)
    throw new UsageError(`${file}, line ${lineAt(text, second.range[0])}: expected only one YAML document`, {
      next: 'Use one file per cluster.',
    });
  return document;
}

/** Expands aliases and flattens lists. */
function scalarsOf(node: ParsedNode | null, document: Document, spec: SettingSpec, place: string): readonly Scalar[] {
  const refuse = (problem: string): never => {
    throw new UsageError(`${place}: ${problem}`, { next: `Give ${spec.allowed}.` });
  };
  if (node === null) return [];
  let items: readonly unknown[];
  try {
    items = [node.toJS(document, { mapAsMap: true, maxAliasCount: configLimits.aliases })].flat(configLimits.listDepth);
  } catch (error) {
    const [, alias] = /^Unresolved alias.*?: (.*)/.exec(errorMessageOf(error)) ?? [];
    return refuse(alias === undefined ? 'exceeds the limit on YAML aliases' : `"*${excerpt(alias)}" is an undefined YAML alias`);
  }
  const expected = spec.isList === true ? 'expected a list of values' : 'expected a single value';
  if (spec.isList !== true && items.length !== 1) refuse(`${expected}, found a list`);
  return items.map((item) => {
    if (Array.isArray(item)) refuse(`exceeds the limit of ${configLimits.listDepth} nested lists`);
    if (!isScalar(item)) return refuse(`${expected}, found a mapping`);
    if (typeof item.value === 'object' && item.value !== null) refuse(`${expected}, found binary data or a date`);
    if (typeof item.value === 'boolean' && spec.isPath !== undefined && spec.normalize === undefined)
      refuse('expected a path, found a boolean');
    return item;
  });
}

/** Text that YAML reads as a number, such as `1.10`, stays as it was typed. */
function textOf({ value, source }: Scalar, { schema, isList }: SettingSpec): string {
  return String(typeof value === 'number' && (schema['type'] === 'string' || isList === true) ? source : value);
}
