/** Tests the follower's state machine step by step, and in a model in which any response may be late, lost or an error. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { closing, initialRoute, parseRoute, type JupyterRoute, type GatewayReport } from '../../../../src/domain/jupyter/jupyter-route.ts';
import {
  askAgainMs,
  initialFollowerState,
  follow,
  isOverdue,
  reportOf,
  trustMarginMs,
  wakeAtMs,
  watchRetryMs,
  type FollowerCommand,
  type FollowerInput,
  type Following,
} from '../../../../src/domain/jupyter/route-follower.ts';
import { law } from '../../../support/laws.ts';

const ttlMs = 3_000;
const open = (epoch: number): JupyterRoute => ({ epoch, container: `c${epoch}`, address: '10.0.0.1', port: 8888 });
const closed = (epoch: number): JupyterRoute => ({ epoch, container: null });
const text = (route: JupyterRoute): string => JSON.stringify(route);

/** A follower whose etcd responses the test supplies. It requests no proofs: see failsafe.test.ts. */
class TestFollower {
  state: Following = { ...initialFollowerState('g', ttlMs, 0, parseRoute), proveAtMs: Number.POSITIVE_INFINITY };
  nowMs = 0;
  commands: readonly FollowerCommand[] = [];

  take(input: FollowerInput, atMs = this.nowMs): readonly FollowerCommand[] {
    this.nowMs = atMs;
    const { state, commands } = follow(this.state, input, atMs);
    this.state = state;
    this.commands = commands;
    return commands;
  }

  get kinds(): readonly string[] {
    return this.commands.map(({ type }) => type);
  }

  get logMessages(): readonly string[] {
    return this.commands.flatMap((command) => (command.type === 'log' ? [command.event] : []));
  }

  get report(): GatewayReport {
    return reportOf(this.state);
  }

  reported(lease = 'L1'): readonly FollowerCommand[] {
    return this.take({ type: 'report.taken', lease, report: this.state.sending?.report ?? this.report });
  }

  read(route: JupyterRoute | null, report: GatewayReport | null = this.report, atMs = this.nowMs): readonly FollowerCommand[] {
    return this.take({ type: 'key.read', value: route === null ? null : text(route), revision: '7', report }, atMs);
  }

  /** Returns a follower that is open at epoch 1 and between rounds, with its report stored. */
  static opened(): TestFollower {
    const follower = new TestFollower();
    follower.take({ type: 'time.passed' });
    follower.take({ type: 'lease.granted', lease: 'L1' });
    follower.reported();
    follower.read(open(1));
    follower.reported();
    return follower;
  }
}

describe("the route follower's state machine", () => {
  test('gets a lease, reports and reads before it opens, and then watches from the next revision', () => {
    const follower = new TestFollower();
    assert.equal(wakeAtMs(follower.state), 0);
    assert.deepEqual(follower.take({ type: 'time.passed' }), [{ type: 'grant', ttlSeconds: 3 }]);
    assert.deepEqual(follower.take({ type: 'lease.granted', lease: 'L1' }), [
      { type: 'put', lease: 'L1', report: { id: 'g', epoch: 0, state: 'closed' } },
    ]);
    assert.deepEqual(follower.reported(), [{ type: 'read' }]);
    assert.deepEqual(follower.read(open(1)), [
      { type: 'act', route: open(1) },
      { type: 'watch', fromRevision: '8' },
      { type: 'put', lease: 'L1', report: { id: 'g', epoch: 1, state: 'open' } },
    ]);
    assert.deepEqual(follower.reported(), []);
    assert.equal(wakeAtMs(follower.state), ttlMs / 4);
  });

  test('trusts its lease from the time of the request, for the TTL minus a margin', () => {
    const follower = new TestFollower();
    follower.take({ type: 'time.passed' }, 0);
    follower.take({ type: 'lease.granted', lease: 'L1' }, 500);
    follower.reported();
    follower.read(open(1));
    assert.equal(isOverdue(follower.state, ttlMs - trustMarginMs - 1), false);
    assert.equal(isOverdue(follower.state, ttlMs - trustMarginMs), true);
    follower.take({ type: 'time.passed' }, 1_300);
    follower.read(open(1), follower.report, 1_400);
    assert.deepEqual(follower.commands, [{ type: 'keepAlive', lease: 'L1' }]);
    follower.take({ type: 'lease.kept', ttlSeconds: 3 }, 2_000);
    assert.equal(isOverdue(follower.state, 1_400 + ttlMs - trustMarginMs - 1), false);
    assert.equal(isOverdue(follower.state, 1_400 + ttlMs - trustMarginMs), true);
  });

  test('wakes for the next round, the lease deadline or a pending report, whichever comes first', () => {
    const follower = TestFollower.opened();
    assert.equal(wakeAtMs(follower.state), ttlMs / 4);
    follower.take({ type: 'time.passed' }, ttlMs / 4);
    assert.deepEqual(follower.commands, [{ type: 'read' }]);
    assert.equal(wakeAtMs(follower.state), ttlMs - trustMarginMs, 'the lease deadline also applies while a request is pending');
    follower.take({ type: 'key.changed', value: text(closed(2)) });
    assert.deepEqual(follower.kinds, ['act', 'put']);
    assert.equal(wakeAtMs(follower.state), Number.POSITIVE_INFINITY);
    follower.take({ type: 'report.failed', lease: 'L1', why: 'refused' });
    assert.deepEqual(follower.logMessages, ['the report was rejected']);
    assert.equal(wakeAtMs(follower.state), ttlMs / 4 + askAgainMs);
    follower.take({ type: 'time.passed' }, ttlMs / 4 + askAgainMs - 1);
    assert.deepEqual(follower.commands, []);
    follower.take({ type: 'time.passed' }, ttlMs / 4 + askAgainMs);
    assert.deepEqual(follower.commands, [{ type: 'put', lease: 'L1', report: { id: 'g', epoch: 2, state: 'closed' } }]);
  });

  test('does nothing before the next round is due', () => {
    const follower = TestFollower.opened();
    assert.deepEqual(follower.take({ type: 'time.passed' }, ttlMs / 4 - 1), []);
  });

  test('closes exactly at the lease deadline, and reopens only after a renewal and a read', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'time.passed' }, ttlMs / 4);
    follower.take({ type: 'time.passed' }, ttlMs - trustMarginMs);
    assert.deepEqual(follower.kinds, ['act', 'log', 'put']);
    assert.deepEqual(follower.logMessages, ['closing: the lease may have expired']);
    assert.equal(follower.state.acted.container, null);
    // This read was sent before the deadline, so it must not reopen the route.
    follower.read(open(1), follower.report);
    assert.deepEqual(follower.kinds, ['keepAlive']);
    follower.take({ type: 'lease.kept', ttlSeconds: 3 });
    assert.deepEqual(follower.kinds, ['read'], 'the route is read again, because it may have changed');
    follower.read(open(1));
    assert.deepEqual(follower.state.acted, open(1));
  });

  test('retries a rejected first report, renews its lease meanwhile, and stays closed until then', () => {
    const follower = new TestFollower();
    follower.take({ type: 'time.passed' });
    follower.take({ type: 'lease.granted', lease: 'L1' });
    follower.take({ type: 'report.failed', lease: 'L1', why: 'refused' });
    follower.take({ type: 'key.changed', value: text(open(1)) });
    assert.equal(follower.state.acted.container, null);
    assert.equal(wakeAtMs(follower.state), askAgainMs);
    follower.take({ type: 'time.passed' }, askAgainMs);
    assert.deepEqual(follower.kinds, ['keepAlive', 'put']);
    follower.take({ type: 'lease.kept', ttlSeconds: 3 });
    assert.equal(follower.state.acted.container, null);
    assert.deepEqual(follower.reported(), [{ type: 'read' }]);
    follower.read(open(1));
    assert.deepEqual(follower.state.acted, open(1));
  });

  test('reads the route after a report that was stored during a renewal', () => {
    const follower = new TestFollower();
    follower.take({ type: 'time.passed' });
    follower.take({ type: 'lease.granted', lease: 'L1' });
    follower.take({ type: 'report.failed', lease: 'L1', why: 'refused' });
    follower.take({ type: 'time.passed' }, askAgainMs);
    assert.deepEqual(follower.reported(), []);
    follower.take({ type: 'lease.kept', ttlSeconds: 3 });
    assert.deepEqual(follower.commands, [{ type: 'read' }]);
  });

  test('closes immediately when its lease has expired, and ignores reports of that lease under the next', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'time.passed' }, ttlMs / 4);
    follower.read(open(1));
    follower.take({ type: 'lease.kept', ttlSeconds: 0 });
    assert.deepEqual(follower.kinds, ['act', 'log']);
    assert.deepEqual(follower.logMessages, ['the lease expired']);
    follower.take({ type: 'time.passed' }, follower.nowMs + askAgainMs);
    assert.deepEqual(follower.kinds, ['grant']);
    follower.take({ type: 'lease.granted', lease: 'L2' });
    assert.deepEqual(follower.commands, [{ type: 'put', lease: 'L2', report: { id: 'g', epoch: 1, state: 'closed' } }]);
    follower.take({ type: 'report.taken', lease: 'L1', report: follower.report });
    assert.notEqual(follower.state.phase, 'reading');
    assert.equal(follower.state.standing, 'unreported');
  });

  test('closes if a read finds its report missing, until etcd has stored it again', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'time.passed' }, ttlMs / 4);
    follower.read(open(1), null);
    assert.deepEqual(follower.kinds, ['act', 'log', 'keepAlive', 'put']);
    assert.deepEqual(follower.logMessages, ['the report is gone']);
    assert.equal(follower.state.acted.container, null);
    follower.take({ type: 'lease.kept', ttlSeconds: 3 });
    assert.deepEqual(follower.reported(), [{ type: 'read' }]);
    follower.read(open(1));
    assert.deepEqual(follower.state.acted, open(1));
  });

  test('does not treat a report as missing if it was in flight during the read', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'time.passed' }, ttlMs / 4);
    follower.take({ type: 'key.changed', value: text(open(2)) });
    follower.reported();
    follower.read(open(2), null);
    assert.deepEqual(follower.state.acted, open(2));
    assert.deepEqual(follower.kinds, ['keepAlive']);
  });

  test('sends its report again if the stored one differs', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'time.passed' }, ttlMs / 4);
    follower.read(open(1), { id: 'g', epoch: 1, state: 'closed' });
    assert.deepEqual(follower.kinds, ['keepAlive', 'put']);
    assert.deepEqual(follower.state.acted, open(1));
    const other = TestFollower.opened();
    other.take({ type: 'time.passed' }, ttlMs / 4);
    other.read(open(1), { id: 'g', epoch: 0, state: 'open' });
    assert.deepEqual(other.kinds, ['keepAlive', 'put']);
  });

  test('restarts the watch only if a read returns an epoch that the watch has not delivered', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'time.passed' }, ttlMs / 4);
    follower.read(open(1));
    assert.deepEqual(follower.kinds, ['keepAlive']);
    follower.take({ type: 'lease.kept', ttlSeconds: 3 });
    follower.take({ type: 'time.passed' }, ttlMs / 2);
    follower.read(closed(2));
    assert.deepEqual(follower.kinds, ['act', 'watch', 'keepAlive', 'put']);
  });

  test('restarts an ended watch after the next read, which it schedules early', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'watch.ended', why: 'the stream ended' }, 100);
    assert.deepEqual(follower.logMessages, ['the watch ended']);
    assert.equal(wakeAtMs(follower.state), 100 + watchRetryMs);
    follower.take({ type: 'time.passed' }, 100 + watchRetryMs);
    follower.take({ type: 'watch.ended', why: 'again' });
    follower.read(open(1));
    assert.deepEqual(follower.kinds, ['watch', 'keepAlive']);
    follower.take({ type: 'watch.ended', why: 'again' });
    follower.take({ type: 'lease.kept', ttlSeconds: 3 });
    assert.equal(wakeAtMs(follower.state), follower.nowMs + watchRetryMs);
  });

  test('does not delay an imminent round when the watch ends', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'watch.ended', why: 'the stream ended' }, ttlMs / 4 - 10);
    assert.equal(wakeAtMs(follower.state), ttlMs / 4);
  });

  test('retries a failed request after a short delay', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'time.passed' }, ttlMs / 4);
    follower.take({ type: 'ask.failed', why: 'no answer' });
    assert.deepEqual(follower.logMessages, ['the infra etcd is unreachable']);
    assert.equal(wakeAtMs(follower.state), ttlMs / 4 + askAgainMs);
    assert.deepEqual(follower.state.acted, open(1));
  });

  test('ignores older epochs, invalid values and a missing key', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'key.changed', value: text(open(5)) });
    for (const value of [text(closed(4)), 'rubbish', null]) {
      follower.take({ type: 'key.changed', value });
      assert.deepEqual(follower.state.acted, open(5), String(value));
      assert.deepEqual(follower.logMessages, value === 'rubbish' ? ['refused: the route is not signed by a daemon of this cluster'] : []);
    }
  });

  test('accepts another target under the same epoch', () => {
    const follower = TestFollower.opened();
    const other: JupyterRoute = { epoch: 1, container: 'c1', address: '10.0.0.2', port: 8888 };
    follower.take({ type: 'key.changed', value: text(other) });
    assert.deepEqual(follower.state.acted, other);
  });

  test('ignores responses to requests that it did not send', () => {
    const follower = TestFollower.opened();
    const { state } = follower;
    follower.take({ type: 'lease.granted', lease: 'L9' });
    follower.take({ type: 'lease.kept', ttlSeconds: 0 });
    follower.read(open(9));
    assert.deepEqual(follower.state, state);
  });

  test('closes and revokes its lease on stop, and ignores later input', () => {
    const follower = TestFollower.opened();
    follower.take({ type: 'stop' });
    assert.deepEqual(follower.kinds, ['act', 'revoke']);
    assert.equal(wakeAtMs(follower.state), Number.POSITIVE_INFINITY);
    assert.deepEqual(follower.take({ type: 'key.changed', value: text(open(3)) }, 9_000), []);
    const other = new TestFollower();
    assert.deepEqual(other.take({ type: 'stop' }), []);
  });
});

/**
 * A model of etcd, one gateway and a daemon. A request takes effect when it arrives; its response comes later or is lost. The daemon closes
 * the route, waits for the gateway if that has a report, and opens the next epoch.
 */
class Model {
  key: JupyterRoute = initialRoute;
  /** The epoch of the latest closure that the daemon considers confirmed. No earlier route may be served. */
  confirmed = 0;
  nowMs = 0;
  readonly leases = new Map<string, number>();
  report: { readonly report: GatewayReport; readonly lease: string } | null = null;
  follower: Following = initialFollowerState('g', ttlMs, 0, parseRoute);
  readonly #requests: FollowerCommand[] = [];
  readonly #responses: FollowerInput[] = [];
  #leaseCount = 0;
  isWatched = false;

  #standing(): GatewayReport | null {
    return this.report !== null && (this.leases.get(this.report.lease) ?? 0) > this.nowMs ? this.report.report : null;
  }

  take(input: FollowerInput): void {
    const { state, commands } = follow(this.follower, input, this.nowMs);
    this.follower = state;
    for (const command of commands) {
      if (command.type === 'watch') this.isWatched = true;
      else if (command.type !== 'act' && command.type !== 'log') this.#requests.push(command);
    }
  }

  pass(ms: number): void {
    this.nowMs += ms;
    if (wakeAtMs(this.follower) <= this.nowMs) this.take({ type: 'time.passed' });
  }

  /** Delivers the oldest request to etcd. `refused`: it has no effect. `lost`: it takes effect, but the gateway sees a failure. */
  arrive(how: 'answered' | 'lost' | 'refused'): void {
    const command = this.#requests.shift();
    if (command === undefined) return;
    const failed: FollowerInput =
      command.type === 'put' ? { type: 'report.failed', lease: command.lease, why: how } : { type: 'ask.failed', why: how };
    if (how === 'refused') return void this.#responses.push(failed);
    const answer = this.#execute(command);
    this.#responses.push(how === 'lost' || answer === null ? failed : answer);
  }

  answer(): void {
    const input = this.#responses.shift();
    if (input !== undefined) this.take(input);
  }

  #execute(command: FollowerCommand): FollowerInput | null {
    switch (command.type) {
      case 'grant': {
        const lease = `L${++this.#leaseCount}`;
        this.leases.set(lease, this.nowMs + ttlMs);
        return { type: 'lease.granted', lease };
      }
      case 'keepAlive': {
        const lives = (this.leases.get(command.lease) ?? 0) > this.nowMs;
        if (lives) this.leases.set(command.lease, this.nowMs + ttlMs);
        return { type: 'lease.kept', ttlSeconds: lives ? ttlMs / 1000 : 0 };
      }
      case 'put':
        if ((this.leases.get(command.lease) ?? 0) <= this.nowMs) return null;
        this.report = command;
        return { type: 'report.taken', lease: command.lease, report: command.report };
      case 'read':
        return { type: 'key.read', value: text(this.key), revision: '1', report: this.#standing() };
      default:
        return null;
    }
  }

  daemon(): void {
    if (this.key.container !== null) this.key = closed(this.key.epoch + 1);
    else {
      const standing = this.#standing();
      if (standing !== null && standing.epoch < this.key.epoch) return;
      this.confirmed = this.key.epoch;
      this.key = open(this.key.epoch + 1);
    }
    if (this.isWatched) this.#watchEvents.push(text(this.key));
  }
  readonly #watchEvents: string[] = [];

  /** Delivers the oldest pending watch event. The watch may lag by any amount. */
  tell(): void {
    const value = this.#watchEvents.shift();
    if (value !== undefined) this.take({ type: 'key.changed', value });
  }

  check(): void {
    const { acted } = this.follower;
    if (acted.container === null || isOverdue(this.follower, this.nowMs)) return;
    assert.ok(acted.epoch > this.confirmed, `epoch ${acted.epoch} is served after the closure of epoch ${this.confirmed} was confirmed`);
  }
}

const moves = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('pass' as const), ms: fc.integer({ min: 1, max: 1_200 }) }) },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('arrive' as const),
      how: fc.constantFrom('answered', 'answered', 'answered', 'lost', 'refused'),
    }),
  },
  { weight: 6, arbitrary: fc.record({ kind: fc.constant('answer' as const) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('daemon' as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('tell' as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('forget' as const) }) },
);

law(
  'no route is served after its closure was confirmed, whichever responses are late, lost or errors',
  fc.property(fc.array(moves, { minLength: 30, maxLength: 120 }), (all) => {
    const model = new Model();
    model.take({ type: 'time.passed' });
    for (const move of all) {
      if (move.kind === 'pass') model.pass(move.ms);
      else if (move.kind === 'arrive') model.arrive(move.how as 'answered');
      else if (move.kind === 'answer') model.answer();
      else if (move.kind === 'daemon') model.daemon();
      else if (move.kind === 'tell') model.tell();
      else model.take({ type: 'watch.ended', why: 'cut' });
      model.check();
    }
  }),
);

describe('a drain', () => {
  const draining = (): TestFollower => {
    const follower = TestFollower.opened();
    assert.deepEqual(follower.take({ type: 'key.changed', value: text(closing(open(1), true)) }), [{ type: 'drain', epoch: 1 }]);
    return follower;
  };

  test('confirms the closure only when the requests of its own epoch have finished', () => {
    const follower = draining();
    follower.take({ type: 'requests.drained', epoch: 0 });
    assert.deepEqual(follower.report, { id: 'g', epoch: 1, state: 'open' });
    follower.take({ type: 'requests.drained', epoch: 1 });
    assert.deepEqual([follower.kinds, follower.report], [['act', 'put'], { id: 'g', epoch: 2, state: 'closed' }]);
  });

  test('ends when the lease can no longer be trusted', () => {
    const follower = draining();
    follower.take({ type: 'time.passed' }, ttlMs - trustMarginMs);
    assert.deepEqual(follower.state.acted, closed(2));
  });

  test('does not start in failsafe mode, because the closure may have been confirmed without this gateway', () => {
    const follower = TestFollower.opened();
    follower.state = { ...follower.state, provenUntilMs: 3 * ttlMs };
    follower.take({ type: 'time.passed' }, ttlMs);
    follower.take({ type: 'lease.kept', ttlSeconds: 0 });
    follower.take({ type: 'time.passed' }, ttlMs + askAgainMs);
    follower.take({ type: 'lease.granted', lease: 'L2' });
    follower.reported('L2');
    assert.deepEqual([follower.kinds, follower.state.acted], [['read'], open(1)]);
    follower.read(closing(open(1), true));
    assert.deepEqual([follower.kinds[0], follower.state.acted], ['act', closed(2)]);
  });

  test('is cancelled by any later epoch', () => {
    for (const later of [closed(3), closing(open(3), true)]) {
      const follower = draining();
      follower.take({ type: 'key.changed', value: text(later) });
      assert.deepEqual(follower.state.acted, closed(later.epoch));
    }
  });
});
