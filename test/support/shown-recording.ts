/** What the inspector's page shows for a recording of a cluster. */
import assert from 'node:assert/strict';
import type { Feed } from '#inspector/feed.ts';
import type { FeedEvent } from '#inspector/feed-format.ts';
import { Store } from '#inspector/web/model/store.ts';
import { incidentsOf } from '../../src/inspector/web/incidents.ts';
import { walkthroughOf } from '../../src/inspector/web/walkthrough.ts';

/** Loads a recording as the page does. */
function storeOf(feed: Feed): Store {
  const frame = feed.frameAt(feed.oldestSeq()) ?? assert.fail('no frame');
  const store = new Store(new Map([...feed.definitions()].map((definition) => [definition.id, definition])));
  store.frame(frame, 0);
  for (const text of feed.textsAfter(feed.oldestSeq()) ?? []) store.add(JSON.parse(text) as FeedEvent);
  return store;
}

/**
 * A store that follows a feed from now on.
 * @param hasFaults whether it gets the log entries of injected faults, which the feed of a real cluster lacks
 */
export function followedStore(feed: Feed, { hasFaults = true, capacity = 200_000 } = {}): Store {
  const store = new Store(new Map([...feed.definitions()].map((definition) => [definition.id, definition])), capacity);
  store.frame(feed.frameAt(feed.state.seq) ?? assert.fail('no frame'), 0);
  feed.read(
    (event) => (hasFaults || event.type !== '@inspector.decision' || event.isFault !== true ? store.add(event) : undefined),
    (definition) => store.definitions.set(definition.id, definition),
  );
  return store;
}

export const incidentsIn = (feed: Feed) => incidentsOf(storeOf(feed));

/** The playback of a recording's first incident: its sentences, and the stages that each row passes. */
export function watchedIn(feed: Feed) {
  const store = storeOf(feed);
  const { steps, participants, failover } = walkthroughOf(store, incidentsOf(store)[0] ?? assert.fail('no incident')) ?? assert.fail();
  const rows = [...participants, { role: 'Failover', passages: failover }];
  return {
    sentences: steps.map(({ sentence }) => sentence),
    rows: rows.map(({ role, passages }) => `${role}: ${passages.map(({ stage }) => stage).join(', ')}`),
  };
}
