/**
 * When Mesos writes JSON, it fills in every unset field that declares a default and is not deprecated (stout's `JSON::protobuf`).
 * It does not do so in protobuf.
 */
import type { Message } from './codec.ts';
import { fieldsOf } from './schema.ts';

/** The defaults of one message type, and the plans of those of its fields that contain further defaults. */
interface Plan {
  readonly defaults: readonly (readonly [field: string, value: unknown])[];
  readonly nested: readonly (readonly [field: string, plan: Plan])[];
}

const emptyPlan: Plan = { defaults: [], nested: [] };
const plans = new Map<string, Plan>();

/** Returns the message with its defaults filled in recursively. The argument is not modified. */
export function withDefaults(type: string, message: Message): Message {
  return applyPlan(planOf(type), message);
}

function planOf(type: string): Plan {
  const cached = plans.get(type);
  if (cached !== undefined) return cached;
  // This placeholder stops the recursion of a type that contains itself.
  plans.set(type, emptyPlan);
  const fields = [...fieldsOf(type)];
  const plan: Plan = {
    defaults: fields.flatMap(([name, { defaultValue }]) => (defaultValue === undefined ? [] : [[name, defaultValue] as const])),
    nested: fields
      .flatMap(([name, { kind, type: inner, label }]) => (kind !== 'message' || label === 'map' ? [] : [[name, planOf(inner)] as const]))
      .filter(([, inner]) => inner !== emptyPlan),
  };
  const result = plan.defaults.length === 0 && plan.nested.length === 0 ? emptyPlan : plan;
  plans.set(type, result);
  return result;
}

function applyPlan(plan: Plan, message: Message): Message {
  if (plan === emptyPlan) return message;
  const full: Message = { ...message };
  for (const [field, value] of plan.defaults) full[field] ??= value;
  for (const [field, inner] of plan.nested) {
    const value = full[field];
    if (Array.isArray(value)) full[field] = value.map((item: Message) => applyPlan(inner, item));
    else if (value !== undefined) full[field] = applyPlan(inner, value as Message);
  }
  return full;
}
