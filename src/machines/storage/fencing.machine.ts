/** The keeper of one host of the replicated storage. It stores nothing. src/domain/storage/fencing.ts has the rules. */
import { assign, emit, enqueueActions, setup, type SnapshotFrom } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import { endCut, excluderOf, exitedClients, hostsToFence, initialView, isIsolated } from '../../domain/storage/fencing.ts';
import { lostRounds, observe, openCut, reportOf } from '../../domain/storage/fencing.ts';
import type { KeeperReport, Member, View } from '../../domain/storage/fencing.ts';
import type { Admission, Fence, Round } from '../../ports/storage-host.ts';
import { delaysOf, retryState } from '../shared/delays.ts';
import { stable, waiting, type StateMeta } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { reported, reportError, reportTimeout, type Reported } from '../shared/report.ts';
import { actionSlot, promiseSlot } from '../shared/slots.ts';

interface Context {
  readonly view: View;
  readonly rounds: number;
  /** The address of this host's client. */
  readonly client: string | null;
  /** The hosts that have been fenced since they were last in use. */
  readonly fenced: readonly string[];
  readonly exitedClients: readonly string[];
}

function dueFence({ view, fenced, exitedClients: exited }: Context): Fence {
  const hosts = hostsToFence(view).filter(({ name }) => !fenced.includes(name));
  return {
    hosts: hosts.map(({ name }) => name),
    clients: [...new Set([...exited, ...hosts.flatMap(({ report }) => report?.client ?? [])])],
  };
}

const checkNetwork = 'Check the network between the hosts, and `./regent status`.';
const quorum = waiting("a majority of Ceph's monitors", checkNetwork);

export const fencingMachine = setup({
  types: {
    input: {} as { readonly self: Member; readonly members: readonly Member[] },
    context: {} as Context,
    emitted: {} as Reported,
    tags: {} as 'withdrawn',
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
      const exited = [...exitedClients(context.view, view), ...(context.client === null || context.client === client ? [] : [context.client])];
      return {
        view,
        client,
        rounds: context.rounds + 1,
        fenced: context.fenced.filter((name) => hostsToFence(view).some((peer) => peer.name === name)),
        exitedClients: view.self.hasReplica ? [...context.exitedClients, ...exited] : [],
      };
    }),
    excludeHost: enqueueActions(({ context, enqueue }, { output: servingHost }: { output: string | null }) => {
      const [hosts, view] = [openCut(context.view)?.map(({ name }) => name), endCut(context.view, servingHost)];
      const host = view.exclusions.at(-1)?.name;
      enqueue.assign({ view });
      if (hosts !== undefined && host !== undefined) enqueue.emit(reported(createEvent('storage.host_excluded', { host, hosts })));
    }),
    noteFence: enqueueActions(({ context, enqueue }, { output: { hosts, clients } }: { output: Fence }) => {
      enqueue.assign({
        fenced: [...context.fenced, ...hosts],
        exitedClients: context.exitedClients.filter((client) => !clients.includes(client)),
      });
      for (const host of hosts) enqueue.emit(reported(createEvent('storage.host_fenced', { host })));
    }),
  },
  guards: {
    hasSurveyed: ({ context }) => context.rounds >= lostRounds,
    isExcluded: ({ context }) => excluderOf(context.view) !== null,
    isAdmitted: ({ context }) => excluderOf(context.view) === null,
    isIsolated: ({ context }) => isIsolated(context.view),
    hasMajority: ({ context }) => !isIsolated(context.view),
    isEvicted: (_, { output: { client } }: { output: Round }) => client !== 'unknown' && client?.isEvicted === true,
    hasOpenCut: ({ context }) => openCut(context.view) !== undefined,
    isFenceDue: ({ context }) => Object.values(dueFence(context)).flat().length > 0,
  },
  delays: delaysOf('storageRoundMs', 'storageServingMs', 'storageFenceMs', 'storageRetryMs'),
}).createMachine({
  id: 'fencing',
  type: 'parallel',
  context: ({ input }) => ({ view: initialView(input.self, input.members), rounds: 0, client: null, fenced: [], exitedClients: [] }),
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
          description: 'What an earlier keeper has stopped stays stopped until the reason is known to be gone.',
          meta: waiting('the first rounds', checkNetwork),
          always: { guard: 'hasSurveyed', target: 'choosing' },
        },
        choosing: { always: [{ guard: 'isExcluded', target: 'withdrawn' }, { guard: 'isIsolated', target: 'isolated' }, { target: 'serving' }] },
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
        watching: { meta: stable(), always: { guard: 'hasOpenCut', target: 'findingJupyter' } },
        findingJupyter: {
          meta: waiting('the name of the host that runs Jupyter', checkNetwork),
          invoke: {
            id: 'findServingHost',
            src: 'findServingHost',
            onDone: { target: 'watching', actions: withEvent('excludeHost') },
            onError: { target: 'watching', actions: { type: 'excludeHost', params: { output: null } } },
          },
          after: { storageServingMs: { target: 'watching', actions: { type: 'excludeHost', params: { output: null } } } },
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
            onDone: { target: 'watching', actions: withEvent('noteFence') },
            onError: { target: 'retrying', actions: reportError('storage.fence_failed') },
          },
          after: { storageFenceMs: { target: 'retrying', actions: reportTimeout('storage.fence_failed') } },
        },
        retrying: retryState('watching', quorum, 'storageRetryMs'),
      },
    },
  },
});

/** What the keeper tells the other hosts. */
export const keeperReportOf = (snapshot: SnapshotFrom<typeof fencingMachine>): KeeperReport =>
  reportOf(snapshot.context.view, snapshot.hasTag('withdrawn'), snapshot.context.client);
