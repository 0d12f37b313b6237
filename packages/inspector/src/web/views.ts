/** The views of the page in the order of their tabs and keys. */
import { lazy } from 'react';
import type { HelloMessage } from '../feed-format.ts';
import { later } from './later.ts';
import type { Store } from './model/store.ts';
import { plugin, type View } from './plugin.ts';
import { StoryView } from './views/story.tsx';

const chart = later(() => import('./views/chart.tsx'));
const sequence = later(() => import('./views/sequence.tsx'));

/** Before they are looked at: an inspector that is gone by then cannot give them any more. */
export async function loadViews(): Promise<void> {
  await Promise.all([chart(), sequence()]);
}

const own: readonly View[] = [
  { name: 'chart', title: 'Statechart', isFor: () => true, needsHeight: true, Component: lazy(chart) },
  { name: 'sequence', title: 'Sequence', isFor: () => true, Component: lazy(sequence) },
  // Most programs never emit a sentence.
  { name: 'story', title: 'Event log', isFor: (_hello, store) => store.hasStory, Component: StoryView },
];

/** Those that can have something to show of this program. */
export function viewsNow(hello: HelloMessage | null, store: Store): readonly View[] {
  return [...plugin.firstViews, ...own, ...plugin.lastViews].filter((view) => hello === null || view.isFor(hello, store));
}

/** The one that the address names, or the first. */
export function chosenView(name: string | null, hello: HelloMessage | null, store: Store): View {
  const views = viewsNow(hello, store);
  return views.find((view) => view.name === name) ?? (views[0] as View);
}
