/** The model of the load statechart. */
import assert from 'node:assert/strict';
import { limits } from '../../../src/machines/shared/limits.ts';
import { loadMachine } from '../../../src/machines/monitoring/load.machine.ts';
import { describeStatechart, fieldsOf } from './statechart.ts';

describeStatechart(loadMachine, {
  inputs: [undefined],
  events: () => [
    ...[true, false].map((isSevere) => ({ type: 'pressure.measured', resource: 'cpu', waitMsPerS: 900, isSevere })),
    { type: 'pressure.failed', error: 'no counters' },
  ],
  answers: { watchPressure: () => [] },
  rests: ['normal'],
  goesOn: ['watchPressure'],
  laws: {
    'severe pressure begins an overload, any pressure prolongs it, and the cluster is notified of each change': () => {
      let untilMs = 0;
      let wasOverloaded = false;
      return ({ move, atMs, told, to }) => {
        const isPressure = move?.kind === 'event' && move.event.type === 'pressure.measured';
        if (isPressure && (wasOverloaded || move.event['isSevere'] === true)) untilMs = atMs + limits.overloadHoldMs;
        const isOverloaded = atMs < untilMs;
        const changes = told.filter(({ type }) => type === 'load.changed');
        assert.deepEqual(changes, isOverloaded === wasOverloaded ? [] : [{ type: 'load.changed', isOverloaded }]);
        assert.equal(to.hasTag('overloaded'), isOverloaded);
        wasOverloaded = isOverloaded;
      };
    },
    'an overload is reported, unless another has ended recently': () => {
      let endedMs = -Infinity;
      return (step) => {
        if (step.from.matches('overloaded')) endedMs = step.atMs;
        const isNew = step.to.matches('overloaded') && step.atMs - endedMs >= limits.overloadWarnAgainMs;
        assert.equal(fieldsOf(step, 'host.overloaded').length, Number(isNew));
      };
    },
  },
});
