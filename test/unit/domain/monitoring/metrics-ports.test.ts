import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metricsPorts } from '../../../../src/domain/monitoring/metrics-ports.ts';
import { readSettings, requireSafeAddresses } from '../../../../src/domain/settings.ts';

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

test('api-listen cannot share a port with another listener', () => {
  const others = { metrics: '127.0.0.1:7000', standbys: '1', inspect: '127.0.0.1:7100' };
  for (const address of ['127.0.0.1', '0.0.0.0'])
    for (const port of [7000, 7001, 7002, 7100, 8888])
      assert.throws(check({ ...others, 'api-listen': `${address}:${port}` }), new RegExp(`--api-listen.* ${port}`));
  assert.throws(check({ 'api-listen': '127.0.0.1:8888' }), /--listen uses 8888/);
  for (const free of ['127.0.0.1:7003', '127.0.0.2:8888']) assert.doesNotThrow(check({ ...others, 'api-listen': free }));
});

test("the examples for metrics and api-listen do not suggest Jupyter's port", () => {
  assert.throws(check({ metrics: 'true' }), { next: /:9750/ });
  assert.throws(check({ 'api-listen': 'true' }), { next: /:7443/ });
});
