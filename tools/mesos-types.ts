/** Writes the TypeScript types of the scheduler API in `mesos.proto`. Ready-made generators cannot describe the shape of Mesos' JSON. */
import { writeFileSync } from 'node:fs';
import { fieldsOf, messageTypes, type Field } from '../src/protocols/mesos/schema.ts';

export const mesosTypesFile = new URL('../src/protocols/mesos/generated/messages.ts', import.meta.url);

/** The scheduler API's types that `encode` and `decode` accept. The others occur only inside these. */
const rootTypes = ['scheduler.Call', 'scheduler.Event', 'MasterInfo', 'Offer', 'TaskInfo', 'TaskStatus', 'Resource'];

const scalarTypes: Readonly<Record<string, string>> = {
  string: 'string',
  bytes: 'Base64',
  bool: 'boolean',
  double: 'number',
  int32: 'number',
  uint32: 'number',
  int64: 'Integer64',
  uint64: 'Integer64',
};

const header = `// Generated from mesos.proto by tools/mesos-types.ts. Do not edit.
import type { unknownFields } from '../protobuf.ts';

/** Bytes, in base64. */
export type Base64 = string;
/** A 64-bit integer: a number if that is exact, and a decimal string otherwise. */
export type Integer64 = number | string;
type Extensible = { readonly [unknownFields]?: Uint8Array };
`;

export function renderMesosTypes(): string {
  const reachable = new Set(rootTypes);
  const enums = new Map<string, Field['values']>();
  // Iteration also visits the types that the loop adds.
  for (const name of reachable) {
    for (const { kind, type, values } of fieldsOf(name).values()) {
      if (kind === 'message') reachable.add(type);
      if (kind === 'enum') enums.set(type, values);
    }
  }
  return [
    header,
    'export type Messages = {',
    ...rootTypes.map((name) => `  '${name}': ${identifier(name)};`),
    '};',
    '',
    ...[...enums].map(([name, values]) => `export type ${identifier(name)} = '${Object.keys(values).join("' | '")}' | number;`),
    '',
    ...[...messageTypes().keys()].filter((name) => reachable.has(name)).flatMap(renderMessage),
    '',
  ].join('\n');
}

function renderMessage(name: string): string[] {
  const fields = [...fieldsOf(name)].map(
    ([key, field]) => `  readonly ${key}${field.label === 'required' ? '' : '?'}: ${typeName(field)};`,
  );
  const start = `export type ${identifier(name)} = Extensible`;
  return fields.length === 0 ? [`${start};`] : [`${start} & {`, ...fields, '};'];
}

function typeName({ kind, type, label }: Field): string {
  const name = kind === 'scalar' ? scalarTypes[type] : identifier(type);
  if (name === undefined) throw new Error(`the scalar type ${type} is not supported`);
  if (label === 'map') return `{ readonly [key: string]: ${name} }`;
  return label === 'repeated' ? `readonly ${name}[]` : name;
}

/** `scheduler.Call.Type` becomes `SchedulerCallType`. */
function identifier(name: string): string {
  return name.replaceAll(/(?:^|\.)(.)/g, (_, first: string) => first.toUpperCase());
}

if (import.meta.main) writeFileSync(mesosTypesFile, renderMesosTypes());
