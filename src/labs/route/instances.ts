/** Bounded instances of the routing lab for exhaustive search, for the production code and for each mutant. */
import type { LabMutant } from '../engine/mutant.ts';
import type { Instance } from '../engine/search.ts';
import type { Message, World } from '../engine/world.ts';
import { isWaiting, type DaemonContext } from './daemon.machine.ts';
import { failsafeLab } from './failsafe.ts';
import type { GatewayContext } from './gateway.machine.ts';
import { containers, routeLab, storeOf, type RouteLab, type RouteOptions } from './lab.ts';
import type { RouteMessage } from './messages.ts';
import { shippedRules, type Rules } from './rules.ts';

interface Bounds {
  /** The search does not continue beyond this epoch. */
  readonly epochs: number;
  /** Number of responses per node that may be lost or late. A daemon's crash counts as one. */
  readonly lost: number;
  /** Number of times that a gateway may be killed and restarted. Default: 0. */
  readonly kills?: number;
  readonly leases: number;
}

const isWithin =
  ({ daemons, gateways }: RouteLab, { epochs, lost, kills = 0, leases }: Bounds) =>
  (world: World): boolean => {
    const stored = storeOf(world);
    if (stored.route.epoch > epochs || stored.leasesMade > leases) return false;
    return (
      daemons.every((id) => contextOf<DaemonContext>(world, id).given <= lost) &&
      gateways.every((id) => {
        const { given, lives } = contextOf<GatewayContext>(world, id);
        // A kill abandons one request on each of the two channels, which does not count against `lost`.
        return lives - 1 <= kills && given.ask + given.put - 2 * (lives - 1) <= lost;
      })
    );
  };

const leaderIn = (event: object): unknown => ('leader' in event ? event.leader : null);
const contextOf = <Context>(world: World, id: string): Context => world.nodes[id]?.context as Context;

/** One fault-free daemon, and a gateway whose requests may be delayed, lost, or executed after they timed out. */
export function gatewayInstance(options: RouteOptions, bounds: Bounds): Instance<null> {
  const lab = routeLab({ ...options, daemons: 1 });
  return {
    lab: {
      ...lab,
      outside: (world) =>
        lab.outside(world).filter(({ node, event }) => {
          if (event.type === 'leader.changed') return isMoving(contextOf(world, 'daemon'), leaderIn(event));
          if (event.type === 'crash' && (bounds.kills ?? 0) === 0) return false;
          return node !== 'daemon' || event.type === 'jupyter.done';
        }),
    },
    isWithin: isWithin(lab, bounds),
    isOnce: true,
    isPrompt: ({ type }) => type !== 'question' && type !== 'answer' && type !== 'news',
    isStale,
  };
}

/**
 * Daemons that crash, lose their lease and time out, and a gateway that eventually receives every update. A single daemon may see any
 * leader at any time. Two daemons each see a different leader.
 */
export function daemonsInstance(options: RouteOptions, bounds: Bounds): Instance<null> {
  const lab = routeLab(options);
  const isItsLeader = (node: string, leader: unknown): boolean =>
    lab.daemons.length === 1 || leader === containers[(lab.daemons.indexOf(node) + 1) % containers.length];
  return {
    lab: {
      ...lab,
      outside: (world) =>
        lab.outside(world).filter(({ node, event }) => {
          if (lab.gateways.includes(node)) return event.type === 'wake';
          if (event.type === 'leader.changed') return isItsLeader(node, leaderIn(event));
          return event.type !== 'time.passes' && event.type !== 'restart';
        }),
    },
    isWithin: isWithin(lab, bounds),
    isOnce: true,
    isPrompt: ({ type }) => type === 'question' || type === 'answer' || type === 'takeCharge',
    isStale,
  };
}

/**
 * Jupyter moves from a to b while the gateway is cut off for any length of time and then returns. The old Jupyter stops, dies with its
 * container, or keeps running. Requests to the infra etcd and proofs may be delayed without limit; the watch is silent.
 */
export function failsafeInstance(rules: Rules = shippedRules): Instance<null> {
  const lab = failsafeLab(rules);
  return {
    lab: {
      ...lab,
      outside: (world) =>
        lab.outside(world).filter(({ event }) => {
          if (event.type === 'leader.changed') return leaderIn(event) === 'b';
          return !['crash', 'lapse', 'deadline', 'unanswered'].includes(event.type);
        }),
    },
    isWithin: isWithin(lab, { epochs: 3, lost: 0, leases: 2 }),
    isOnce: true,
    isLost: ({ type }) => type === 'news',
    isPrompt: ({ type }) => type !== 'question' && type !== 'proof',
    isStale,
  };
}

/** Whether the daemon is idle with a route to another container, so that this leader change would start a move. */
function isMoving({ core }: DaemonContext, leader: unknown): boolean {
  const routed = core?.context.route.container ?? null;
  return core !== null && !isWaiting(core) && routed !== null && routed !== leader;
}

/** Whether a message can no longer have an effect: it belongs to an abandoned request, or announces a known epoch. */
function isStale(message: Message, world: World): boolean {
  const typed = message as RouteMessage;
  switch (typed.type) {
    case 'question':
      // A renewal or a report changes the store even if its sender has abandoned it.
      return typed.given < contextOf<GatewayContext>(world, typed.from).given[typed.channel] && /read|grant/.test(typed.command.type);
    case 'answer':
      return typed.given < contextOf<GatewayContext>(world, typed.to).given[typed.channel];
    case 'news':
      return typed.epoch <= contextOf<GatewayContext>(world, typed.to).following.known.epoch;
    case 'done':
    case 'refused':
      return typed.given < contextOf<DaemonContext>(world, typed.to).given;
    case 'replace':
      return typed.given < (storeOf(world).settled[typed.from] ?? 0);
    case 'readExposure':
    case 'awaitGateways':
      return typed.given < contextOf<DaemonContext>(world, typed.from).given;
    default:
      return false;
  }
}

const gateway = (name: string, about: string, breaks: string, overrides: Partial<Rules>, bounds: Bounds): LabMutant<null> => ({
  name,
  about,
  breaks,
  ...gatewayInstance({ rules: { ...shippedRules, ...overrides } }, bounds),
});

const daemons = (
  name: string,
  about: string,
  breaks: string,
  overrides: Partial<Rules>,
  count: number,
  bounds: Bounds,
): LabMutant<null> => ({
  name,
  about,
  breaks,
  ...daemonsInstance({ daemons: count, rules: { ...shippedRules, ...overrides } }, bounds),
});

const failsafe = (name: string, about: string, overrides: Partial<Rules>): LabMutant<null> => ({
  name,
  about,
  breaks: 'Latest Jupyter',
  ...failsafeInstance({ ...shippedRules, ...overrides }),
});

/** The production logic, which mutants wrap to falsify one input or one field of the state. */
const follow = shippedRules.follow;

export const routeMutants: readonly LabMutant<null>[] = [
  gateway(
    'trust-from-answer',
    'A gateway times its lease from the response instead of the request.',
    'Let Go',
    { follow: (state, input, nowMs) => follow(input.type === 'lease.kept' ? { ...state, askedMs: nowMs } : state, input, nowMs) },
    { epochs: 2, lost: 0, leases: 1 },
  ),
  gateway(
    'read-before-report',
    'A gateway reads the route before etcd has stored its report.',
    'Let Go',
    {
      follow: (state, input, nowMs) => {
        const { state: next, commands } = follow(state, input, nowMs);
        if (input.type !== 'lease.granted') return { state: next, commands };
        return { state: { ...next, phase: 'reading', standing: 'reported' }, commands: [...commands, { type: 'read' }] };
      },
    },
    { epochs: 2, lost: 0, leases: 1 },
  ),
  gateway(
    'lease-unwatched',
    'A gateway resumes from a freeze and forwards before checking its lease.',
    'Let Go',
    { isOverdue: () => false },
    { epochs: 2, lost: 0, leases: 1 },
  ),
  gateway(
    'unconfirmed',
    'A daemon proceeds before the gateways have disconnected.',
    'Let Go',
    { isClosureConfirmed: () => true },
    { epochs: 2, lost: 0, leases: 1 },
  ),
  failsafe('stale-proof', 'A gateway times a proof from the response instead of the request.', {
    follow: (state, input, nowMs) => follow(input.type === 'proof.answered' ? { ...state, provingSinceMs: nowMs } : state, input, nowMs),
  }),
  failsafe('reused-address', 'A gateway in failsafe mode does not check which container accepted a connection.', {
    admitsConnection: (_route, proof) => proof !== null,
  }),
  failsafe('unfenced', 'A daemon starts Jupyter before the old serving lease has expired.', { fencingSteps: 0 }),
  daemons('deposed-writes', 'The infra etcd accepts writes from a deposed daemon.', 'Known Exposure', { mayWrite: () => true }, 2, {
    epochs: 3,
    lost: 0,
    leases: 1,
  }),
  daemons('deposed-acts', 'A daemon acts on containers although its lease may have expired.', 'One Jupyter', { mayAct: () => true }, 2, {
    epochs: 3,
    lost: 0,
    leases: 1,
  }),
  daemons(
    'doubt-only-read',
    'After a write times out, a daemon only reads the route, so the write may still be applied later.',
    'Known Exposure',
    { isSettledByReading: false },
    1,
    { epochs: 2, lost: 1, leases: 1 },
  ),
];
