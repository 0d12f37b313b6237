/** General kinds of setting values. */
import type { JsonSchema, ValueKind } from './spec.ts';
import { durationMs, sizeMib } from './units.ts';

export const lowerCase = (text: string): string => text.toLowerCase();

/** JSON Schema patterns have no flag for ignoring case. */
export function anyCase(pattern: string): string {
  return pattern.replace(/[a-z]/g, (letter) => `[${letter}${letter.toUpperCase()}]`);
}

function orPattern(schema: JsonSchema, pattern: string): JsonSchema {
  return { anyOf: [schema, { type: 'string', pattern: `^(${anyCase(pattern)})$` }] };
}

function numberIn(pattern: RegExp, min: number, max: number): (text: string) => number | null {
  return (text) => (pattern.test(text) && Number(text) >= min && Number(text) <= max ? Number(text) : null);
}

export const anyText: ValueKind<string> = {
  placeholder: 'TEXT',
  allowed: 'any text',
  read: (text) => (text === '' ? null : text),
  schema: { type: 'string', minLength: 1 },
};

export function matching(pattern: RegExp, isValid: (text: string) => boolean = () => true): ValueKind<string> {
  return {
    ...anyText,
    read: (text) => (pattern.test(text) && isValid(text) ? text : null),
    schema: { type: 'string', pattern: pattern.source },
  };
}

/** A path on this machine. */
export function path(placeholder: 'FILE' | 'DIR' | 'PATH' = 'FILE'): ValueKind<string> {
  return { ...anyText, placeholder, allowed: 'a path', isPath: () => true };
}

/** A path, unless it starts with a scheme such as `s3:`. */
export function pathOrUrl(): ValueKind<string> {
  return { ...anyText, placeholder: 'LOCATION', allowed: 'a path or a URL', isPath: (text) => !/^[a-z][a-z0-9+]*:/i.test(text) };
}

export const onOff: ValueKind<boolean> = {
  placeholder: '',
  allowed: 'true or false',
  read: (text) => (text === 'true' ? true : text === 'false' ? false : null),
  normalize: (text) => (/^(true|yes|y|on|1)$/i.test(text) ? 'true' : /^(false|no|n|off|0)$/i.test(text) ? 'false' : text),
  schema: orPattern({ enum: [true, false, 1, 0] }, 'true|yes|y|on|1|false|no|n|off|0'),
};

export function wholeNumber(min: number, max: number): ValueKind<number> {
  return {
    placeholder: 'N',
    allowed: `a whole number from ${min} to ${max}`,
    read: numberIn(/^\d+$/, min, max),
    schema: { type: 'integer', minimum: min, maximum: max },
  };
}

export function decimal(min: number, max: number): ValueKind<number> {
  return {
    placeholder: 'N',
    allowed: `a number from ${min} to ${max}, at most three decimals`,
    read: numberIn(/^\d+(\.\d{1,3})?$/, min, max),
    // Kubernetes writes half a CPU as `500m`.
    normalize: (text) => (/^\d+m$/.test(text) ? String(Number.parseInt(text) / 1000) : text.replace(/^\./, '0.')),
    schema: { anyOf: [{ type: 'number', minimum: min, maximum: max }, matching(/^\d+m$/).schema] },
  };
}

export function mebibytes(min: number, max: number): ValueKind<number> {
  const { read, schema } = wholeNumber(min, max);
  return {
    placeholder: 'MIB',
    allowed: `${min} to ${max} MiB, such as 4096 or 4G`,
    read,
    normalize: (text) => String(sizeMib(text) ?? text),
    schema: orPattern(schema, '[0-9.]+ ?(k|m|g|t)i?b?'),
  };
}

const durationSchema = matching(/^([0-9.]+ ?[A-Za-z]+ ?)+$/).schema;

export function milliseconds(min: number, max: number): ValueKind<number> {
  const { read, schema } = wholeNumber(min, max);
  return {
    placeholder: 'MS',
    allowed: `${min} to ${max} ms, such as 500 or 2s`,
    read,
    normalize: (text) => String(durationMs(text) ?? text),
    schema: { anyOf: [schema, durationSchema] },
  };
}

/** A duration that needs a unit and stays text; `durationMs` converts it. */
export function duration(minMs: number, maxMs: number): ValueKind<string> {
  return {
    placeholder: 'DURATION',
    allowed: 'a duration, such as 30m, 6h or 1d',
    read: (text) => {
      const ms = durationMs(text);
      return ms !== null && ms >= minMs && ms <= maxMs ? text : null;
    },
    schema: durationSchema,
  };
}

export function oneOf<const T extends string | number>(...values: readonly T[]): ValueKind<T> {
  return {
    placeholder: 'KIND',
    allowed: values.join(', ').replace(/, ([^,]*)$/, ' or $1'),
    read: (text) => values.find((value) => String(value) === text) ?? null,
    normalize: (text) => text.toLowerCase().replaceAll('_', '-'),
    schema: orPattern({ enum: values }, values.join('|').replaceAll('-', '[-_]')),
  };
}

/** Accepts other words, in any case, for some values. */
export function withAliases<T>(kind: ValueKind<T>, aliases: Readonly<Record<string, string>>): ValueKind<T> {
  const byAlias = new Map(Object.entries(aliases));
  // YAML reads these two words as booleans.
  const booleans = [true, false].filter((value) => byAlias.has(String(value))).map((value) => ({ const: value }));
  return {
    ...kind,
    normalize: (text) => byAlias.get(text.toLowerCase()) ?? kind.normalize?.(text) ?? text,
    schema: orPattern(booleans.length > 0 ? { anyOf: [kind.schema, ...booleans] } : kind.schema, [...byAlias.keys()].join('|')),
  };
}

/** YAML 1.1 tools, such as Ansible, rewrite `off` as `false`. */
export const offAliases = { false: 'off', no: 'off' };

/** A value of the kind, or a keyword such as `auto` or `off`. */
export function orWord<W extends string, T>(word: W, kind: ValueKind<T>): ValueKind<T | W> {
  return withAliases<T | W>(
    { ...kind, allowed: `${word}, or ${kind.allowed}`, read: (text) => (text === word ? word : kind.read(text)) },
    { [word]: word, ...(word === 'off' && offAliases) },
  );
}

/** Items contain neither commas nor white space, so both separate them. The canonical separator is a comma. */
export function listOf(isItem: (text: string) => boolean, normalizeItem = (text: string): string => text): ValueKind<readonly string[]> {
  return {
    placeholder: 'ITEM[,ITEM]',
    allowed: 'a list, separated by commas',
    isList: true,
    read: (text) => (text.split(',').every(isItem) ? text.split(',') : null),
    normalize: (text) => (text.match(/[^\s,]+/g) ?? []).map(normalizeItem).join(','),
    schema: { anyOf: [anyText.schema, { type: 'array', items: anyText.schema }] },
  };
}
