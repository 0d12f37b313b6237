/** The page's entry point. It adds Regent's views to the generic inspector: the cluster, its incidents, and the nodes of a lab. */
import type { HelloMessage } from '#inspector/feed-format.ts';
import type { Store } from '#inspector/web/model/store.ts';
import { openPage } from '#inspector/web/page.tsx';
import { session } from '#inspector/web/session.ts';
import { labIn } from '../lab-facts.ts';
import { ClusterView } from './cluster.tsx';
import { incidentsOf, inheritIncidents } from './incidents.ts';
import { IncidentsView } from './incidents.tsx';
import { LabView } from './lab.tsx';
import { displayHooks } from './display-hooks.ts';
import { openRecordedIncident } from './open-incident.ts';
import { WatchView } from './watch.tsx';
import './cluster.css';
import './lab.css';
import './watch.css';

const isLab = ({ source }: HelloMessage, store: Store): boolean => source === 'lab' || labIn(store.facts.last) !== null;
const hasCluster = (hello: HelloMessage, store: Store): boolean => hello.source !== 'programs' && !isLab(hello, store);

const showsCluster = (): boolean => session.hello !== null && hasCluster(session.hello, session.store);
// Whichever view is open, an incident is derived before the store drops its events.
session.subscribe(() => showsCluster() && incidentsOf(session.store));

openPage({
  displayHooks,
  title: 'Regent inspector',
  onHistory: (previous) => {
    if (showsCluster()) inheritIncidents(session.store, previous);
    openRecordedIncident();
  },
  firstViews: [
    { name: 'cluster', title: 'Cluster', isFor: hasCluster, Component: ClusterView },
    { name: 'nodes', title: 'Nodes', isFor: isLab, Component: LabView },
  ],
  lastViews: [
    { name: 'incidents', title: 'Incidents', isFor: hasCluster, Component: IncidentsView },
    { name: 'watch', title: 'Watch', parent: 'incidents', isFor: hasCluster, Component: WatchView },
  ],
});
