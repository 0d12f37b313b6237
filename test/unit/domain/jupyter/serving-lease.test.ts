/** The daemon's side of the serving lease. image/python/tests/lease/test_serving_lease.py tests the container's side with the same file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jupyterPort } from '../../../../src/domain/jupyter/jupyter-route.ts';
import {
  servingLeasePollMs,
  servingLeaseKey,
  servingLeaseMs,
  servesUntilMs,
  fencingDelayMs,
} from '../../../../src/domain/jupyter/serving-lease.ts';
import cases from '../../../fixtures/serving-lease.json' with { type: 'json' };

test('the serving lease is extended from the time of a linearizable read that names the container', () => {
  // The file has the container's notation: `''` if there is no holder, and `null` if the read failed.
  for (const { name, untilMs, askedMs, holder, expectedMs } of cases.reads)
    assert.equal(servesUntilMs(untilMs, askedMs, holder === null ? undefined : holder || null, 'own'), expectedMs, name);
});

test('a Jupyter whose lease was revoked stops before another starts, even if each clock is off by 2 %', () => {
  const slowestContainer = servingLeaseMs * 1.02;
  const fastestDaemon = fencingDelayMs * 0.98;
  assert.ok(fastestDaemon > slowestContainer);
});

test('the daemon uses the same constants as the container', () => {
  assert.deepEqual({ key: servingLeaseKey, leaseMs: servingLeaseMs, pollMs: servingLeasePollMs, jupyterPort }, cases.constants);
});
