/**
 * Decides when an incident begins and ends, and whether this daemon may write to the archive. src/daemon/incidents/recorder.ts acts on the
 * emitted events. The chart runs outside the cluster statechart, because it observes that chart's feed and must not appear in it.
 */
import { emit, setup } from 'xstate';
import { delaysOf } from '../shared/delays.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';

interface Observation {
  readonly type: 'cluster.observed';
  /** `inactive`: this daemon is a standby, or the cluster is loading, paused or being torn down. */
  readonly condition: 'healthy' | 'unhealthy' | 'inactive';
  /** Whether any container has a hostname. When a daemon first serves, this means that it has taken over a running cluster. */
  readonly hasContainers: boolean;
}

interface Failure {
  readonly type: 'save.failed';
  readonly error: unknown;
  readonly isRetriable: boolean;
}

export type IncidentsEmitted =
  | { readonly type: 'incident.opened'; readonly isTakeover: boolean }
  | { readonly type: 'archive.failed'; readonly error: unknown }
  | { readonly type: 'incident.closed' | 'health.gained' | 'archive.acquired' | 'save.retry' };

export const incidentsMachine = setup({
  types: {
    events: {} as Observation | Failure | { readonly type: 'save.succeeded' } | { readonly type: 'recorder.stop' },
    emitted: {} as IncidentsEmitted,
    tags: {} as 'healthy' | 'stopped' | 'readOnly' | 'failing',
    meta: {} as StateMeta,
  },
  guards: {
    isHealthy: (_, { condition }: Observation) => condition === 'healthy',
    isUnhealthy: (_, { condition }: Observation) => condition === 'unhealthy',
    isInactive: (_, { condition }: Observation) => condition === 'inactive',
    isServing: (_, { condition }: Observation) => condition !== 'inactive',
    isHealthyTakeover: (_, { condition, hasContainers }: Observation) => hasContainers && condition === 'healthy',
    isUnhealthyTakeover: (_, { condition, hasContainers }: Observation) => hasContainers && condition === 'unhealthy',
    isRetriable: (_, { isRetriable }: Failure) => isRetriable,
  },
  actions: {
    openIncident: emit({ type: 'incident.opened', isTakeover: false }),
    openTakeover: emit({ type: 'incident.opened', isTakeover: true }),
    closeIncident: emit({ type: 'incident.closed' }),
    noteHealth: emit({ type: 'health.gained' }),
    acquireArchive: emit({ type: 'archive.acquired' }),
    reportFailure: emit((_, { error }: Failure) => ({ type: 'archive.failed' as const, error })),
    retrySave: emit({ type: 'save.retry' }),
  },
  delays: delaysOf('incidentSettleMs'),
}).createMachine({
  id: 'incidents',
  type: 'parallel',
  states: {
    cluster: {
      initial: 'standby',
      on: { 'recorder.stop': '.stopped' },
      states: {
        standby: {
          meta: stable({ tone: 'idle' }),
          on: {
            'cluster.observed': [
              { guard: withEvent('isHealthyTakeover'), target: 'confirmingRecovery', actions: ['openTakeover', 'noteHealth'] },
              { guard: withEvent('isUnhealthyTakeover'), target: 'recording', actions: 'openTakeover' },
              { guard: withEvent('isServing'), target: 'starting' },
            ],
          },
        },
        // The first start is not an incident.
        starting: {
          meta: stable({ name: 'first start', tone: 'idle' }),
          on: { 'cluster.observed': { guard: withEvent('isHealthy'), target: 'healthy', actions: 'noteHealth' } },
        },
        healthy: {
          meta: stable({ name: 'no incident' }),
          tags: 'healthy',
          on: {
            'cluster.observed': [
              { guard: withEvent('isUnhealthy'), target: 'recording', actions: 'openIncident' },
              { guard: withEvent('isInactive'), target: 'suspended' },
            ],
          },
        },
        // A pause or a teardown is not an incident.
        suspended: {
          meta: stable({ tone: 'idle' }),
          on: {
            'cluster.observed': [
              { guard: withEvent('isUnhealthy'), target: 'recording', actions: 'openIncident' },
              { guard: withEvent('isHealthy'), target: 'healthy', actions: 'noteHealth' },
            ],
          },
        },
        recording: {
          meta: waiting('the cluster to become healthy', 'Check `./regent status`.'),
          on: { 'cluster.observed': { guard: withEvent('isHealthy'), target: 'confirmingRecovery', actions: 'noteHealth' } },
        },
        confirmingRecovery: {
          meta: waiting('the cluster to stay healthy', 'No action is needed.'),
          on: {
            'cluster.observed': [
              { guard: withEvent('isUnhealthy'), target: 'recording' },
              { guard: withEvent('isInactive'), target: 'recording' },
            ],
          },
          after: { incidentSettleMs: { target: 'healthy', actions: 'closeIncident' } },
        },
        // The other region continues, because the recorder saves once more.
        stopped: { meta: stable({ tone: 'idle' }), tags: 'stopped' },
      },
    },
    archive: {
      initial: 'readOnly',
      states: {
        readOnly: {
          meta: stable({ tone: 'idle' }),
          tags: 'readOnly',
          on: { 'cluster.observed': { guard: withEvent('isServing'), target: 'writable', actions: 'acquireArchive' } },
        },
        writable: {
          meta: stable(),
          on: {
            'save.failed': [
              { guard: withEvent('isRetriable'), target: 'failing', actions: [withEvent('reportFailure'), 'retrySave'] },
              { target: 'failing', actions: withEvent('reportFailure') },
            ],
          },
        },
        // Only the first of a series of failures is reported.
        failing: {
          meta: waiting('the infra etcd to store the incidents', advice.infraEtcd, { name: 'cannot save' }),
          tags: 'failing',
          on: { 'save.failed': { guard: withEvent('isRetriable'), actions: 'retrySave' }, 'save.succeeded': 'writable' },
        },
      },
    },
  },
});
