/** The infra etcd as a lab node: the route, the active daemon, and the gateways' leases and reports. */
import { enqueueActions, setup } from 'xstate';
import type { FollowerInput } from '../../domain/jupyter/route-follower.ts';
import { isSameRoute, type JupyterRoute, type GatewayReport } from '../../domain/jupyter/jupyter-route.ts';
import { speech } from '../engine/node.ts';
import { enact, type RouteMessage, type MessageOf, type Outcome } from './messages.ts';
import { leaseSteps, leaseTtlMs, shippedRules, type Rules } from './rules.ts';

interface LeasedReport {
  readonly report: GatewayReport;
  readonly lease: string;
}

export interface StoreContext {
  readonly id: string;
  readonly gateways: readonly string[];
  readonly route: JupyterRoute;
  readonly inCharge: string | null;
  /** Standby daemons, in the order in which they will become active. */
  readonly waiting: readonly string[];
  /** Time steps until each gateway lease expires. */
  readonly leases: Readonly<Record<string, number>>;
  readonly leasesMade: number;
  /** The latest report of each gateway process. */
  readonly reports: Readonly<Record<string, LeasedReport>>;
  /**
   * By daemon, its number of abandoned requests at its last read. Older writes are refused, because the read changed the key's revision.
   */
  readonly settled: Readonly<Record<string, number>>;
  /** Pending requests of daemons that wait for the gateways to confirm a closure. */
  readonly awaiting: readonly MessageOf<'awaitGateways'>[];
}

export type StoreEvent =
  | MessageOf<'question' | 'takeCharge' | 'replace' | 'readExposure' | 'awaitGateways'>
  /** The active daemon's lease expires. */
  | { readonly type: 'charge.ends' }
  | { readonly type: 'time.passes' };

const valueOf = (route: JupyterRoute): string => JSON.stringify(route);

/**
 * Executes a gateway's request.
 *
 * @returns the response, and the changes to the store
 */
function answerTo(context: StoreContext, { command, life }: MessageOf<'question'>): readonly [FollowerInput, Partial<StoreContext>] {
  const { route, leases, leasesMade, reports } = context;
  switch (command.type) {
    case 'grant': {
      const lease = `lease ${leasesMade + 1}`;
      return [
        { type: 'lease.granted', lease },
        { leases: { ...leases, [lease]: leaseSteps }, leasesMade: leasesMade + 1 },
      ];
    }
    case 'keepAlive': {
      if (leases[command.lease] === undefined) return [{ type: 'lease.kept', ttlSeconds: 0 }, {}];
      return [{ type: 'lease.kept', ttlSeconds: leaseTtlMs / 1000 }, { leases: { ...leases, [command.lease]: leaseSteps } }];
    }
    case 'put': {
      const { lease, report } = command;
      if (leases[lease] === undefined) return [{ type: 'report.failed', lease, why: 'no such lease' }, {}];
      return [{ type: 'report.taken', lease, report }, { reports: { ...reports, [life]: { report, lease } } }];
    }
    case 'read':
      return [{ type: 'key.read', value: valueOf(route), revision: '0', report: reports[life]?.report ?? null }, {}];
  }
}

function replace(rules: Rules, context: StoreContext, { from, given, expected, next }: MessageOf<'replace'>): Outcome<StoreContext> {
  const { id, route, gateways, inCharge, settled } = context;
  if (isSameRoute(route, next)) return { context: {}, messages: [{ type: 'done', from: id, to: from, given, route: next }] };
  const refusal = !rules.mayWrite(from, inCharge)
    ? `${from} is not active`
    : given < (settled[from] ?? 0)
      ? `${from} has abandoned this write`
      : !isSameRoute(route, expected) || !rules.mayReplace(route, next)
        ? `expected epoch ${expected.epoch}, found epoch ${route.epoch}`
        : null;
  if (refusal !== null) {
    return {
      context: {},
      messages: [{ type: 'refused', from: id, to: from, given, why: refusal }],
      sentences: [`${id} refuses ${from} epoch ${next.epoch}: ${refusal}.`],
    };
  }
  return {
    context: { route: next },
    messages: [
      { type: 'done', from: id, to: from, given, route: next },
      ...gateways.map((to): RouteMessage => ({ type: 'news', from: id, to, epoch: next.epoch, value: valueOf(next) })),
    ],
    sentences: [
      `Epoch ${next.epoch} is stored: ${next.container === null ? 'the route is closed' : `the route leads to ${next.container}`}.`,
    ],
  };
}

function outcomeOf(rules: Rules, context: StoreContext, event: StoreEvent): Outcome<StoreContext> {
  const { id, route, inCharge, waiting, leases, reports, awaiting } = context;
  switch (event.type) {
    case 'question': {
      const [input, changed] = answerTo(context, event);
      const { from, channel, given } = event;
      return { context: changed, messages: [{ type: 'answer', from: id, to: from, channel, given, input }] };
    }
    case 'takeCharge':
      if (inCharge !== null) return { context: { waiting: [...waiting, event.from] } };
      return { context: { inCharge: event.from }, messages: [{ type: 'charged', from: id, to: event.from, route }] };
    case 'charge.ends': {
      const [next, ...others] = waiting;
      return {
        context: { inCharge: next ?? null, waiting: others },
        messages: next === undefined ? [] : [{ type: 'charged', from: id, to: next, route }],
        sentences: [`The lease of ${inCharge} has expired${next === undefined ? '' : `, and ${next} is active`}.`],
      };
    }
    case 'replace':
      return replace(rules, context, event);
    case 'readExposure':
      return {
        context: rules.isSettledByReading ? { settled: { ...context.settled, [event.from]: event.given } } : {},
        messages: [{ type: 'done', from: id, to: event.from, given: event.given, route }],
      };
    case 'awaitGateways':
      // A new request replaces the same daemon's pending one.
      return { context: { awaiting: [...awaiting.filter(({ from }) => from !== event.from), event] } };
    case 'time.passes': {
      const living = Object.entries(leases).flatMap(([lease, left]) => (left > 1 ? [[lease, left - 1] as const] : []));
      const isLiving = (lease: string): boolean => living.some(([name]) => name === lease);
      return {
        context: {
          leases: Object.fromEntries(living),
          reports: Object.fromEntries(Object.entries(reports).filter(([, { lease }]) => isLiving(lease))),
        },
        sentences: Object.keys(leases).flatMap((lease) => (isLiving(lease) ? [] : [`${lease} has expired, which deletes its report.`])),
      };
    }
  }
}

/** Responds to the pending `awaitGateways` requests whose closure is now confirmed. */
function confirmClosures(rules: Rules, context: StoreContext): Outcome<StoreContext> {
  const reports = Object.values(context.reports).map(({ report }) => report);
  const over = context.awaiting.filter(({ epoch }) => rules.isClosureConfirmed(epoch, reports));
  return {
    context: over.length === 0 ? {} : { awaiting: context.awaiting.filter((question) => !over.includes(question)) },
    messages: over.map(({ from, given }) => ({ type: 'done', from: context.id, to: from, given, route: null })),
    sentences: over.map(({ from, epoch }) => `${from} learns that all gateways have reached epoch ${epoch}.`),
  };
}

export function storeNode(rules: Rules = shippedRules) {
  return setup({
    types: {
      context: {} as StoreContext,
      events: {} as StoreEvent,
      input: {} as Pick<StoreContext, 'id' | 'gateways' | 'route'>,
    },
    actions: {
      ...speech,
      take: enqueueActions(({ context, event, enqueue }) => {
        const executed = outcomeOf(rules, context, event);
        const followed = confirmClosures(rules, { ...context, ...executed.context });
        enact(enqueue, {
          context: { ...executed.context, ...followed.context },
          messages: [...(executed.messages ?? []), ...(followed.messages ?? [])],
          sentences: [...(executed.sentences ?? []), ...(followed.sentences ?? [])],
        });
      }),
    },
  }).createMachine({
    id: 'store',
    context: ({ input }) => ({ ...input, inCharge: null, waiting: [], leases: {}, leasesMade: 0, reports: {}, settled: {}, awaiting: [] }),
    initial: 'serving',
    states: { serving: { on: { '*': { actions: 'take' } } } },
  });
}
