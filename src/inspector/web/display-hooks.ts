/** The page hooks that replace generic actor names, summaries, lanes and layouts with cluster-specific ones. */
import { sayRoots } from '#inspector/web/model/lanes.ts';
import type { DisplayHooks } from '#inspector/web/model/display-hooks.ts';
import { routeIn } from '../facts.ts';
import { hasDaemon } from '../health.ts';
import { labIn } from '../lab-facts.ts';
import { causeInCluster } from './causes.ts';
import { clusterAt } from './cluster-at.ts';
import { headlineOf, nameIn } from './headline.ts';
import { lanesOf } from './lanes.ts';
import { explain } from './meanings.ts';
import { sayActorAt, sayNamed, withoutIds } from './names.ts';
import { outlineOf } from './outlines.ts';

export const displayHooks: DisplayHooks = {
  sayActor: sayActorAt,
  saySentence: sayNamed,
  shorten: (store, text) => withoutIds(store, store.last, text),
  cause: (store, line, processed) => (clusterAt(store, store.last) === null ? processed : causeInCluster(store, line)),
  sayFacts: (store, position) => {
    const facts = clusterAt(store, position);
    const lab = labIn(store.facts.at(position));
    if (lab !== null) return [lab.step];
    if (facts === null) return sayRoots(store, position);
    const { title } = headlineOf(facts, hasDaemon(facts));
    const leader = Object.values(facts.containers).find(({ taskId }) => taskId === facts.leader?.taskId);
    const leads = leader === undefined ? 'no leader' : `${nameIn(leader)} leads, term ${facts.leader?.raftTerm ?? ''}`;
    return [title, leads, `epoch ${routeIn(facts).epoch}`];
  },
  explain,
  lanes: lanesOf,
  outline: outlineOf,
};
