/** Replaces actor names and task ids with the labels that their containers had at the time. */
import type { DecisionEvent } from '#inspector/feed-format.ts';
import { sayDuration } from '#inspector/web/model/say.ts';
import type { Store } from '#inspector/web/model/store.ts';
import { containerLabel, withContainerLabels } from '../../domain/containers/container-labels.ts';
import { formatDowntime } from '../../domain/monitoring/failovers.ts';
import { describeCause, type Outage } from '../../domain/monitoring/incidents.ts';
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

/**
 * Removes slots and incarnations from a text's labels. Hostnames move, so the agent tells containers apart: `demo-0 (agent3)`.
 * @param position where the search for each container's agent begins
 */
export function withoutIds(store: Store, position: number, text: string): string {
  const agentOf = (handle: string): string | undefined => {
    for (const [at] of store.facts.backwards(position)) {
      const { containers = {}, agents = {} } = clusterAt(store, at) ?? {};
      const container = Object.values(containers).find(({ taskId }) => containerLabel(taskId, null) === handle);
      if (container !== undefined) return agents[container.agentId ?? '']?.hostname;
    }
    return undefined;
  };
  return text
    .replaceAll(/ \((s\d+-i\d+)\)/g, (_, handle: string) => agentOf(handle)?.replace(/.+/, ' ($&)') ?? '')
    .replaceAll(/\bs\d+-i\d+(?:, s\d+-i\d+)*\b/g, (handles) =>
      handles.includes(',') ? `${handles.split(',').length} new containers` : 'a new container',
    );
}

export const sayDowntime = ({ downtimeMs, outages }: { readonly downtimeMs: number; readonly outages: readonly Outage[] }): string =>
  formatDowntime({ downtimeMs, isLowerBound: outages.some(({ isLowerBound }) => isLowerBound) }, sayDuration);

/** Omits Mesos' reason for a loss, which the list of faults gives. */
export function sayOutage({ cause, ...outage }: Outage): string {
  const sentence = cause.code === 'container.lost' ? cause.sentence.replace(/: .*/, '') : cause.sentence;
  return `${formatDowntime(outage, sayDuration)}: ${describeCause({ ...outage, cause: { ...cause, sentence } }, sayDuration)}`;
}

const sentences = new WeakMap<object, string>();
const slotActors = /(?<![\w-])container-\d+\b/g;
