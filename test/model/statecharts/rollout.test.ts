/** The model of the rollout statechart. The cluster may report any of its views at any time. */
import assert from 'node:assert/strict';
import type { Step } from '#model-tests';
import type { ContainerSpec } from '../../../src/domain/containers/container-spec.ts';
import type { Rollout, RolloutView } from '../../../src/domain/changes/rollout.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { rolloutMachine } from '../../../src/machines/changes/rollout.machine.ts';
import type { RolloutContext } from '../../../src/machines/changes/rollout.setup.ts';
import { describeStatechart, fewTimings } from './statechart.ts';

const from: ContainerSpec = { image: 'old', cpusMillis: 500, memMillis: 512_000 };
const to: ContainerSpec = { ...from, image: 'new' };

/** One letter per container, the leader first. Capitals have the new spec. */
function view(names: string, lastPhase: 'member' | 'joining' | 'lost' = 'member', more: Partial<RolloutView> = {}): RolloutView {
  const containers = names.split('').map((taskId, k) => ({
    taskId,
    phase: k === 2 ? lastPhase : ('member' as const),
    address: `10.0.0.${k + 1}`,
    spec: taskId === taskId.toUpperCase() ? to : from,
    why: 'TASK_FAILED',
  }));
  return { size: 3, containers, leader: names.charAt(0), isServing: true, shortage: '', ...more };
}

const views = [
  ...['abc', 'abC', 'aBC', 'BaC', 'BAC'].map((names) => view(names)),
  view('abC', 'joining'),
  view('abC', 'lost'),
  view('ab', 'member', { shortage: 'no agent has enough memory' }),
  view('BaC', 'member', { isServing: false }),
  view('abC', 'member', { isAwaitingKernels: true }),
];

const contextOf = (step: Step): RolloutContext => step.to.context as RolloutContext;
const savedIn = ({ told }: Step): Rollout | undefined => told.find(({ type }) => type === 'rollout.saved')?.['rollout'];
const savingIn = ({ started }: Step): Rollout | undefined =>
  (started.find(({ slot }) => slot === 'saveRollout')?.input as { rollout: Rollout } | undefined)?.rollout;
const withSpec = (step: Step, spec: ContainerSpec): readonly string[] =>
  (contextOf(step).view?.containers ?? []).filter((container) => container.spec?.image === spec.image).map(({ taskId }) => taskId);

/** Tracks the container that the cluster would stop now, and those that passed a check. */
function observing(judge: (step: Step, retiring: string | null, passed: ReadonlySet<string>) => void) {
  return () => {
    let retiring: string | null = null;
    const passed = new Set<string>();
    return (step: Step): void => {
      for (const event of step.told) if (event.type === 'rollout.retiring') retiring = event['taskId'];
      if (savingIn(step)?.phase === 'canary') passed.clear();
      if (step.answered?.slot === 'checkContainer' && step.answered.state === 'done')
        passed.add((step.answered.input as { node: { taskId: string } }).node.taskId);
      judge(step, retiring, passed);
    };
  };
}

describeStatechart(rolloutMachine, {
  inputs: [
    { rollout: undefined },
    ...['canary', 'rolling', 'rollingBack'].map((phase) => ({ rollout: { id: 1, from, to, phase, reason: 'a test', superseded: [] } })),
  ],
  events: () => [
    { type: 'rollout.start', from, to, configured: from },
    { type: 'rollout.abort' },
    { type: 'load.changed', isOverloaded: false },
    ...views.map((each) => ({ type: 'cluster.changed', view: each })),
  ],
  answers: { saveRollout: () => [undefined], checkContainer: () => [undefined] },
  shape: ({ rollout, view: seen, checked, failures }: RolloutContext) =>
    rollout?.phase === 'canary' || rollout?.phase === 'rolling'
      ? [rollout.phase, seen, checked.toSorted(), failures.length]
      : [rollout?.phase, seen],
  maxTimings: fewTimings,
  alike: { subject: 'it follows from the phase, the view and the checked containers' },
  rests: ['idle', 'awaitingKernels', 'active.awaitingMembers', 'active.replacingFollower', 'active.replacingLeader'],
  laws: {
    'a container is retired only while all are members and the phase is stored': observing((step, retiring) => {
      if (retiring === null) return;
      assert.ok(step.to.matches('active'));
      assert.equal(contextOf(step).view?.containers.filter(({ phase }) => phase === 'member').length, 3);
    }),
    'a rollout retires an old container only after every new one has passed its check, and the leader last': observing(
      (step, retiring, passed) => {
        if (retiring === null || contextOf(step).rollout?.phase === 'rollingBack') return;
        assert.ok(withSpec(step, from).includes(retiring));
        assert.ok(withSpec(step, to).every((taskId) => passed.has(taskId)));
        if (retiring === contextOf(step).view?.leader) assert.deepEqual(withSpec(step, from), [retiring]);
      },
    ),
    'a rollback retires only new containers, and a serving leader last': observing((step, retiring) => {
      const { rollout, view: seen } = contextOf(step);
      if (retiring === null || rollout?.phase !== 'rollingBack') return;
      assert.ok(withSpec(step, to).includes(retiring));
      if (retiring === seen?.leader && seen.isServing) assert.deepEqual(withSpec(step, to), [retiring]);
    }),
    'a phase ends only when its goal is reached': observing((step, _, passed) => {
      const phase = savingIn(step)?.phase;
      if (phase === (step.from.context as RolloutContext).rollout?.phase) return;
      if (phase === 'rolling') assert.ok(passed.size > 0);
      if (phase === 'complete') assert.equal(withSpec(step, to).filter((taskId) => passed.has(taskId)).length, 3);
      if (phase === 'rolledBack') assert.equal(withSpec(step, from).length, 3);
    }),
    'a lost or unhealthy canary ends the rollout': () => (step) => {
      const { rollout, view: seen, failures } = contextOf(step);
      if (rollout?.phase !== 'canary' || !step.to.matches('active')) return;
      assert.ok(!seen?.containers.some(({ phase }) => phase === 'lost'));
      assert.ok(failures.length < limits.rolloutChecks);
    },
    'the cluster is notified of a phase exactly when it is stored': () => (step) => {
      const isStored = step.answered?.slot === 'saveRollout' && step.answered.state === 'done';
      assert.deepEqual(savedIn(step), isStored ? (step.answered.input as { rollout: Rollout }).rollout : undefined);
    },
    'a rollout that advances always has a deadline, unless the cluster waits for kernels': () => (step, run) => {
      if (contextOf(step).view?.isAwaitingKernels === true) return;
      if (['canary', 'rolling'].includes(contextOf(step).rollout?.phase ?? '')) assert.ok(run.pending.length > 0);
    },
  },
});
