/** The model of the daemon lease's statechart. */
import assert from 'node:assert/strict';
import type { Effect, Run, Step } from '#model-tests';
import { leaseTerms, type Lease, type LeaseResult, type LeaseTerms } from '../../../src/domain/daemon-lease.ts';
import { daemonLeaseMachine } from '../../../src/machines/lease/daemon-lease.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { describeStatechart, fieldsOf } from './statechart.ts';

/** A response arrives at once, or after a stall of this process that no timer has noticed. */
function results(lease: Pick<Lease, 'id' | 'ttlMs'>, { atMs: askedMs }: { atMs: number }, run: Run, stallsMs = [0]): LeaseResult[] {
  const { id, ttlMs } = lease;
  return stallsMs.map((stallMs) => ({ lease: { id, ttlMs, askedMs, untilMs: askedMs + ttlMs }, atMs: run.last.atMs + stallMs }));
}
const stallMs = 1_100;
const refused = { lease: null, atMs: 0 };
const granted = (effect: Effect, run: Run, stallsMs?: number[]): LeaseResult[] =>
  results({ id: `${effect.slot} at ${effect.atMs}`, ttlMs: effect.input.ttlMs }, effect, run, stallsMs);

/** What `keepAlive` may send while it runs. */
function renewals(run: Run): object[] {
  const effect = run.running.find(({ slot }) => slot === 'keepAlive');
  if (effect === undefined) return [];
  const outputs = [...results(effect.input.lease, run.last, run, [0, stallMs]), refused];
  // This one stands for many renewals during an exchange that does not finish.
  const { outgoing } = run.snapshot.context;
  if (outgoing !== null) outputs.push(...results(effect.input.lease, { atMs: outgoing.untilMs }, run));
  return [{ type: 'renewal.failed' }, ...outputs.map((output) => ({ type: 'renewal.answered', output }))];
}

/** The result that the step received from one of these actors. Those of `keepAlive` count as results of `renewLease`. */
function resultOf({ move, answered }: Step, ...slots: string[]): LeaseResult | undefined {
  if (move?.kind === 'event') return slots.includes('renewLease') ? move.event.output : undefined;
  return move?.kind === 'answer' && slots.includes(answered?.slot ?? '') ? (move.output as LeaseResult) : undefined;
}
const isAttached = ({ move, answered }: Step): boolean => move?.kind === 'answer' && answered?.slot === 'attachLock';
const starts = ({ started }: Step, slot: string): Effect | undefined => started.find((effect) => effect.slot === slot);
const toldOf = ({ told }: Step, type: string) => told.filter((event) => event.type === type);
const termsOf = ({ context }: Step): LeaseTerms => context.terms;

/** Follows the leases to which etcd may have attached the lock, from the responses alone. The last one is the newest. */
function possibleLeases(): (step: Step) => readonly Lease[] {
  let leases: readonly Lease[] = [];
  return (step) => {
    const [taken, renewed] = [resultOf(step, 'acquireLease', 'regainLease')?.lease, resultOf(step, 'renewLease')?.lease];
    if (taken) leases = [taken];
    if (renewed) leases = leases.map((lease) => (lease.id === renewed.id ? renewed : lease));
    if (resultOf(step, 'grantLease') && starts(step, 'attachLock')) leases = [...leases, resultOf(step, 'grantLease').lease];
    if (isAttached(step)) leases = leases.slice(-1);
    return leases;
  };
}

const retried = 'it is retried, and the loss of the lease is reported';

describeStatechart(daemonLeaseMachine, {
  inputs: [leaseTerms(0, true), leaseTerms(1, true), leaseTerms(0, false)],
  events: (run) => [
    ...renewals(run),
    { type: 'load.changed', isOverloaded: !run.snapshot.context.isOverloaded },
    { type: 'lock.lost', why: 'another daemon has written' },
    { type: 'keys.restored', paths: ['/regent/c/names'] },
  ],
  answers: {
    watchLock: [],
    keepAlive: [],
    acquireLease: (effect, run) => [...granted(effect, run), refused],
    regainLease: (effect, run) => [...granted(effect, run), refused],
    grantLease: (effect, run) => granted(effect, run, [0, stallMs]),
    renewLease: (effect, run) => [...results(effect.input.lease, effect, run, [0, stallMs]), refused],
  },
  goesOn: ['watchLock', 'keepAlive'],
  rests: [],
  ends: ['deposed'],
  shape: ({ terms, isOverloaded, lease, outgoing, punctualRenewals }) => [terms, isOverloaded, lease?.ttlMs, outgoing?.ttlMs, punctualRenewals],
  // A wait for the expiry also passes the timeout of an exchange, which the loss of the lease does not report.
  tells: ({ told, taken }) => !taken[0]?.includes('.length.') && told.some(({ type }) => type === 'lease.failed' || type === 'daemon.deposed'),
  silent: {
    'daemonLease.holding.length.attaching after attachTimeout': retried,
    'daemonLease.holding.length.granting after slowResponse': 'the longer lease stays valid, and the next renewal tries again',
    'daemonLease.holding.length.attaching when attachLock fails': retried,
    'daemonLease.holding.length.granting after slowResponse': 'the longer lease stays valid, and the next renewal tries again',
    'daemonLease.holding.length.granting when grantLease fails': 'the longer lease stays valid, and the next renewal tries again',
    'daemonLease.holding.renewal.renewing when keepAlive fails': retried,
    'daemonLease.holding.renewal.renewing.valid.repeatingRequest when renewLease fails': retried,
    'daemonLease.regaining.attempt.requesting when regainLease fails': retried,
  },
  laws: {
    'the daemon acts only until the last tenth of every lease to which the lock may be attached': () => {
      const follow = possibleLeases();
      return (step) => {
        const leases = follow(step);
        const untilMs = Math.min(...leases.map((lease) => lease.askedMs + 0.9 * lease.ttlMs));
        for (const { type, params } of step.did) {
          if (type !== 'holdLock') continue;
          assert.equal(params.id, leases.at(-1)?.id);
          assert.ok(Math.abs(params.untilMs - untilMs) < 0.001, `it acts until ${params.untilMs} ms instead of ${untilMs} ms`);
        }
      };
    },
    'the lock is held exactly in `holding`, and each renewal extends it': () => {
      let isHeld = false;
      return (step) => {
        for (const { type } of step.did) isHeld = type === 'holdLock';
        assert.equal(isHeld, step.to.matches('holding'));
        if (resultOf(step, 'renewLease')?.lease) assert.equal(step.did[0]?.type, 'holdLock');
      };
    },
    'the newest lease is the one that is renewed, and a repeated request restarts the renewals': () => {
      const follow = possibleLeases();
      return (step, run) => {
        const newest = follow(step).at(-1);
        const renewed = run.running.filter(({ slot }) => slot === 'keepAlive' || slot === 'renewLease');
        for (const { input } of renewed) assert.equal(input.lease.id, newest?.id);
        if (step.answered?.slot === 'renewLease' && resultOf(step, 'renewLease')?.lease) assert.ok(starts(step, 'keepAlive'));
      };
    },
    'only a taken lock is held, and the cluster is notified of it': () => (step) => {
      const [acquired, regained] = ['acquireLease', 'regainLease'].map((slot) => Number(Boolean(resultOf(step, slot)?.lease)));
      assert.deepEqual([toldOf(step, 'lease.acquired').length, fieldsOf(step, 'daemon.lease_regained').length], [acquired, regained]);
      if (step.move !== null) assert.equal(Number(step.to.matches('holding') && !step.from.matches('holding')), acquired + regained);
    },
    'an expired lease or a lost lock is given up at once': () => (step) => {
      if (resultOf(step, 'renewLease')?.lease === null) assert.ok(!step.to.matches('holding'));
      const isLost = step.move?.kind === 'event' && step.move.event.type === 'lock.lost' && step.from.matches('holding');
      if (isLost || resultOf(step, 'regainLease')?.lease === null) assert.ok(step.to.matches('deposed'));
      assert.equal(toldOf(step, 'daemon.deposed').filter(({ why }) => why !== '').length, Number(step.to.matches('deposed')));
    },
    'a lease is regained only during an overload, if the terms allow it, and for a limited time': () => {
      let expiredMs = 0;
      return (step) => {
        if (step.from.matches('holding')) expiredMs = step.atMs;
        if (!starts(step, 'regainLease')) return;
        assert.ok(step.context.isOverloaded && step.atMs - expiredMs <= limits.regainLeaseMs);
        assert.equal(starts(step, 'regainLease').input.ttlMs, termsOf(step).regainedMs);
      };
    },
    'a longer lease is exchanged after punctual renewals, but one longer than the first only after the overload': () => {
      const follow = possibleLeases();
      let punctual = 0;
      let previous: Lease | undefined;
      return (step) => {
        const { normalMs, firstMs } = termsOf(step);
        const renewal = resultOf(step, 'renewLease');
        if (resultOf(step, 'acquireLease', 'regainLease')) punctual = 0;
        if (renewal?.lease) punctual = renewal.atMs - previous.askedMs < normalMs / 3 + normalMs / 5 ? punctual + 1 : 0;
        previous = follow(step).at(-1);
        const isLong = step.from.matches({ holding: { length: 'long' } }) && previous?.ttlMs > normalMs;
        const isNeeded = step.context.isOverloaded && previous?.ttlMs > firstMs;
        const isDue = Boolean(renewal?.lease) && isLong && punctual >= limits.punctualRenewals && !isNeeded;
        if (isDue) assert.equal(starts(step, 'grantLease')?.input.ttlMs, normalMs);
        else if (starts(step, 'grantLease')) assert.ok(punctual >= limits.punctualRenewals && !isNeeded);
        if (step.to.matches({ holding: { length: 'normal' } })) assert.equal(previous?.ttlMs, normalMs);
      };
    },
    'a lease that was granted late does not replace the longer one': () => (step) => {
      const result = resultOf(step, 'grantLease');
      if (result) assert.equal(Boolean(starts(step, 'attachLock')), result.atMs - result.lease.askedMs <= termsOf(step).normalMs / 5);
    },
  },
});
