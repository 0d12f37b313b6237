import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import {
  closing,
  isClosureConfirmed,
  isSameRoute,
  mayReplace,
  initialRoute,
  opening,
  parseRoute,
  parseGatewayReport,
  type JupyterRoute,
  type GatewayReport,
} from '../../../../src/domain/jupyter/jupyter-route.ts';
import { law } from '../../../support/laws.ts';

const targets = fc.record(
  { container: fc.constantFrom('a', 'b', 'c'), address: fc.constantFrom('10.0.0.1', '10.0.0.2'), port: fc.constantFrom(1, 8888, 65_535) },
  { noNullPrototype: true },
);
const epochs = fc.nat(3);
const routes: fc.Arbitrary<JupyterRoute> = fc.oneof(
  epochs.map((epoch): JupyterRoute => ({ epoch, container: null })),
  fc.tuple(epochs, targets).map(([epoch, target]): JupyterRoute => ({ epoch, ...target })),
);

describe('routes', () => {
  law(
    'can be replaced only under the next epoch, and opened only after a closure',
    fc.property(routes, routes, (stored, next) => {
      assert.equal(mayReplace(stored, next), next.epoch === stored.epoch + 1 && (stored.container === null || next.container === null));
    }),
  );

  law(
    'are closed and opened under the next epoch',
    fc.property(routes, targets, (stored, target) => {
      const closed = closing(stored);
      assert.ok(mayReplace(stored, closed));
      assert.ok(mayReplace(closed, opening(closed, target)));
      assert.deepEqual(opening(closed, target), { epoch: stored.epoch + 2, ...target });
    }),
  );

  law(
    'cannot be opened while another is open',
    fc.property(epochs, targets, targets, (epoch, one, other) => {
      assert.throws(() => opening({ epoch, ...one }, other), /still routes to/);
    }),
  );

  law(
    'survive a JSON round trip',
    fc.property(routes, (route) => {
      assert.deepEqual(parseRoute(JSON.stringify(route)), route);
    }),
  );

  law(
    'compare equal regardless of field order',
    fc.property(routes, routes, (one, other) => {
      const reversed = Object.fromEntries(Object.entries(one).toReversed()) as unknown as JupyterRoute;
      assert.ok(isSameRoute(one, reversed));
      assert.equal(isSameRoute(one, other), JSON.stringify(one) === JSON.stringify(other));
    }),
  );

  law(
    'are parsed only if they have a valid epoch, container, address and port',
    fc.property(
      fc.oneof(
        fc.string(),
        fc.json(),
        fc
          .record(
            {
              epoch: fc.anything(),
              container: fc.anything(),
              address: fc.anything(),
              port: fc.oneof(fc.integer(), fc.double(), fc.anything()),
            },
            { requiredKeys: [] },
          )
          .map((value) => JSON.stringify(value)),
        fc
          .record({
            epoch: epochs,
            container: fc.string(),
            address: fc.string(),
            port: fc.oneof(fc.constantFrom(-1, 0, 65_536, 1.5), fc.integer({ min: -2, max: 70_000 }), fc.double()),
          })
          .map((value) => JSON.stringify(value)),
      ),
      (text) => {
        const route = parseRoute(text);
        if (route === null) return;
        assert.ok(Number.isSafeInteger(route.epoch) && route.epoch >= 0);
        if (route.container === null) return;
        assert.ok(route.container !== '' && route.address !== '');
        assert.ok(Number.isInteger(route.port) && route.port > 0 && route.port < 65_536, String(route.port));
      },
    ),
  );

  test('start closed at epoch 0, and are not parsed from malformed text', () => {
    assert.deepEqual(initialRoute, { epoch: 0, container: null });
    for (const text of [
      '',
      '{',
      'null',
      '[]',
      '7',
      '{"epoch":1}',
      '{"epoch":-1,"container":null}',
      '{"epoch":1.5,"container":null}',
      '{"epoch":"1","container":null}',
    ]) {
      assert.equal(parseRoute(text), null, text);
    }
  });
});

describe('gateway reports', () => {
  const reports = fc.array(
    fc.record({ id: fc.string(), epoch: epochs, state: fc.constantFrom('open' as const, 'closed' as const) }, { noNullPrototype: true }),
  );

  law(
    'confirm a closure only when all of them have reached its epoch',
    fc.property(epochs, reports, (epoch, known) => {
      assert.equal(isClosureConfirmed(epoch, known), !known.some((report) => report.epoch < epoch));
      assert.equal(isClosureConfirmed(epoch, [...known, { id: 'late', epoch: epoch - 1, state: 'closed' }]), false);
    }),
  );

  law(
    'survive a JSON round trip, and are parsed only with a valid epoch',
    fc.property(reports, fc.json(), (known, other) => {
      for (const report of known) assert.deepEqual(parseGatewayReport(JSON.stringify(report)), report);
      const read = parseGatewayReport(other);
      if (read !== null) assert.ok(Number.isSafeInteger(read.epoch));
    }),
  );
});

/**
 * A model of the whole protocol. Daemons may be deposed without knowing it. Gateways start, stop, lose their leases and see changes after
 * any delay. A gateway is assumed to close before its lease can expire.
 */
class Model {
  key: JupyterRoute = initialRoute;
  activeDaemon = 0;
  readonly daemons = [0, 1].map(() => ({ seen: initialRoute as JupyterRoute, closedAt: null as number | null }));
  readonly gateways = [0, 1, 2].map((k) => ({
    id: String(k),
    runs: false,
    acts: initialRoute as JupyterRoute,
    report: null as GatewayReport | null,
  }));
  /** The requests that gateways forwarded, in order. */
  readonly served: { readonly container: string; readonly epoch: number }[] = [];

  /** Models the store's transaction, which checks the daemon's lease, the previous route and the epoch order. */
  #write(daemon: number, expected: JupyterRoute, next: JupyterRoute): void {
    if (daemon !== this.activeDaemon || !isSameRoute(this.key, expected) || !mayReplace(this.key, next)) return;
    assert.ok(next.epoch > this.key.epoch, 'epochs only increase');
    this.key = next;
  }

  daemon(who: number, what: number, target: { container: string; address: string; port: number }): void {
    const daemon = this.daemons[who % 2];
    if (daemon === undefined) return;
    if (what === 0) daemon.seen = this.key;
    else if (what === 1) {
      const next = closing(daemon.seen);
      this.#write(who % 2, daemon.seen, next);
      [daemon.seen, daemon.closedAt] = [next, next.epoch];
    } else if (what === 2) {
      const reports = this.gateways.flatMap(({ report }) => (report === null ? [] : [report]));
      if (daemon.closedAt !== daemon.seen.epoch || daemon.seen.container !== null || !isClosureConfirmed(daemon.closedAt, reports)) return;
      const next = opening(daemon.seen, target);
      this.#write(who % 2, daemon.seen, next);
      daemon.seen = next;
    } else this.activeDaemon = who % 2;
  }

  gateway(who: number, what: number): void {
    const gateway = this.gateways[who % 3];
    if (gateway === undefined) return;
    const { id } = gateway;
    const report = (): GatewayReport => ({ id, epoch: gateway.acts.epoch, state: gateway.acts.container === null ? 'closed' : 'open' });
    if (what === 0 && !gateway.runs) Object.assign(gateway, { runs: true, acts: initialRoute, report: { id, epoch: 0, state: 'closed' } });
    else if (what === 1 && gateway.report !== null && this.key.epoch >= gateway.acts.epoch) gateway.acts = this.key;
    else if (what === 2 && gateway.report !== null) gateway.report = report();
    else if (what === 3) Object.assign(gateway, { runs: false, acts: { epoch: gateway.acts.epoch, container: null }, report: null });
    else if (what === 4 && gateway.acts.container !== null)
      this.served.push({ container: gateway.acts.container, epoch: gateway.acts.epoch });
    const open = new Set(this.gateways.flatMap(({ acts }) => (acts.container === null ? [] : [acts.epoch])));
    assert.ok(open.size <= 1, `two routes are open at once: ${JSON.stringify(this.gateways)}`);
  }
}

law(
  'routes are served in order and never overlap, whichever daemon or gateway is deposed, late or gone',
  fc.property(
    fc.array(
      fc.oneof(
        {
          weight: 3,
          arbitrary: fc.record({
            kind: fc.constant('daemon' as const),
            who: fc.nat(1),
            what: fc.constantFrom(0, 0, 1, 1, 2, 2, 2, 3),
            target: targets,
          }),
        },
        {
          weight: 4,
          arbitrary: fc.record({
            kind: fc.constant('gateway' as const),
            who: fc.nat(2),
            what: fc.constantFrom(0, 1, 1, 2, 2, 3, 4),
            target: targets,
          }),
        },
      ),
      { maxLength: 120, size: 'max' },
    ),
    (history) => {
      const model = new Model();
      for (const { kind, who, what, target } of history) {
        if (kind === 'daemon') model.daemon(who, what, target);
        else model.gateway(who, what);
      }
      model.served.reduce((before, { epoch }) => {
        assert.ok(epoch >= before, 'a route was served after a later one');
        return epoch;
      }, 0);
    },
  ),
);
