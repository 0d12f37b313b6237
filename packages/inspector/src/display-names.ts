import type { DecisionEvent, JsonObject } from './feed-format.ts';
import { isRecord } from './is-record.ts';

/**
 * Returns those of the facts' `displayNames` whose ids occur in a sentence. A log entry stores them, because it outlives the facts of its
 * time: key frames carry the latest entries, but only the latest facts.
 */
export function displayNamesIn(sentence: string, facts: JsonObject | null): Pick<DecisionEvent, 'displayNames'> {
  const all = facts?.['displayNames'];
  if (!isRecord(all)) return {};
  const used = Object.entries(all).flatMap(([id, name]) =>
    typeof name === 'string' && sentence.includes(id) ? [[id, name] as const] : [],
  );
  return used.length === 0 ? {} : { displayNames: Object.fromEntries(used) };
}
