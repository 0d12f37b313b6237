/** The plug-in interface, through which a program adds its own views and display hooks to the generic XState page. */
import type { ComponentType } from 'react';
import type { HelloMessage } from '../feed-format.ts';
import type { Moment } from './model/moment.ts';
import type { Place } from './model/place.ts';
import { displayHooks, type DisplayHooks } from './model/display-hooks.ts';
import type { Store } from './model/store.ts';

export interface View {
  /** The view's name in the URL. */
  readonly name: string;
  readonly title: string;
  /** Whether the view applies to this feed. */
  readonly isFor: (hello: HelloMessage, store: Store) => boolean;
  /** Set for a view that has no tab, and its own controls for time. It names the view whose tab is selected instead. */
  readonly parent?: string;
  readonly Component: ComponentType<{ readonly moment: Moment; readonly place: Place }>;
}

export interface Plugin {
  readonly title: string;
  /** The views whose tabs come before and after the built-in ones. */
  readonly firstViews: readonly View[];
  readonly lastViews: readonly View[];
  readonly displayHooks: DisplayHooks;
  /** Called when the history has been loaded into a new store, which has replaced `previous` in the session. */
  readonly onHistory: (previous: Store) => void;
}

export const plugin: Omit<Plugin, 'displayHooks'> = { title: 'XState inspector', firstViews: [], lastViews: [], onHistory: () => {} };

/** Call this once, before the first render. */
export function plugIn({ displayHooks: own, ...rest }: Partial<Plugin>): void {
  Object.assign(plugin, rest);
  Object.assign(displayHooks, own);
}
