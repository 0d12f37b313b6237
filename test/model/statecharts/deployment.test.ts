/** The model of the statechart that deploys to servers. */
import assert from 'node:assert/strict';
import { deploymentMachine } from '../../../src/machines/changes/deployment.machine.ts';
import { describeStatechart } from './statechart.ts';

const plainSteps = [
  'lockHosts',
  'uploadToHosts',
  'vacateHosts',
  'recordStage',
  'retireHosts',
  'awaitOthers',
  'restartHost',
  'finishPass',
  'awaitJupyter',
];

/** For each step, the steps that may immediately precede it. */
const predecessors: Readonly<Record<string, readonly string[]>> = {
  approvePlan: ['makePlan'],
  lockHosts: ['approvePlan'],
  uploadToHosts: ['lockHosts'],
  vacateHosts: ['uploadToHosts', 'awaitJupyter'],
  recordStage: ['vacateHosts'],
  retireHosts: ['recordStage'],
  startPass: ['retireHosts', 'finishPass'],
  restartHost: ['awaitOthers'],
  awaitJupyter: ['finishPass'],
};

describeStatechart(deploymentMachine, {
  inputs: [undefined],
  events: () => [],
  answers: {
    ...Object.fromEntries(plainSteps.map((step) => [step, () => [undefined]])),
    makePlan: () => [[[null, 'etcd'], ['etcd']]],
    approvePlan: () => [true, false],
    startPass: () => [[], [2, 1]],
  },
  rests: [],
  ends: ['deployed', 'declined', 'failed'],
  // The command prints the error of the failed step.
  tells: ({ to }) => to.matches('failed'),
  laws: {
    'changes no host before plan and lock, and stops none before it is vacated and recorded':
      () =>
      ({ started, answered }) => {
        for (const { id } of started) assert.ok(predecessors[id]?.includes(answered?.id ?? '') ?? true, `${id} after ${answered?.id}`);
      },
    'restarts only the host that the others were checked for':
      () =>
      ({ started, answered }) => {
        for (const { id, input } of started) if (id === 'restartHost') assert.deepEqual(input, answered?.input);
      },
    'verifies every pass of every stage before it reports success': () => {
      let passes = 0;
      return ({ answered, to }) => {
        if (answered?.id === 'finishPass') passes += 1;
        if (to.matches('deployed')) assert.equal(passes, 3);
      };
    },
  },
});
