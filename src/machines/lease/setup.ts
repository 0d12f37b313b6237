/** The context, effects and timing of the daemon lease's statechart. */
import { assign, raise, sendParent, setup } from 'xstate';
import { trustedUntilMs, type Lease, type LeaseResult, type LeaseTerms } from '../../domain/daemon-lease.ts';
import type { RegentEvent } from '../../domain/events/catalog.ts';
import { delaysOf } from '../shared/delays.ts';
import type { LeaseToCluster, LoadChanged } from '../shared/events.ts';
import type { StateMeta } from '../shared/labels.ts';
import { limits } from '../shared/limits.ts';
import { required } from '../shared/params.ts';
import { reported } from '../shared/report.ts';
import { actionSlot, callbackSlot, promiseSlot } from '../shared/slots.ts';

interface LeaseContext {
  readonly terms: LeaseTerms;
  readonly isOverloaded: boolean;
  /** The lease that is renewed. */
  readonly lease: Lease | null;
  /** During an exchange, the longer lease, to which the lock may still be attached. */
  readonly outgoing: Lease | null;
  /** The time of the latest response, from which the delays count. */
  readonly atMs: number;
  readonly punctualRenewals: number;
  /** Why the lease was lost. */
  readonly why: string;
}

type LeaseEvent =
  | LoadChanged
  | { type: 'renewal.answered'; output: LeaseResult }
  | { type: 'renewal.failed' | 'lease.renewed' | 'lease.replaced' }
  | { type: 'lock.lost'; why: string }
  | { type: 'keys.restored'; paths: string[] };

export const leaseOf = ({ lease }: Pick<LeaseResult, 'lease'>): Lease => required(lease, 'a lease');
const leasesOf = ({ lease, outgoing }: LeaseContext): readonly Lease[] => [lease, outgoing].filter((held) => held !== null);
/** The interval between renewals, also for a longer lease. */
export const everyMs = ({ terms }: LeaseContext): number => terms.normalMs / 3;
/** A response that takes longer than this is late. */
export const slowMs = ({ terms }: LeaseContext): number => terms.normalMs / 5;

export const chart = setup({
  types: { input: {} as LeaseTerms, context: {} as LeaseContext, events: {} as LeaseEvent, meta: {} as StateMeta },
  actors: {
    acquireLease: promiseSlot<LeaseResult, { ttlMs: number }>('acquireLease'),
    regainLease: promiseSlot<LeaseResult, { ttlMs: number }>('regainLease'),
    grantLease: promiseSlot<LeaseResult, { ttlMs: number }>('grantLease'),
    renewLease: promiseSlot<LeaseResult, { lease: Lease; timeoutMs: number }>('renewLease'),
    keepAlive: callbackSlot<{ lease: Lease; everyMs: number }>('keepAlive'),
    attachLock: promiseSlot<void, { id: string }>('attachLock'),
    awaitRelease: promiseSlot<void, undefined>('awaitRelease'),
    watchLock: callbackSlot<undefined>('watchLock'),
  },
  actions: {
    holdLock: actionSlot<{ id: string; untilMs: number }>('holdLock'),
    dropLock: actionSlot<undefined>('dropLock'),
    notify: sendParent((_, event: LeaseToCluster) => event),
    notifyFailure: sendParent((_, why: string): LeaseToCluster => ({ type: 'lease.failed', why })),
    report: sendParent((_, event: RegentEvent) => reported(event)),
    noteLoss: assign((_, why: string) => ({ why })),
    noteGrant: assign((_, { lease, atMs }: LeaseResult) => ({ lease, atMs, outgoing: null, punctualRenewals: 0 })),
    noteRenewal: assign(({ context }, { lease, atMs }: LeaseResult) => {
      const isPunctual = atMs - leaseOf(context).askedMs < everyMs(context) + slowMs(context);
      return { lease, atMs, punctualRenewals: isPunctual ? Math.min(context.punctualRenewals + 1, limits.punctualRenewals) : 0 };
    }),
    beginExchange: assign(({ context }, { lease, atMs }: LeaseResult) => ({ lease, atMs, outgoing: context.lease })),
    finishExchange: assign({ outgoing: null }),
    raiseRenewed: raise({ type: 'lease.renewed' }),
    raiseReplaced: raise({ type: 'lease.replaced' }),
  },
  guards: {
    hasLease: (_, { lease }: LeaseResult) => lease !== null,
    isPrompt: ({ context }, result: LeaseResult) => result.atMs - leaseOf(result).askedMs <= slowMs(context),
    hasNormalLength: ({ context }) => leaseOf(context).ttlMs === context.terms.normalMs,
    /** A lease that is longer than the first one must outlast the stalls of an overload, which punctual renewals do not rule out. */
    canShorten: ({ context }) =>
      context.punctualRenewals >= limits.punctualRenewals && !(context.isOverloaded && leaseOf(context).ttlMs > context.terms.firstMs),
    canRegain: ({ context }) => context.isOverloaded && context.terms.regainedMs !== null,
  },
  delays: {
    ...delaysOf('retryMs', 'standbyRetryMs', 'regainLeaseMs'),
    renewalOverdue: ({ context }) => Math.max(0, leaseOf(context).askedMs + everyMs(context) - context.atMs) + leaseOf(context).ttlMs / 5,
    renewalRetry: ({ context }) => everyMs(context) / 8,
    /** Leaves time for another attempt before the outgoing lease, which is no longer renewed, expires. */
    attachTimeout: ({ context }) => context.terms.normalMs,
    slowResponse: ({ context }) => slowMs(context),
    expiry: ({ context }) => Math.max(0, Math.min(...leasesOf(context).map(({ untilMs }) => untilMs)) - context.atMs),
  },
});

/** Until an exchange is confirmed, the lock may be attached to either lease, so the daemon relies on the one that ends first. */
export const holdLock = {
  type: 'holdLock',
  params: ({ context }: { context: LeaseContext }) => ({
    id: leaseOf(context).id,
    untilMs: Math.min(...leasesOf(context).map(trustedUntilMs)),
  }),
} as const;
