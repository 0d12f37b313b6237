import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metricsPorts } from '../../../src/domain/metrics-ports.ts';
import { readSettings, requireSafeAddresses } from '../../../src/domain/settings.ts';

const check = (values: Record<string, string>) => (): void => requireSafeAddresses(readSettings([{ place: String, values }]));

test('each daemon and the gateway get a metrics port', () => {
  assert.deepEqual(metricsPorts('127.0.0.1:9750', 2), { address: '127.0.0.1', daemons: [9750, 9752, 9753], gateway: 9751 });
  assert.equal(metricsPorts('off'), null);
});

test('metrics ports that do not exist or belong to another listener are refused', () => {
  assert.throws(check({ metrics: '127.0.0.1:65535' }), /highest port/);
  assert.throws(check({ metrics: '0.0.0.0:8887' }), /--listen uses 8888/);
  assert.throws(check({ metrics: '127.0.0.1:7000', standbys: '1', inspect: '127.0.0.1:7002' }), /--inspect uses 7002/);
  assert.doesNotThrow(check({ metrics: '127.0.0.2:8888' }));
});
