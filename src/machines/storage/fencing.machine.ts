/** The keeper of one host of the replicated storage. It stores nothing. src/domain/storage/fencing.ts has the rules. */
import { assign, emit, setup, type SnapshotFrom } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import { endCut, exitedClients, hostsToFence, initialView, isAway, isIsolated, lostRounds } from '../../domain/storage/fencing.ts';
import { mayReturn, mustWithdraw, observe, obviousLeaver, openCut, reportOf, unknownClient } from '../../domain/storage/fencing.ts';
import type { KeeperReport, Member, View } from '../../domain/storage/fencing.ts';
import type { Admission, Fence, Round } from '../../ports/storage-host.ts';
import { delaysOf, retryState } from '../shared/delays.ts';
import { stable, waiting, type StateMeta } from '../shared/labels.ts';
import { required, withEvent } from '../shared/params.ts';
import { reported, reportError, reportTimeout, type Reported } from '../shared/report.ts';
import { actionSlot, promiseSlot } from '../shared/slots.ts';

interface Context {
  readonly view: View;
  readonly rounds: number;
  /** As in `KeeperReport`. */
  readonly client: string | null;
  /** The hosts that have been fenced since they were last in use. */
  readonly fenced: readonly string[];
  readonly exitedClients: readonly string[];
}

function dueFence({ view, fenced, exitedClients: exited }: Context): Fence {
  const hosts = hostsToFence(view).filter(({ name }) => !fenced.includes(name));
  return {
    hosts: hosts.map(({ name }) => name),
    clients: [...new Set([...exited, ...hosts.flatMap(({ client }) => client ?? [])])],
  };
}

const excludeWithoutJupyter = [{ type: 'excludeHost', params: { output: null } }, 'reportExclusion'] as const;
const checkNetwork = 'Check the network between the hosts, and `./regent status`.';
const quorum = waiting("a majority of Ceph's monitors", checkNetwork);

export const fencingMachine = setup({
  types: {
    input: {} as { readonly self: Member; readonly members: readonly Member[] },
    context: {} as Context,
    emitted: {} as Reported,
    tags: {} as 'observing' | 'withdrawn',
    meta: {} as StateMeta,
  },
  actors: {
    surveyHosts: promiseSlot<Round, undefined>('surveyHosts'),
    findServingHost: promiseSlot<string | null, undefined>('findServingHost'),
    fenceHosts: promiseSlot<Fence, Fence>('fenceHosts'),
  },
  actions: {
    admit: actionSlot<Admission>('admit'),
    remount: actionSlot<undefined>('remount'),
    report: emit((_, event: RegentEvent) => reported(event)),
    noteRound: assign(({ context }, { output }: { output: Round }) => {
      const view = observe(context.view, output.answers);
      const client = output.client === 'unknown' ? context.client : (output.client?.address ?? null);
      const exited = [
        ...exitedClients(context.view, view),
        ...(context.client === null || [client, unknownClient].includes(context.client) ? [] : [context.client]),
      ];
      return {
        view,
        client,
        rounds: context.rounds + 1,
        fenced: context.fenced.filter((name) => isAway(view, name)),
        exitedClients: view.self.hasReplica ? [...context.exitedClients, ...exited] : [],
      };
    }),
    excludeHost: assign(({ context }, { output: servingHost }: { output: string | null }) => ({ view: endCut(context.view, servingHost) })),
    reportExclusion: emit(({ context }) => {
      const { name, peer } = required(context.view.exclusions.at(-1), 'an exclusion');
      return reported(createEvent('storage.host_excluded', { host: name, hosts: [name, peer] }));
    }),
    noteFence: assign(({ context }, { output: { hosts, clients } }: { output: Fence }) => ({
      fenced: [...context.fenced, ...hosts],
      exitedClients: context.exitedClients.filter((client) => !clients.includes(client)),
    })),
    reportFence: emit((_, { output: { hosts } }: { output: Fence }) => reported(createEvent('storage.host_fenced', { hosts }))),
  },
  guards: {
    hasSurveyed: ({ context }) => context.rounds >= lostRounds,
    isExcluded: ({ context }) => mustWithdraw(context.view),
    isAdmitted: ({ context }) => mayReturn(context.view),
    isIsolated: ({ context }) => isIsolated(context.view),
    hasMajority: ({ context }) => !isIsolated(context.view),
    isEvicted: (_, { output: { client } }: { output: Round }) => client !== 'unknown' && client?.isEvicted === true,
    hasObviousCut: ({ context }) => obviousLeaver(openCut(context.view) ?? []) !== undefined,
    hasOpenCut: ({ context }) => openCut(context.view) !== undefined,
    isCutOver: ({ context }) => openCut(context.view) === undefined,
    hasFencedHosts: (_, { output }: { output: Fence }) => output.hosts.length > 0,
    isFenceDue: ({ context }) => Object.values(dueFence(context)).flat().length > 0,
  },
  delays: delaysOf('storageRoundMs', 'storageServingMs', 'storageFenceMs', 'storageRetryMs'),
}).createMachine({
  id: 'fencing',
  type: 'parallel',
  context: ({ input }) => ({
    view: initialView(input.self, input.members),
    rounds: 0,
    client: unknownClient,
    fenced: [],
    exitedClients: [],
  }),
  states: {
    survey: {
      initial: 'asking',
      states: {
        asking: {
          meta: stable(),
          invoke: {
            id: 'surveyHosts',
            src: 'surveyHosts',
            onDone: [
              {
                guard: withEvent('isEvicted'),
                actions: [withEvent('noteRound'), 'remount', { type: 'report', params: createEvent('storage.client_evicted', {}) }],
              },
              { actions: withEvent('noteRound') },
            ],
            onError: { actions: reportError('storage.survey_failed') },
          },
          after: { storageRoundMs: { target: 'asking', reenter: true } },
        },
      },
    },
    host: {
      initial: 'observing',
      states: {
        observing: {
          tags: 'observing',
          description: 'What an earlier keeper has stopped stays stopped until the reason is known to be gone.',
          meta: waiting('the first rounds', checkNetwork),
          always: { guard: 'hasSurveyed', target: 'choosing' },
        },
        choosing: {
          always: [{ guard: 'isExcluded', target: 'withdrawn' }, { guard: 'isIsolated', target: 'isolated' }, { target: 'serving' }],
        },
        serving: {
          meta: stable(),
          entry: [
            { type: 'admit', params: 'all' },
            { type: 'report', params: createEvent('storage.host_admitted', {}) },
          ],
          always: [
            { guard: 'isExcluded', target: 'withdrawn' },
            { guard: 'isIsolated', target: 'isolated' },
          ],
        },
        isolated: {
          meta: waiting('a majority of the replicas to be reachable', checkNetwork, { tone: 'bad' }),
          entry: [
            { type: 'admit', params: 'replica' },
            { type: 'report', params: createEvent('storage.host_isolated', {}) },
          ],
          always: [
            { guard: 'isExcluded', target: 'withdrawn' },
            { guard: 'hasMajority', target: 'serving' },
          ],
        },
        withdrawn: {
          tags: 'withdrawn',
          meta: waiting('the partial partition to end', checkNetwork, { tone: 'bad' }),
          entry: [
            { type: 'admit', params: 'none' },
            { type: 'report', params: createEvent('storage.host_withdrawn', {}) },
          ],
          always: { guard: 'isAdmitted', target: 'choosing' },
        },
      },
    },
    cuts: {
      initial: 'watching',
      states: {
        watching: {
          meta: stable(),
          always: [
            { guard: 'hasObviousCut', actions: excludeWithoutJupyter },
            { guard: 'hasOpenCut', target: 'findingJupyter' },
          ],
        },
        findingJupyter: {
          meta: waiting('the name of the host that runs Jupyter', checkNetwork),
          invoke: {
            id: 'findServingHost',
            src: 'findServingHost',
            onDone: { target: 'watching', actions: [withEvent('excludeHost'), 'reportExclusion'] },
            onError: { target: 'watching', actions: excludeWithoutJupyter },
          },
          always: { guard: 'isCutOver', target: 'watching' },
          after: { storageServingMs: { target: 'watching', actions: excludeWithoutJupyter } },
        },
      },
    },
    fence: {
      initial: 'watching',
      states: {
        watching: { meta: stable(), always: { guard: 'isFenceDue', target: 'fencing' } },
        fencing: {
          meta: quorum,
          invoke: {
            id: 'fenceHosts',
            src: 'fenceHosts',
            input: ({ context }) => dueFence(context),
            onDone: [
              { guard: withEvent('hasFencedHosts'), target: 'watching', actions: [withEvent('noteFence'), withEvent('reportFence')] },
              { target: 'watching', actions: withEvent('noteFence') },
            ],
            onError: { target: 'retrying', actions: reportError('storage.fence_failed') },
          },
          after: { storageFenceMs: { target: 'retrying', actions: reportTimeout('storage.fence_failed') } },
        },
        retrying: retryState('watching', quorum, 'storageRetryMs'),
      },
    },
  },
});

/** What the keeper tells the other hosts; `null` until it knows enough to replace the report of its predecessor. */
export const keeperReportOf = (snapshot: SnapshotFrom<typeof fencingMachine>): KeeperReport | null =>
  snapshot.hasTag('observing')
    ? null
    : reportOf(snapshot.context.view, { isWithdrawn: snapshot.hasTag('withdrawn'), client: snapshot.context.client });
