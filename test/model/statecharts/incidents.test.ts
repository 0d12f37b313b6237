/** The model of the incident recorder's statechart. */
import assert from 'node:assert/strict';
import type { Step } from '#model-tests';
import { incidentsMachine } from '../../../src/machines/monitoring/incidents.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { describeStatechart } from './statechart.ts';

const emitted = (step: Step, type: string) => step.told.find((event) => event.type === type);
const eventOf = ({ move }: Step) => (move !== null && 'event' in move ? move.event : { type: 'none' });
const isServing = (step: Step): boolean => ['healthy', 'unhealthy'].includes(eventOf(step)['condition']);

describeStatechart(incidentsMachine, {
  inputs: [undefined],
  events: [
    { type: 'cluster.observed', condition: 'healthy', hasContainers: true },
    ...['unhealthy', 'inactive'].flatMap((condition) =>
      [true, false].map((hasContainers) => ({ type: 'cluster.observed', condition, hasContainers })),
    ),
    ...[true, false].map((isRetriable) => ({ type: 'save.failed', error: 'refused', isRetriable })),
  ],
  walks: { count: 200, length: 20 },
  laws: {
    'opens an incident exactly at a takeover, or when a cluster that has been healthy fails and none is open': () => {
      let hasServed = false;
      let hasBeenHealthy = false;
      let isOpen = false;
      let isStopped = false;
      return (step) => {
        const { type, condition, hasContainers } = eventOf(step);
        isStopped ||= type === 'recorder.stop';
        const isTakeover = !hasServed && isServing(step) && hasContainers === true;
        const isDue = !isStopped && !isOpen && (isTakeover || (hasBeenHealthy && condition === 'unhealthy'));
        assert.deepEqual(emitted(step, 'incident.opened'), isDue ? { type: 'incident.opened', isTakeover } : undefined);
        isOpen = (isOpen || isDue) && !emitted(step, 'incident.closed');
        hasServed ||= isServing(step);
        hasBeenHealthy ||= condition === 'healthy';
      };
    },
    'closes an incident only after uninterrupted health': () => {
      let healthySinceMs = Infinity;
      return (step) => {
        if (eventOf(step).type === 'cluster.observed')
          healthySinceMs = eventOf(step)['condition'] === 'healthy' ? Math.min(healthySinceMs, step.atMs) : Infinity;
        if (emitted(step, 'incident.closed')) assert.equal(step.atMs - healthySinceMs, limits.incidentSettleMs);
      };
    },
    'acquires the archive when it first serves, reports one failure of a series, and retries each that may succeed': () => {
      let hasServed = false;
      let isFailing = false;
      return (step) => {
        const hasFailed = hasServed && eventOf(step).type === 'save.failed';
        assert.equal(Boolean(emitted(step, 'archive.acquired')), !hasServed && isServing(step));
        assert.equal(Boolean(emitted(step, 'archive.failed')), hasFailed && !isFailing);
        assert.equal(Boolean(emitted(step, 'save.retry')), hasFailed && eventOf(step)['isRetriable']);
        hasServed ||= isServing(step);
        isFailing = (isFailing || hasFailed) && eventOf(step).type !== 'save.succeeded';
      };
    },
  },
});
