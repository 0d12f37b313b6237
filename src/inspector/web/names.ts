/** Replaces actor names and task ids with the labels that their containers had at the time. */
import type { DecisionEvent } from '#inspector/feed-format.ts';
import type { Store } from '#inspector/web/model/store.ts';
import { withContainerLabels } from '../../domain/containers/container-labels.ts';
import { clusterAt } from './cluster-at.ts';
import { labelOf } from './containers.ts';

type Line = Pick<DecisionEvent, 'seq' | 'sentence' | 'displayNames'>;

/** Names a slot's actor after the container that it manages at that position. Other actors keep their names. */
export function sayActorAt(store: Store, name: string, position: number): string {
  const slot = /^container-(\d+)$/.exec(name)?.[1];
  const container = slot === undefined ? undefined : clusterAt(store, position)?.containers[slot];
  return container === undefined ? name : labelOf(container);
}

/** A sentence with the labels that its containers had when it was logged. Later facts are never used, because hostnames move. */
export function sayNamed(store: Store, line: Line): string {
  let said = sentences.get(line);
  if (said === undefined) {
    const position = line.seq < (store.entries.at(store.entries.first)?.seq ?? 0) ? -1 : store.positionOf(line.seq);
    const hostnames = line.displayNames ?? clusterAt(store, position)?.displayNames ?? {};
    said = withContainerLabels(line.sentence, hostnames).replaceAll(slotActors, (actor) => sayActorAt(store, actor, position));
    sentences.set(line, said);
  }
  return said;
}

const sentences = new WeakMap<object, string>();
const slotActors = /(?<![\w-])container-\d+\b/g;
