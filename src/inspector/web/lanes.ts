/** The timeline lanes of a cluster: incidents, leader, term, epoch and each container's states. */
import { lifeOf, rootLanes, type Lane, type Span } from '#inspector/web/model/lanes.ts';
import type { Store } from '#inspector/web/model/store.ts';
import { routeIn, type ClusterFacts } from '../facts.ts';
import { labIn } from '../lab-facts.ts';
import { clusterAt } from './cluster-at.ts';
import { labelOf } from './containers.ts';
import { describeFaults } from '../../domain/monitoring/incidents.ts';
import { faultsOf, gapsOf, incidentsOf } from './incidents.ts';
import { sayNamed } from './names.ts';
import { toneOfNode } from './node-tone.ts';

/** Returns the timeline's lanes. A lab has a lane for each node, and other programs one for each root machine. */
export function lanesOf(store: Store): readonly Lane[] {
  const lab = labIn(store.facts.last);
  if (lab !== null) return lab.nodes.map((row, index) => ({ name: row['node'] ?? '', spans: nodeSpans(store, index) }));
  const now = clusterAt(store, store.last);
  if (now === null) return rootLanes(store);
  const ofCluster = (describe: (facts: ClusterFacts) => string | null): Span[] =>
    spansOf(store, (position) => {
      const facts = clusterAt(store, position);
      const word = facts === null ? null : describe(facts);
      return word === null ? null : { key: word, word, tone: 'accent' };
    });
  const recorded = [
    { name: 'Leader', spans: leaderSpans(store) },
    { name: 'Term', spans: ofCluster(({ leader }) => leader?.raftTerm ?? null) },
    { name: 'Epoch', spans: ofCluster((facts) => (routeIn(facts).epoch === 0 ? null : String(routeIn(facts).epoch))) },
    ...Object.values(now.containers)
      .toSorted((a, b) => a.slot - b.slot)
      .map((container) => ({ name: labelOf(container), spans: slotSpans(store, container.slot, labelOf(container)) })),
  ];
  return [
    {
      name: 'Incidents',
      spans: incidentsOf(store).map(({ faults, startMs, endMs }) => ({ startMs, endMs, tone: 'bad', word: describeFaults(faults) })),
    },
    ...(faultsOf(store).length > 0 ? [{ name: 'Faults', spans: faultSpans(store) }] : []),
    ...(gapsOf(store).length > 0 ? [{ name: 'Gaps', spans: gapSpans(store) }] : []),
    ...recorded.map(({ name, spans }) => ({ name, spans: gapSpans(store).reduce(withGap, spans) })),
  ];
}

const gapSpans = (store: Store): Span[] =>
  gapsOf(store).map(({ startMs, endMs }) => ({ startMs, endMs, tone: 'idle', word: 'not recorded' }));

/** Replaces what a lane shows during a gap, because the last recorded state may not have lasted. */
function withGap(spans: readonly Span[], gap: Span): Span[] {
  const resumedMs = gap.endMs ?? Infinity;
  const before = spans.filter(({ startMs }) => startMs < gap.startMs);
  const after = spans.filter(({ endMs }) => (endMs ?? Infinity) > resumedMs);
  return [
    ...before.map((span) => ({ ...span, endMs: Math.min(span.endMs ?? Infinity, gap.startMs) })),
    { ...gap, word: 'unknown' },
    ...after.map((span) => ({ ...span, startMs: Math.max(span.startMs, resumedMs) })),
  ];
}

/** Returns the spans of faults that have a duration. If a fault starts during another, the span from then on names both. */
function faultSpans(store: Store): Span[] {
  const spans: Span[] = [];
  for (const { seq, sentence, startMs, endMs } of faultsOf(store)) {
    const word = sayNamed(store, { seq, sentence }).replace(/^fault: /, '');
    const before = spans.at(-1);
    const isDuring = before?.endMs !== undefined && before.endMs !== null && before.endMs > startMs;
    if (!isDuring) spans.push({ startMs, endMs, tone: 'busy', word });
    else {
      spans[spans.length - 1] = { ...before, endMs: startMs };
      spans.push({ startMs, endMs: Math.max(before.endMs ?? 0, endMs), tone: 'busy', word: `${word} · ${before.word}` });
    }
  }
  return spans;
}

/** One span for each leader, under its latest label. A period without a leader, which is a failover, gets a span too. */
function leaderSpans(store: Store): Span[] {
  return spansOf(store, (position) => {
    const facts = clusterAt(store, position);
    if (facts === null || facts.names.every((holder) => holder === null)) return null;
    const leader = Object.values(facts.containers).find(({ taskId }) => taskId === facts.leader?.taskId);
    return leader === undefined
      ? { key: '', word: 'no leader', tone: 'bad' }
      : { key: leader.taskId, word: labelOf(leader), tone: 'accent' };
  });
}

function nodeSpans(store: Store, index: number): Span[] {
  return spansOf(store, (position) => {
    const { state, term } = labIn(store.facts.at(position))?.nodes[index] ?? {};
    const word = term === undefined ? state : `${state}, term ${term}`;
    return state === undefined || word === undefined ? null : { key: word, word, tone: toneOfNode(state) };
  });
}

/** Merges consecutive facts that have the same key into one span. */
function spansOf(store: Store, describe: (position: number) => (Pick<Span, 'word' | 'tone'> & { readonly key: string }) | null): Span[] {
  const spans: Span[] = [];
  let endMs: number | null = null;
  let laterKey: string | undefined;
  for (const [position] of store.facts.backwards(store.last)) {
    const startMs = store.entries.at(Math.max(position, store.entries.first))?.atMs ?? 0;
    const described = describe(position);
    const later = spans.at(-1);
    if (described !== null && later !== undefined && described.key === laterKey) spans[spans.length - 1] = { ...later, startMs };
    else if (described !== null) spans.push({ startMs, endMs, tone: described.tone, word: described.word });
    endMs = startMs;
    laterKey = described?.key;
  }
  return spans.reverse();
}

/**
 * The state spans of a slot's successive containers, across daemon restarts. A span is split where its container was renamed. If the
 * container's label differed from the lane's `label`, the span's text starts with it.
 */
function slotSpans(store: Store, slot: number, label: string): Span[] {
  const labels = spansOf(store, (position) => {
    const container = clusterAt(store, position)?.containers[slot];
    return container === undefined ? null : { key: labelOf(container), word: labelOf(container), tone: 'accent' };
  });
  const labelAt = (atMs: number): string => (labels.findLast(({ startMs }) => startMs <= atMs) ?? labels[0])?.word ?? label;
  return [...store.tracks.values()]
    .filter((track) => track.name === `container-${slot}`)
    .flatMap((track) => lifeOf(store, track))
    .flatMap(({ startMs, endMs, tone, word }) => {
      const renamed = labels.slice(1).flatMap((each) => (each.startMs > startMs && each.startMs < (endMs ?? Infinity) ? each.startMs : []));
      return [startMs, ...renamed].map((fromMs, k) => {
        const then = labelAt(fromMs);
        return { startMs: fromMs, endMs: renamed[k] ?? endMs, tone, word: then === label ? word : `${then}: ${word}` };
      });
    });
}
