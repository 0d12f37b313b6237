/** Calico selectors as predicates, and their restriction to namespaces and service accounts. */
import { namespaceLabel, parseSelector, serviceAccountLabel, type Owner } from '../../../protocols/calico/selector.ts';
import type { Selection } from './model.ts';
import { InvalidResourceError } from './read-json.ts';

/** @throws {Unreadable} for a selector that cannot be parsed */
export function selection(text: string, owner?: Owner, allOf?: Owner | null): Selection {
  try {
    const selects = parseSelector(text, owner, allOf);
    return { text: owner === undefined ? text.trim() : `${owner}(${text.trim()})`, selects };
  } catch (error) {
    throw new InvalidResourceError(error instanceof Error ? error.message : String(error));
  }
}

/** Selects the resources in this namespace. */
export const inNamespace = (namespace: string): Selection => ({
  text: `namespace ${namespace}`,
  selects: (labels) => labels.get(namespaceLabel) === namespace,
});

/** Selects the endpoints that run under one of these service accounts. */
export function serviceAccount(names: readonly string[]): Selection {
  return {
    text: `accounts ${JSON.stringify(names)}`,
    selects: (labels) => names.includes(labels.get(serviceAccountLabel) ?? ''),
  };
}

/** Selects the resources that match all the selections. */
export function conjunction(selections: readonly Selection[]): Selection {
  const [only, ...others] = selections;
  if (only !== undefined && others.length === 0) return only;
  return {
    text: selections.map(({ text }) => `(${text})`).join(' && '),
    selects: (labels) => selections.every(({ selects }) => selects(labels)),
  };
}
