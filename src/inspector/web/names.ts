/** Replaces actor names and task ids with container labels (`labelOf`). */
import type { Seq } from '#inspector/feed-format.ts';
import type { Store } from '#inspector/web/model/store.ts';
import { clusterAt, clustersBefore } from './cluster-at.ts';
import { labelOf, taskIds } from './containers.ts';

/** Names a slot's actor after the container that it manages at that position. Other actors keep their names. */
export function sayActorAt(store: Store, name: string, position: number): string {
  const slot = /^container-(\d+)$/.exec(name)?.[1];
  const container = slot === undefined ? undefined : clusterAt(store, position)?.containers[slot];
  return container === undefined ? name : labelOf(container);
}

/** A sentence with the labels that its containers had when it was logged. */
export function sayNamed(store: Store, line: { readonly seq: Seq; readonly sentence: string }): string {
  let said = sentences.get(line);
  if (said === undefined) {
    const position = store.positionOf(line.seq);
    said = line.sentence
      .replaceAll(taskIds, (taskId) => labelOfTask(store, taskId, position))
      .replaceAll(/(?<![\w-])container-\d+\b/g, (actor) => sayActorAt(store, actor, position));
    sentences.set(line, said);
  }
  return said;
}

const sentences = new WeakMap<object, string>();
/** The most versions of the facts that are searched for a task's hostname. */
const lookBack = 400;

/**
 * Labels a task with its hostname at a feed position. A failed task keeps the hostname that it last had as a healthy member, even if the
 * new leader has since taken that hostname.
 */
export function labelOfTask(store: Store, taskId: string, position: number): string {
  let looked = 0;
  let exists = false;
  let name: string | null = null;
  for (const facts of clustersBefore(store, position)) {
    const container = Object.values(facts.containers).find((candidate) => candidate.taskId === taskId);
    if (container?.phase === 'member' && container.etcd.healthy) return labelOf(container);
    if (container === undefined && exists) break;
    exists = container !== undefined;
    name ??= container?.name ?? null;
    if (++looked > lookBack) break;
  }
  return labelOf({ taskId, name });
}
