import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { electionTimes } from '../../../../src/domain/etcd/election-times.ts';
import { readSettings } from '../../../../src/domain/settings.ts';
import { law } from '../../../support/laws.ts';

const auto = { heartbeatMs: 'auto', electionMs: 'auto', stallMs: undefined } as const;
const timesOf = (given: Partial<Parameters<typeof electionTimes>[0]>): readonly number[] => {
  const { heartbeatMs, electionMs } = electionTimes({ ...auto, ...given });
  return [heartbeatMs, electionMs];
};

describe("etcd's election times", () => {
  test('derive from the measured stall, within bounds, and give the reason', () => {
    const cases: readonly (readonly [stallMs: number | undefined, heartbeatMs: number, electionMs: number, because: RegExp])[] = [
      [undefined, 100, 1_000, /stall-ms is not known/],
      [0, 90, 540, /0 ms; raised to the minimum/],
      [83, 90, 540, /83 ms; raised/],
      [84, 90, 540, /84 ms$/],
      [120, 90, 720, /120 ms$/],
      [166, 99, 996, /166 ms$/],
      [167, 100, 1_000, /capped at the maximum/],
    ];
    for (const [stallMs, heartbeatMs, electionMs, because] of cases) {
      const times = electionTimes({ ...auto, stallMs });
      assert.deepEqual([times.heartbeatMs, times.electionMs], [heartbeatMs, electionMs]);
      assert.match(times.because, because);
    }
  });

  test('follow explicit settings over the measurement', () => {
    assert.deepEqual(timesOf({ heartbeatMs: 20, electionMs: 200, stallMs: 400 }), [20, 200]);
    assert.deepEqual(timesOf({ electionMs: 200, stallMs: 400 }), [20, 200]);
    assert.deepEqual(timesOf({ heartbeatMs: 20, stallMs: 100 }), [20, 600]);
    assert.deepEqual(timesOf({ heartbeatMs: 200, stallMs: 0 }), [200, 2_000]);
    assert.equal(electionTimes({ ...auto, heartbeatMs: 200, stallMs: 0 }).because, 'heartbeat-ms is set');
  });

  const orAuto = (min: number, max: number) => fc.oneof(fc.constant('auto' as const), fc.integer({ min, max }));
  law(
    'are valid for etcd under all allowed settings: at least five heartbeats, at most 50 s',
    fc.property(
      orAuto(5, 5_000),
      orAuto(25, 50_000),
      fc.option(fc.integer({ min: 0, max: 60_000 }), { nil: undefined }),
      (heartbeat, election, stallMs) => {
        try {
          readSettings([{ place: String, values: { 'heartbeat-ms': String(heartbeat), 'election-ms': String(election) } }]);
        } catch {
          return;
        }
        const { heartbeatMs, electionMs } = electionTimes({ heartbeatMs: heartbeat, electionMs: election, stallMs });
        assert.ok(Number.isInteger(heartbeatMs) && heartbeatMs >= 1, String(heartbeatMs));
        assert.ok(Number.isInteger(electionMs) && electionMs >= 5 * heartbeatMs && electionMs <= 50_000, `${heartbeatMs}/${electionMs}`);
      },
    ),
  );
});
