/** The model of a storage keeper. Several keepers together run in test/model/sim/keepers.test.ts. */
import assert from 'node:assert/strict';
import type { ContextFrom } from 'xstate';
import { hostsToFence, isIsolated, lostRounds, mustWithdraw, type KeeperReport } from '../../../src/domain/storage/fencing.ts';
import { fencingMachine } from '../../../src/machines/storage/fencing.machine.ts';
import type { Fence, Round } from '../../../src/ports/storage-host.ts';
import type { Step } from '#model-tests';
import { describeStatechart, fewTimings, fieldsOf } from './statechart.ts';

type Context = ContextFrom<typeof fencingMachine>;

const members = ['a', 'b', 'c'].map((name) => ({ name, hasReplica: true }));
const report = (fields: Partial<KeeperReport> = {}): KeeperReport => ({ unreached: [], exclusions: [], isWithdrawn: false, client: null, ...fields });
const round = (answers: Round['answers'], isEvicted = false): Round => ({ answers, client: { address: 'own', isEvicted } });

const rounds = {
  healthy: round({ b: report(), c: report() }),
  evicted: round({ b: report(), c: report() }, true),
  lost: round({ b: report({ unreached: ['c'] }), c: 'silent' }),
  isolated: round({ b: 'silent', c: 'silent' }),
  excluded: round({ b: report({ exclusions: [{ name: 'a', peer: 'c' }] }), c: 'silent' }),
  cut: round({ b: report({ unreached: ['c'] }), c: report({ unreached: ['b'] }) }),
  endedCut: round({ b: report({ unreached: ['c'] }), c: report({ unreached: ['b'], isWithdrawn: true }) }),
};

const viewIn = ({ context }: Step['to']): Context['view'] => (context as Context).view;

describeStatechart(fencingMachine, {
  inputs: [{ self: members[0], members }],
  events: () => [],
  answers: {
    surveyHosts: () => Object.values(rounds),
    findServingHost: () => ['b', 'c', null],
    fenceHosts: () => [{ hosts: ['c'], clients: [] }, { hosts: [], clients: ['exited'] }],
  },
  shape: ({ view, rounds: count, fenced }: Context) => [
    Math.min(count, lostRounds),
    view.peers.map((peer) => [
      Math.min(peer.silentRounds, lostRounds + 1),
      Math.min(Math.max(0, ...Object.values(peer.cutRounds)), 3),
      peer.report?.exclusions.length,
    ]),
    view.exclusions.length,
    fenced.length,
  ],
  alike: { exitedClients: 'no client exits' },
  maxTimings: fewTimings,
  rests: [],
  laws: {
    'a host never serves while it is isolated or must withdraw':
      () =>
      ({ to }) => {
        if (to.matches({ host: 'serving' })) assert.ok(!isIsolated(viewIn(to)) && !mustWithdraw(viewIn(to)));
      },
    'only a host that is excluded, or silent for longer than its own keeper needs, is fenced':
      () =>
      ({ started, to }) => {
        const { peers, exclusions } = viewIn(to);
        for (const { input } of started.filter(({ slot }) => slot === 'fenceHosts'))
          for (const host of (input as Fence).hosts)
            assert.ok(
              exclusions.some(({ name }) => name === host) || peers.some(({ name, silentRounds }) => name === host && silentRounds > lostRounds),
            );
      },
    'a due fence is never left waiting':
      () =>
      ({ to }) => {
        const due = hostsToFence(viewIn(to)).filter(({ name }) => !(to.context as Context).fenced.includes(name));
        if (to.matches({ fence: 'watching' })) assert.deepEqual(due, []);
      },
    'a cut costs one of its hosts, and not the one that runs Jupyter': () => (step) => {
      assert.ok(viewIn(step.to).exclusions.length <= 1);
      const { answered, move } = step;
      if (answered?.slot !== 'findServingHost' || move?.kind !== 'answer' || viewIn(step.to).peers[1]?.report?.isWithdrawn === true) return;
      for (const { host } of fieldsOf(step, 'storage.host_excluded')) assert.notEqual(host, move.output);
    },
  },
});
