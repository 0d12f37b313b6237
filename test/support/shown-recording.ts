/** What the inspector's page shows for a recording of a cluster, as lines of text that start with the time since its beginning. */
import assert from 'node:assert/strict';
import type { Feed } from '#inspector/feed.ts';
import type { FeedEvent } from '#inspector/feed-format.ts';
import { Store } from '#inspector/web/model/store.ts';
import { clusterAt } from '../../src/inspector/web/cluster-at.ts';
import { headlineOf } from '../../src/inspector/web/headline.ts';
import { lanesOf } from '../../src/inspector/web/lanes.ts';

/** Returns every change of the headline, and every span of each lane. */
export function shownFor(feed: Feed) {
  const frame = feed.frameAt(feed.oldestSeq()) ?? assert.fail('no frame');
  const store = new Store(new Map([...feed.definitions()].map((definition) => [definition.id, definition])));
  const timeOf = (atMs: number): string => String(Math.round(atMs - frame.atMs));
  const headlines: string[] = [];
  let previous = '';

  function noteHeadline(atMs: number): void {
    const facts = clusterAt(store, store.last);
    if (facts === null) return;
    const isLed = facts.daemons.some(({ leads }) => leads);
    const { tone, title, why } = headlineOf(facts, isLed);
    const text = `[${tone}] ${title}: ${why}`;
    if (text !== previous) headlines.push(`${timeOf(atMs)} ${text}`);
    previous = text;
  }

  store.frame(frame, 0);
  noteHeadline(frame.atMs);
  for (const text of feed.textsAfter(feed.oldestSeq()) ?? []) {
    const event = JSON.parse(text) as FeedEvent;
    store.add(event);
    noteHeadline(event.atMs);
  }
  const lanes = lanesOf(store).map(({ name, spans }) => ({
    name,
    spans: spans.map(({ startMs, endMs, tone, word }) => `${timeOf(startMs)}..${endMs === null ? '' : timeOf(endMs)} [${tone}] ${word}`),
  }));
  return { headlines, lanes };
}
