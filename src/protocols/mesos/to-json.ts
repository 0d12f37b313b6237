/**
 * When Mesos writes JSON, it fills in every unset field that declares a default and is not deprecated (stout's `JSON::protobuf`).
 * It does not do so in protobuf.
 */
import type { Message } from './codec.ts';
import { fieldsOf } from './schema.ts';

/** Returns the message with its defaults filled in recursively. The argument is not modified. */
export function withDefaults(type: string, message: Message): Message {
  const full: Message = { ...message };
  for (const [name, field] of fieldsOf(type)) {
    const value = full[name];
    if (field.defaultValue !== undefined) full[name] ??= field.defaultValue;
    if (field.kind !== 'message' || field.label === 'map' || value == null) continue;
    const fill = (item: unknown): Message => withDefaults(field.type, item as Message);
    full[name] = Array.isArray(value) ? value.map(fill) : fill(value);
  }
  return full;
}
