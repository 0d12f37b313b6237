/** The model of the node watch, which monitors one running container. */
import assert from 'node:assert/strict';
import { limits } from '../../../src/machines/shared/limits.ts';
import { nodeWatchMachine } from '../../../src/machines/containers/node-watch.machine.ts';
import type { NodeCheckResult } from '../../../src/ports/node-shell.ts';
import { describeStatechart } from './statechart.ts';

const node = { taskId: 'a', address: '10.0.0.1' };

describeStatechart(nodeWatchMachine, {
  inputs: [{ node }],
  events: () => [
    { type: 'jupyter.allowed' },
    { type: 'jupyter.forbidden' },
    { type: 'service.died', service: 'etcd', wanted: false },
    { type: 'kernel.ended', notebook: 'work.ipynb', outOfMemory: true },
    { type: 'kernels.listed', kernels: [] },
    { type: 'connection.lost', why: 'reset' },
  ],
  answers: {
    followReports: () => [],
    checkHealth: () => [null, limits.starvedMsPerS * 0.75, limits.starvedMsPerS * 2].map((cpuWaitMsPerS) => ({ cpuWaitMsPerS })),
  },
  // The full count is explored in only one combination of the other regions.
  shape: ({ mayServe, failures }: { mayServe: boolean; failures: number }, snapshot) => [mayServe, mayServe && snapshot.matches({ cpu: 'sufficient', reports: 'following' }) ? failures % (limits.slowHealthCheckFailures + limits.healthCheckFailures) : failures % limits.healthCheckFailures],
  silent: {
    'nodeWatch.healthCheck.checking after healthCheckTimeoutMs (2)': 'one that fails once may be busy: the third time in a row is told',
    'nodeWatch.healthCheck.checking when checkHealth fails (2)': 'one that fails once may be busy: the third time in a row is told',
    'nodeWatch.reports.following when followReports fails':
      'a connection that broke is made again; one that cannot be is told by the looks',
  },
  rests: [],
  goesOn: ['followReports'],
  laws: {
    'a health check always uses the current permission to serve, even if that changes during the check': () => {
      let mayServe = true;
      return ({ move }, run) => {
        if (move?.kind === 'event' && move.event.type.startsWith('jupyter.')) mayServe = move.event.type === 'jupyter.allowed';
        for (const { slot, input } of run.running) if (slot === 'checkHealth') assert.deepEqual(input, { node, mayServe });
      };
    },
    "forwards the supervisor's reports, and reconnects after a delay if the connection breaks": () => {
      let brokenAtMs: number | null = null;
      return ({ move, from, told, started, atMs, answered }, run) => {
        const follows = from.matches({ reports: 'following' });
        if (follows && (answered?.slot === 'followReports' || (move?.kind === 'event' && move.event.type === 'connection.lost')))
          brokenAtMs = atMs;
        if (move?.kind === 'event' && ['service.died', 'kernel.ended', 'kernels.listed'].includes(move.event.type))
          assert.deepEqual(told, follows ? [move.event] : []);
        const again = started.find(({ slot }) => slot === 'followReports');
        if (move !== null && again !== undefined) assert.equal(again.atMs - (brokenAtMs ?? 0), limits.retryMs);
        if (brokenAtMs !== null && atMs - brokenAtMs > limits.retryMs)
          assert.ok(
            run.running.some(({ slot }) => slot === 'followReports'),
            'it has not reconnected',
          );
      };
    },
    'a failed health check is retried soon, and the normal interval resumes once the failures are reported': () => {
      let due: { readonly sinceMs: number; readonly pauseMs: number } | null = null;
      let failures = 0;
      return ({ move, answered, stopped, started, atMs }) => {
        const isStarted = started.some(({ slot }) => slot === 'checkHealth');
        if (isStarted && due !== null) assert.equal(atMs - due.sinceMs, due.pauseMs);
        // A change of `mayServe` restarts the delay.
        if (isStarted || (move?.kind === 'event' && move.event.type.startsWith('jupyter.'))) due = null;
        const isLate = move?.kind === 'wait' && stopped.some(({ slot }) => slot === 'checkHealth');
        if (answered?.slot !== 'checkHealth' && !isLate) return;
        failures = answered?.state === 'done' ? 0 : failures + 1;
        if (failures === limits.healthCheckFailures) failures = 0;
        due = { sinceMs: atMs, pauseMs: failures > 0 ? limits.healthCheckRetryMs : limits.healthCheckEveryMs };
      };
    },
    'starvation begins above the limit and ends below half of it, and each value meanwhile is reported': () => {
      let isStarved = false;
      return ({ answered, move, told }) => {
        const figures = told.filter(({ type }) => type === 'cpu.short').map(({ waitMsPerS }) => waitMsPerS as number | null);
        if (answered?.slot !== 'checkHealth' || move?.kind !== 'answer') return assert.deepEqual(figures, []);
        const figure = (move.output as NodeCheckResult).cpuWaitMsPerS;
        const wasStarved = isStarved;
        isStarved = (figure ?? 0) > (wasStarved ? limits.starvedMsPerS / 2 : limits.starvedMsPerS);
        assert.deepEqual(figures, isStarved ? [figure] : wasStarved ? [null] : []);
      };
    },
    'a container is reported after the allowed number of consecutive failed checks, and not before': () => {
      let failures = 0;
      return ({ move, answered, stopped, told }) => {
        const before = failures;
        const isLate = move?.kind === 'wait' && stopped.some(({ slot }) => slot === 'checkHealth');
        if (answered?.slot === 'checkHealth' && answered.state === 'done') failures = 0;
        if ((answered?.slot === 'checkHealth' && answered.state === 'failed') || isLate) failures += 1;
        const silent = told.filter(({ type }) => type === 'node.silent');
        assert.equal(silent.length, failures > before && failures % limits.healthCheckFailures === 0 ? 1 : 0);
        for (const { isOverdue = false } of silent) assert.equal(isOverdue, failures >= limits.slowHealthCheckFailures);
        for (const { why } of silent as unknown as readonly { why: string }[]) assert.notEqual(why, '');
      };
    },
  },
});
