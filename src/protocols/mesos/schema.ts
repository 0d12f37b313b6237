/** The message types of `mesos.proto`. They are named without the package, as in `scheduler.Call`. */
import { readFileSync } from 'node:fs';
import protobuf from 'protobufjs';

export interface Field {
  readonly kind: 'scalar' | 'enum' | 'message';
  /** The name of the scalar, enum or message type. For a map, this is the type of its values. */
  readonly type: string;
  readonly label: 'required' | 'optional' | 'repeated' | 'map';
  /** An enum's numbers by name. Empty for other kinds. */
  readonly values: Readonly<Record<string, number>>;
  /** The default that the .proto declares, unless the field is deprecated. */
  readonly defaultValue: unknown;
}

const packageName = 'regent.mesos.v1';
// The file is read on import, because an upgrade may replace it. Parsing waits for the first use, which most commands never reach.
const source = readFileSync(new URL('mesos.proto', import.meta.url), 'utf8');

let types: ReadonlyMap<string, protobuf.Type> | undefined;
let integer64Names: ReadonlySet<string> | undefined;
const fieldsByType = new Map<string, ReadonlyMap<string, Field>>();

/** Every message type by name, in the order of declaration. */
export function messageTypes(): ReadonlyMap<string, protobuf.Type> {
  return (types ??= parseTypes());
}

export function typeOf(name: string): protobuf.Type {
  const type = messageTypes().get(name);
  if (type === undefined) throw new Error(`mesos.proto has no message ${name}`);
  return type;
}

/** The fields of a message type by name, in the order of declaration. */
export function fieldsOf(type: string): ReadonlyMap<string, Field> {
  return fieldsByType.getOrInsertComputed(type, () => new Map(typeOf(type).fieldsArray.map((field) => [field.name, describeField(field)])));
}

/** Whether any message type has a 64-bit integer field of this name. */
export function isInteger64Field(name: string): boolean {
  integer64Names ??= new Set(
    [...messageTypes().values()].flatMap((type) => type.fieldsArray.filter((field) => field.long).map((field) => field.name)),
  );
  return integer64Names.has(name);
}

function parseTypes(): ReadonlyMap<string, protobuf.Type> {
  const { root } = protobuf.parse(source, { keepCase: true });
  const { nestedArray: topLevel } = root.lookup(packageName) as protobuf.Namespace;
  // A proto2 enum is closed: a value from a newer Mesos would count as an unknown field, and a required field would then be missing.
  for (const declaration of topLevel) declaration.setOption('features.enum_type', 'OPEN');
  root.resolveAll();
  return new Map(typesIn(topLevel).map((type) => [nameOf(type), type]));
}

function typesIn(declarations: readonly protobuf.ReflectionObject[]): protobuf.Type[] {
  return declarations.filter((each) => each instanceof protobuf.Type).flatMap((type) => [type, ...typesIn(type.nestedArray)]);
}

function nameOf(declaration: protobuf.ReflectionObject): string {
  return declaration.fullName.slice(`.${packageName}.`.length);
}

function describeField({ resolvedType, type, options, map, repeated, required }: protobuf.Field): Field {
  return {
    kind: resolvedType === null ? 'scalar' : resolvedType instanceof protobuf.Enum ? 'enum' : 'message',
    type: resolvedType === null ? type : nameOf(resolvedType),
    label: map ? 'map' : repeated ? 'repeated' : required ? 'required' : 'optional',
    values: resolvedType instanceof protobuf.Enum ? resolvedType.values : {},
    defaultValue: options?.['deprecated'] === true ? undefined : options?.['default'],
  };
}
