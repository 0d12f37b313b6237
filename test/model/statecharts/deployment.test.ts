/** The model of the statechart that deploys to servers. */
import assert from 'node:assert/strict';
import { deploymentMachine, type Position } from '../../../src/machines/changes/deployment.machine.ts';
import { describeStatechart } from './statechart.ts';

const plainSteps = [
  'lockHosts',
  'uploadToHosts',
  'resumeService',
  'awaitWork',
  'suspendService',
  'cancelStop',
  'stopCluster',
  'vacateHosts',
  'recordStage',
  'retireHosts',
  'awaitOthers',
  'restartHost',
  'finishPass',
  'copyFiles',
  'compareFiles',
  'recordMove',
  'awaitJupyter',
];

/** For each step, the steps that may immediately precede it. */
const predecessors: Readonly<Record<string, readonly string[]>> = {
  approvePlan: ['makePlan'],
  lockHosts: ['approvePlan'],
  uploadToHosts: ['lockHosts'],
  findUsers: ['uploadToHosts'],
  awaitWork: ['resumeService'],
  suspendService: ['awaitWork'],
  saveState: ['suspendService'],
  stopCluster: ['findUsers', 'saveState'],
  vacateHosts: ['uploadToHosts', 'stopCluster', 'awaitJupyter'],
  recordStage: ['vacateHosts'],
  retireHosts: ['recordStage'],
  startPass: ['retireHosts', 'finishPass', 'recordMove'],
  restartHost: ['awaitOthers'],
  copyFiles: ['finishPass'],
  compareFiles: ['copyFiles'],
  recordMove: ['compareFiles'],
  awaitJupyter: ['finishPass', 'recordMove'],
};

describeStatechart(deploymentMachine, {
  inputs: [undefined],
  events: () => [],
  answers: {
    ...Object.fromEntries(plainSteps.map((step) => [step, () => [undefined]])),
    makePlan: () => [
      { outline: [[null, 'etcd'], ['etcd']], stopsCluster: false, movesFilesAfter: null },
      { outline: [['share', 'daemon'], ['share']], stopsCluster: true, movesFilesAfter: 'share' },
    ],
    findUsers: () => [true, false],
    saveState: () => [{ hasWork: true }, { hasWork: false }],
    approvePlan: () => [true, false],
    startPass: () => [[], [2, 1]],
  },
  rests: [],
  ends: ['deployed', 'declined', 'failed'],
  // The command prints the error of the failed step. `cancelling` always leads there.
  tells: ({ to }) => to.matches('failed') || to.matches({ stoppingCluster: 'cancelling' }),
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
    'starts no daemon before the move is recorded, and copies nothing afterwards': () => {
      let isMoved = false;
      return ({ started, answered }) => {
        isMoved ||= answered?.id === 'recordMove';
        for (const { id, input } of started) {
          if ((input as Position).part === 'daemon') assert.ok(isMoved);
          if (id === 'copyFiles') assert.ok(!isMoved);
        }
      };
    },
    'gives up a stop only after it has tried to start the gateways again':
      () =>
      ({ from, to }) => {
        for (const state of ['suspendingService', 'savingState'])
          if (from.matches({ stoppingCluster: state })) assert.ok(!to.matches('failed'));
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
