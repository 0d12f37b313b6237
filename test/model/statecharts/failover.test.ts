/** The model of the failover statechart, which keeps exactly one Jupyter routed. */
import assert from 'node:assert/strict';
import { closing, hostOf, opening, type JupyterRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import type { ReachableNode } from '../../../src/domain/mesos/observations.ts';
import { jupyterBackoffMs, type FailoverContext } from '../../../src/machines/failover/context.ts';
import { failoverMachine } from '../../../src/machines/failover/failover.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { describeStatechart } from './statechart.ts';
import type { Run, Step } from '#model-tests';

const a: ReachableNode = { taskId: 'a', address: '10.0.0.1' };
const b: ReachableNode = { taskId: 'b', address: '10.0.0.2' };

type Context = FailoverContext;
type Snapshot = Run['snapshot'];

const next = (input: unknown): JupyterRoute => {
  const { expected, target, drain } = input as { expected: JupyterRoute; target?: ReachableNode; drain?: boolean };
  return target === undefined
    ? closing(expected, drain)
    : opening(expected, { container: target.taskId, address: target.address, port: 8888 });
};

/** The routes that may be stored after a write with an unknown outcome: the old one or the new one. */
function possibleRoutes(run: Run): readonly JupyterRoute[] {
  const written = run.effects.findLast(({ slot }) => slot === 'closeRoute' || slot === 'openRoute');
  return written === undefined ? [] : [(written.input as { expected: JupyterRoute }).expected, next(written.input)];
}

/** Whether the fencing delay expired in this step, so that a Jupyter without the serving lease has stopped. */
const hasLeaseExpired = ({ taken }: Step): boolean => taken.some((name) => name.startsWith('failover.fencingOldJupyter.oldLease.expiring after'));

/** Tracks the containers in which a Jupyter may be running, from the evidence that the statechart has. */
function trackHosts(exposed: string | null): (run: Run) => ReadonlySet<string> {
  const hosts = new Set(exposed === null ? [] : [exposed]);
  return (run) => {
    const { move, answered } = run.last;
    if (move?.kind === 'event' && move.event.type === 'container.gone') hosts.delete(String(move.event['taskId']));
    // The fencing delay has passed since the serving lease was revoked, so its former holder has stopped.
    if (hasLeaseExpired(run.last)) hosts.clear();
    const isDown = answered?.id === 'probeOldJupyter' && move?.kind === 'answer' && move.output === 'down';
    const isEnded = answered?.slot === 'stopJupyter' && move?.kind === 'answer' && move.output === 'stopped';
    const isFenced = answered?.slot === 'awaitEarlyFence' && move?.kind === 'answer' && move.output === true;
    const node = isEnded || isDown || isFenced ? (answered.input as { node: ReachableNode | null }).node : null;
    if (node !== null) hosts.delete(node.taskId);
    return hosts;
  };
}

const open: JupyterRoute = { epoch: 7, container: 'a', address: '10.0.0.1', port: 8888 };
const inputs: readonly { readonly route: JupyterRoute }[] = [
  { route: { epoch: 0, container: null } },
  { route: { epoch: 8, container: null } },
  { route: { epoch: 8, container: null, last: { container: 'a', address: '10.0.0.1' } } },
  { route: open },
];

/** Bounds the search: large counters are explored in full only while there is no leader and no start has failed. */
function shape(context: Context, { value }: Pick<Snapshot, 'value'>) {
  const { route, leader, jupyterHost, deadLeader, attempts, missedProbes, failedOn, failure, rounds } = context;
  const at = JSON.stringify(value);
  const isAlone = leader === null && failedOn.length === 0;
  const isTrying = at.includes('startingJupyter');
  return [
    route.container,
    leader?.taskId,
    jupyterHost?.taskId,
    isTrying || (isAlone && /fencingOldJupyter/.test(at)) ? attempts : Math.min(attempts, 1),
    isAlone && /serving|openingRoute/.test(at) ? missedProbes : Math.min(missedProbes, 1),
    [failedOn.some((taskId) => taskId === leader?.taskId), failedOn.some((taskId) => taskId !== leader?.taskId)],
    isTrying && failure.isStorage,
    isTrying && rounds > 1,
    at.includes('"serving"') && deadLeader === route.container,
  ];
}

/** Tells the parallel regions of `fencingOldJupyter` apart one by one, each with only the context that it depends on. */
function novelty({ snapshot }: Run): readonly string[] {
  const context = snapshot.context as Context;
  const told = shape(context, snapshot);
  if (!snapshot.matches('fencingOldJupyter')) return [JSON.stringify([snapshot.value, told])];
  type Regions = Record<'gateways' | 'oldJupyter' | 'newLease' | 'oldLease', unknown>;
  const { gateways, oldJupyter, newLease, oldLease } = (snapshot.value as { fencingOldJupyter: Regions }).fencingOldJupyter;
  const { leader, jupyterHost, holder, unroutedHost, failedOn } = context;
  return [
    ['oldJupyter', oldJupyter, told],
    ['newLease', newLease, leader?.taskId, jupyterHost?.taskId, holder],
    ['oldLease', oldLease, newLease, jupyterHost === null, String(unroutedHost), holder, gateways],
    ['gateways', gateways, newLease, jupyterHost === null, leader === null, failedOn],
  ].map((key) => JSON.stringify(key));
}

describeStatechart(failoverMachine, {
  inputs,
  events: () => [
    ...[a, b, null].map((leader) => ({ type: 'leader.changed', leader })),
    { type: 'roster.changed', roster: { placement: 'leader', hosts: [] } },
    { type: 'load.changed', isOverloaded: false },
    ...['a', 'b'].flatMap((taskId) => [
      { type: 'container.gone', taskId },
      { type: 'jupyter.died', taskId },
      { type: 'etcd.died', taskId },
    ]),
  ],
  answers: {
    closeRoute: ({ input }) => [next(input)],
    openRoute: ({ input }) => [next(input)],
    readRoute: (_, run) => possibleRoutes(run),
    awaitGateways: () => [undefined],
    probeFollower: () => [true, false],
    awaitEarlyFence: () => [true, false],
    // Every call resolves with the holder that the first one found.
    grantLease: (_, { steps }) => {
      const first = steps.find(({ answered }) => answered?.slot === 'grantLease' && answered.state === 'done')?.move;
      return first?.kind === 'answer' ? [first.output] : [null, 'unknown', 'b'];
    },
    startJupyter: () => [undefined],
    stopJupyter: () => ['stopped', 'unreachable'],
    probeJupyter: () => ['responsive', 'unresponsive', 'down'],
    diagnoseJupyter: () => [
      { isStorage: false, reason: 'no module named jupyterlab' },
      { isStorage: true, reason: 'permission denied' },
    ],
    transferLeadership: () => [undefined],
  },
  shape,
  novelty,
  silent: {
    'failover.startingJupyter.diagnosingFailure after diagnoseJupyterMs': 'that the log could not be read is said with what comes of it',
    'failover.startingJupyter.diagnosingFailure when diagnoseJupyter fails': 'that the log could not be read is said with what comes of it',
    'failover.fencingOldJupyter.oldJupyter.running.probing when probeOldJupyter fails (1)': 'that Jupyter did not end was said when the look began',
  },
  rests: ['fencingOldJupyter.newLease.awaitingLeader'],
  laws: {
    'a Jupyter starts with the latest roster': () => {
      let roster: unknown = null;
      return ({ move, started }) => {
        if (move?.kind === 'event' && move.event.type === 'roster.changed') roster = move.event['roster'];
        for (const { slot, input } of started) if (slot === 'startJupyter') assert.deepEqual((input as { roster: unknown }).roster, roster);
      };
    },
    'the old Jupyter keeps running and keeps its lease while the gateways drain':
      () =>
      ({ to, started, told }) => {
        if (!to.matches({ closingRoute: 'drainingRequests' })) return;
        assert.ok(started.every(({ slot }) => slot === 'awaitGateways' || slot === 'probeFollower'));
        assert.ok(told.every(({ type }) => type !== 'service.withdrawn'));
        assert.notEqual((to.context as Context).jupyterHost, null);
      },
    'a change of leader drains, and a failure does not':
      () =>
      ({ from, move, started }) => {
        const close = started.find(({ slot }) => slot === 'closeRoute');
        if (close === undefined || !(from.matches('serving') || from.matches({ closingRoute: 'drainingRequests' }))) return;
        const { jupyterHost, deadLeader } = from.context as Context;
        const isMove = move?.kind === 'event' && move.event.type === 'leader.changed' && jupyterHost !== null && jupyterHost.taskId !== deadLeader;
        assert.equal((close.input as { drain: boolean }).drain, isMove);
      },
    'no Jupyter starts while another may run': () => {
      let follow: ReturnType<typeof trackHosts> | null = null;
      return ({ started }, run) => {
        follow ??= trackHosts(hostOf((run.snapshot.context as Context).route)?.container ?? null);
        const hosts = follow(run) as Set<string>;
        for (const { slot, input } of started) {
          if (slot !== 'startJupyter') continue;
          const { taskId } = (input as { node: ReachableNode }).node;
          assert.deepEqual(
            [...hosts].filter((jupyterHost) => jupyterHost !== taskId),
            [],
            `Jupyter starts on ${taskId}`,
          );
          hosts.add(taskId);
        }
      };
    },
    'a Jupyter starts only with the serving lease, and one that is fenced counts as stopped only after the fencing delay': () => {
      let holder: string | null | undefined;
      /** When the serving lease was taken from the old Jupyter's container. */
      let revokedAtMs: number | null = null;
      return (step) => {
        const { started, answered, from, atMs } = step;
        const { jupyterHost } = from.context as Context;
        if (!from.matches('fencingOldJupyter')) revokedAtMs = null;
        if (answered?.slot === 'grantLease' && answered.state === 'done') {
          holder = (answered.input as { holder: string | null }).holder;
          revokedAtMs = holder === jupyterHost?.taskId ? null : (revokedAtMs ?? atMs);
        }
        if (hasLeaseExpired(step))
          assert.ok(revokedAtMs !== null && atMs - revokedAtMs >= limits.leaseExpiryMs, 'it may still hold the serving lease');
        for (const { slot, input } of started)
          if (slot === 'startJupyter') assert.equal(holder, (input as { node: ReachableNode }).node.taskId);
      };
    },
    'a Jupyter that the route does not name has been without the serving lease for the fencing delay before one starts elsewhere': () => {
      let unseen: unknown;
      let revokedAtMs: number | null = null;
      return ({ started, answered, move, atMs }) => {
        if (answered?.slot === 'grantLease' && move?.kind === 'answer') {
          if (unseen === undefined) unseen = move.output;
          if ((answered.input as { holder: string | null }).holder !== unseen) revokedAtMs ??= atMs;
        }
        for (const { slot, input } of started) {
          if (slot === 'grantLease' && (input as { holder: string | null }).holder === unseen) revokedAtMs = null;
          if (slot !== 'startJupyter') continue;
          if (unseen !== null && unseen !== (input as { node: ReachableNode }).node.taskId)
            assert.ok(revokedAtMs !== null && atMs - revokedAtMs >= limits.leaseExpiryMs, `the Jupyter in ${String(unseen)} may still serve`);
          unseen = null;
        }
      };
    },
    'no Jupyter is stopped while the route is open, and none starts before the gateways confirm the current closure': () => {
      let followed = -1;
      return ({ started, answered, to }) => {
        if (answered?.slot === 'awaitGateways' && answered.state === 'done') followed = (answered.input as { epoch: number }).epoch;
        const { route } = to.context as Context;
        for (const { slot } of started) {
          if (!['startJupyter', 'stopJupyter', 'openRoute'].includes(slot)) continue;
          assert.equal(route.container, null, `${slot} while ${String(route.container)} is exposed`);
          if (slot === 'stopJupyter') continue;
          assert.equal(
            followed,
            route.epoch,
            `${slot} under epoch ${route.epoch}, but the gateways are known to have followed epoch ${followed}`,
          );
        }
      };
    },
    'the route opens only to the leader, after its Jupyter has started': () => {
      let answering: string | null = null;
      return ({ started, answered, to }) => {
        if (answered?.slot === 'startJupyter')
          answering = answered.state === 'done' ? (answered.input as { node: ReachableNode }).node.taskId : null;
        for (const { slot, input } of started) {
          if (slot === 'startJupyter') answering = null;
          if (slot !== 'openRoute') continue;
          assert.equal((input as { target: ReachableNode }).target.taskId, answering);
          assert.equal((to.context as Context).leader?.taskId, answering);
        }
      };
    },
    'every write expects the last known route, and a failed write is followed by a read': () => {
      let known: JupyterRoute | null = null;
      let isSure = true;
      return ({ started, stopped, answered, to, move }) => {
        known ??= (to.context as Context).route;
        if (answered !== null && move?.kind === 'answer' && ['closeRoute', 'openRoute', 'readRoute'].includes(answered.slot)) {
          known = move.output as JupyterRoute;
          isSure = true;
        }
        for (const { slot } of [...stopped, ...(answered?.state === 'failed' ? [answered] : [])])
          if (slot === 'closeRoute' || slot === 'openRoute') isSure = false;
        for (const { slot, input } of started) {
          if (slot !== 'closeRoute' && slot !== 'openRoute') continue;
          assert.ok(isSure, `${slot} in doubt`);
          assert.deepEqual((input as { expected: JupyterRoute }).expected, known);
        }
      };
    },
    'the route closes as soon as the leader changes, or the routed container or its Jupyter dies':
      () =>
      ({ move, from, started }) => {
        if (move?.kind !== 'event' || !from.matches('serving')) return;
        const { route } = from.context as Context;
        const { type, taskId, leader } = move.event as { type: string; taskId?: string; leader?: ReachableNode | null };
        // The death of etcd may be a false report, so the route stays open until another container leads.
        const hasDied = type !== 'etcd.died' && taskId === route.container;
        const mustClose = type === 'leader.changed' ? leader != null && leader.taskId !== route.container : hasDied;
        assert.equal(
          started.some(({ slot }) => slot === 'closeRoute'),
          mustClose,
        );
      },
    'the death of a Jupyter matters only if it is routed or starting':
      () =>
      ({ move, from, to, started, told }) => {
        if (move?.kind !== 'event' || move.event.type !== 'jupyter.died') return;
        const { route, leader } = from.context as Context;
        const { taskId } = move.event as unknown as { taskId: string };
        const matters = from.matches('serving') ? taskId === route.container : from.matches({ startingJupyter: 'starting' }) && taskId === leader?.taskId;
        if (!matters) return assert.deepEqual([to.value, started, told], [from.value, [], []]);
        assert.notDeepEqual(to.value, from.value);
      },
    'the route closes if Jupyter is down or misses the allowed number of probes, and not before': () => {
      let missedProbes = 0;
      return ({ from, started, answered, stopped, move, to }) => {
        if (!from.matches('serving')) missedProbes = 0;
        if (!from.matches({ serving: 'probingJupyter' }) || move?.kind === 'event') return;
        const isSilent =
          answered?.state === 'failed' ||
          stopped.some(({ slot }) => slot === 'probeJupyter') ||
          (move?.kind === 'answer' && move.output === 'unresponsive');
        missedProbes = isSilent ? missedProbes + 1 : 0;
        const isDown = move?.kind === 'answer' && move.output === 'down';
        assert.equal(
          started.some(({ slot }) => slot === 'closeRoute'),
          isDown || missedProbes >= limits.jupyterMissesToRestart,
          `${missedProbes} missed probes in ${JSON.stringify(to.value)}`,
        );
      };
    },
    'reports the current route and its epoch, whether open or closed':
      () =>
      ({ told, to }) => {
        const { route } = to.context as Context;
        for (const event of told) {
          if (event.type === 'service.exposed')
            assert.deepEqual(event, { type: 'service.exposed', taskId: route.container, epoch: route.epoch });
          if (event.type === 'service.withdrawn') assert.deepEqual([event['epoch'], route.container], [route.epoch, null]);
          if (event.type === 'service.condemn') assert.notEqual(event['taskId'], '');
        }
      },
    'a container whose Jupyter does not stop is evicted only after repeated probes fail or find it running': () => {
      let silent = 0;
      let responses = 0;
      return ({ from, to, answered, stopped, move, told }) => {
        if (!to.matches('fencingOldJupyter') || !from.matches('fencingOldJupyter')) {
          silent = 0;
          responses = 0;
        }
        const isLate = move?.kind === 'wait' && stopped.some(({ id }) => id === 'probeOldJupyter');
        if (answered?.id === 'probeOldJupyter' || isLate) {
          const hasAnswered = answered?.state === 'done';
          silent = hasAnswered ? 0 : silent + 1;
          if (hasAnswered) responses += 1;
        }
        if (!told.some(({ type }) => type === 'service.condemn') || to.matches('serving')) return;
        assert.ok(to.matches({ fencingOldJupyter: { oldJupyter: { running: 'evictingContainer' } } }), 'condemned elsewhere');
        assert.ok(
          silent >= limits.stopProbeFailures || responses > limits.stopAttempts,
          `fenced after ${silent} failed and ${responses} successful probes`,
        );
      };
    },
    'a container in which Jupyter fails to start is evicted only if Jupyter starts in another under the same load and failed nowhere else': () => {
      let failed = new Set<string>();
      let isSameLoad = true;
      return ({ from, to, told, move }) => {
        if (from.matches('serving')) isSameLoad = true;
        else if (move?.kind === 'event' && move.event.type === 'load.changed') isSameLoad = false;
        const condemned = told.filter(({ type }) => type === 'service.condemn').map(({ taskId }) => taskId as string);
        const { route, failedOn } = from.context as Context;
        failed = new Set(failedOn);
        if (to.matches('serving') && !from.matches('serving')) {
          const here = route.container ?? (to.context as Context).route.container ?? '';
          assert.deepEqual(condemned, isSameLoad && failed.size === 1 && !failed.has(here) ? [...failed] : []);
          assert.deepEqual((to.context as Context).failedOn, []);
        } else if (!to.matches('fencingOldJupyter')) assert.deepEqual(condemned, []);
      };
    },
    'a failed start is retried a fixed number of times, then with exponential backoff': () => {
      let inARow = 0;
      let pausingSinceMs: number | null = null;
      let pauseMs = 0;
      return ({ started, from, to, atMs, move }) => {
        if (move?.kind === 'event' && to.matches('fencingOldJupyter')) inARow = 0;
        if (to.matches('fencingOldJupyter') || to.matches('serving') || to.matches('openingRoute')) inARow = 0;
        const isPausing = (['awaitingNewLeader', 'failingEverywhere', 'awaitingStorage'] as const).some((leaf) => to.matches({ startingJupyter: { failingToStart: leaf } }));
        if (isPausing) {
          pausingSinceMs ??= atMs;
          pauseMs = jupyterBackoffMs(to.context as Context);
          inARow = 0;
        }
        for (const { slot } of started) {
          if (slot !== 'startJupyter') continue;
          inARow += 1;
          assert.ok(inARow <= limits.jupyterAttempts, `${inARow} consecutive attempts`);
          if (pausingSinceMs !== null && from.matches({ startingJupyter: 'failingToStart' }) && to.matches({ startingJupyter: 'starting' })) {
            assert.equal(atMs - pausingSinceMs, pauseMs);
            assert.equal(
              pauseMs,
              Math.min(limits.jupyterBackoffMaxMs, limits.jupyterBackoffMs * 2 ** ((from.context as Context).rounds - 1)),
            );
          }
        }
        if (!isPausing) pausingSinceMs = null;
      };
    },
    'a storage failure is not held against the container': () => (step) => {
      const { failure, failedOn } = step.to.context as Context;
      if (step.to.matches({ startingJupyter: 'failingToStart' }) && failure.isStorage) assert.deepEqual(failedOn, (step.from.context as Context).failedOn);
    },
    'the leadership is transferred only if Jupyter failed in one container, and never for a storage failure':
      () =>
      ({ started, to }) => {
        const { failedOn, failure, leader } = to.context as Context;
        for (const { slot, input } of started) {
          if (slot !== 'transferLeadership') continue;
          assert.deepEqual((input as { leader: ReachableNode }).leader, leader);
          assert.deepEqual([failedOn, failure.isStorage], [[leader?.taskId], false]);
        }
      },
    'a failure to start is reported with its cause':
      () =>
      ({ from, to, told }) => {
        if (!to.matches({ startingJupyter: 'failingToStart' }) || from.matches({ startingJupyter: 'failingToStart' })) return;
        const { reason } = (to.context as Context).failure;
        assert.notEqual(reason, '');
        assert.ok(told.some(({ type, fields }) => type === 'decision' && (fields as { reason?: string }).reason === reason));
      },
  },
});
