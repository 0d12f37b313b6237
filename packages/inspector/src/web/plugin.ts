/** What a page knows beside XState: the views, the names and the facts of a certain program. Without a plug-in it knows none. */
import type { ComponentType } from 'react';
import type { HelloMessage } from '../feed-format.ts';
import type { Moment } from './model/moment.ts';
import type { Place } from './model/place.ts';
import { sayings, type Sayings } from './model/sayings.ts';
import type { Store } from './model/store.ts';

export interface View {
  /** In the page's address. */
  readonly name: string;
  readonly title: string;
  /** Whether there can be anything in it. */
  readonly isFor: (hello: HelloMessage, store: Store) => boolean;
  /** The timeline's lanes start closed. */
  readonly needsHeight?: boolean;
  readonly Component: ComponentType<{ readonly moment: Moment; readonly place: Place }>;
}

export interface Plugin {
  readonly title: string;
  /** Before and after those of every program. */
  readonly firstViews: readonly View[];
  readonly lastViews: readonly View[];
  readonly sayings: Sayings;
}

export const plugin = { title: 'XState inspector', firstViews: [] as readonly View[], lastViews: [] as readonly View[] };

/** Once, before the page is drawn. */
export function plugIn({ sayings: own, ...rest }: Partial<Plugin>): void {
  Object.assign(plugin, rest);
  Object.assign(sayings, own);
}
