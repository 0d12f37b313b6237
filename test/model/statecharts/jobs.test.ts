/** The model of the jobs statechart. It runs the real decisions on a ledger with one job. */
import assert from 'node:assert/strict';
import type { Decision, Observation } from '../../../src/domain/jobs/decide.ts';
import { jobDefaults } from '../../../src/domain/jobs/job.ts';
import { Ledger } from '../../../src/domain/jobs/ledger.ts';
import { jobsMachine } from '../../../src/machines/jobs/jobs.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { describeStatechart, eventsOf } from './statechart.ts';

const node = { taskId: 'a', address: '10.0.0.1' };
const job = {
  ...jobDefaults,
  id: 'j',
  name: 'j',
  notebook: 'j.ipynb',
  schedule: '* * * * *',
  timezone: 'UTC',
  parameters: {},
  owner: null,
};
const stored = new Ledger({ head: 1, renames: [] }, [{ ...job, isPaused: false, nextMs: 60_000, runs: [] }]);
const seen = (nowMs: number): Observation => ({
  nowMs,
  writer: node,
  hosts: [{ ...node, freeBytes: 2 ** 30 }],
  reports: new Map(),
  renames: [],
});

interface Context {
  readonly ledger: Ledger | null;
  readonly decision: Decision | null;
  readonly requests: readonly unknown[];
  readonly failures: number;
}

describeStatechart(jobsMachine, {
  inputs: [undefined],
  events: () => [
    ...[true, false].map((accepts) => ({ type: 'roster.changed', roster: { placement: 'leader', hosts: [{ ...node, accepts }] } })),
    { type: 'job.request', request: { kind: 'pause', id: 'r', jobId: 'j' } },
    { type: 'job.withdraw', id: 'r' },
  ],
  answers: {
    loadLedger: () => [stored],
    observe: () => [seen(0), seen(120_000)],
    commit: () => [undefined],
    startRuns: () => [undefined],
    awaitWork: () => [undefined],
  },
  shape: (context) => {
    const { ledger, decision, requests, failures } = context as Context;
    const heads = [ledger?.state.head, decision?.ledger.state.head];
    return [heads, decision?.starts.length, ledger?.nextMs, requests.length, Math.min(failures, limits.jobQuickRetries + 1)];
  },
  rests: ['awaitingContainer'],
  silent: {
    'jobs.awaitingWork when awaitWork fails': 'only a lasting failure is reported',
    'jobs.startingRuns when startRuns fails': 'the next poll settles the run',
    'jobs.startingRuns after jobStepMs': 'the next poll settles the run',
  },
  laws: {
    'a run starts only directly after the commit that records it has succeeded':
      () =>
      ({ started, answered }) => {
        const start = started.find(({ slot }) => slot === 'startRuns');
        if (start === undefined) return;
        assert.deepEqual([answered?.slot, answered?.state], ['commit', 'done']);
        assert.equal((start.input as { decision: Decision }).decision, (answered?.input as { decision: Decision } | undefined)?.decision);
      },
    'a commit follows the ledger that was last read or committed, and none follows a commit with an unknown outcome': () => {
      let known: Ledger | null = null;
      return ({ started, answered, move }) => {
        if (answered?.slot === 'loadLedger' && move?.kind === 'answer') known = move.output as Ledger;
        if (answered?.slot === 'commit' && answered.state === 'done') known = (answered.input as { decision: Decision }).decision.ledger;
        for (const { input } of started.filter(({ slot }) => slot === 'commit')) {
          assert.equal((input as { before: Ledger }).before, known);
          known = null;
        }
      };
    },
    'a missed time is reported only once it is recorded': () => (step) => {
      if (eventsOf(step).some(({ code }) => code === 'job.missed')) assert.equal(step.answered?.slot, 'commit');
    },
    'a lasting failure is reported once': () => {
      let reports = 0;
      return (step) => {
        const { failures, ledger } = step.to.context as Context;
        reports = failures === 0 ? 0 : reports + eventsOf(step).filter(({ code }) => code === 'job.ledger_failed').length;
        assert.ok(reports <= 1);
        const hasFailed = failures > (step.from.context as Context).failures;
        if (hasFailed && ledger !== null) assert.equal(reports, Number(failures >= limits.jobQuickRetries));
      };
    },
  },
});
