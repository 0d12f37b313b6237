/** A stored value is accepted only if every field is valid. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isCorrupt, parseHolder, parseIntent, parseCommands, readValue } from '../../../../src/adapters/store/values.ts';
import { rolloutPhases } from '../../../../src/domain/changes/rollout.ts';

const spec = { image: 'node:1', cpusMillis: 0, memMillis: 512_000 };
const badSpecs = [null, [], { ...spec, image: '' }, { ...spec, cpusMillis: -1 }, { ...spec, memMillis: 0.5 }];
const bareIntent = {
  taskId: 't',
  slot: 0,
  incarnation: 1,
  agentId: 'a',
  hostname: '',
  replaces: null,
  address: null,
  containerId: null,
  hostKeyFingerprint: null,
  etcdStarted: false,
};
const isBad = (name: string, value: unknown): boolean => isCorrupt({ key: `/regent/demo/${name}`, value: JSON.stringify(value) });

/** A valid record of each key, and invalid values for its fields. */
const records: Readonly<Record<string, readonly [valid: object, invalid: Readonly<Record<string, readonly unknown[]>>]>> = {
  orders: [
    { isPaused: true, drained: ['agent1'], size: 3, kernels: 'spread', kernelWaitsMs: { k: 60_000 }, egress: 'none' },
    {
      isPaused: ['yes', undefined],
      drained: ['agent1', [''], [1]],
      size: [0, '3'],
      kernels: ['nowhere'],
      kernelWaitsMs: [[], 1, { k: -1 }],
      egress: [1],
    },
  ],
  'intents/t': [
    { ...bareIntent, replaces: 's', address: '10.0.0.1', containerId: 'c', hostKeyFingerprint: 'f', spec, initialCluster: 't=x' },
    {
      taskId: ['', 1],
      slot: [-1, '0'],
      incarnation: [1.5],
      agentId: [''],
      hostname: [null],
      replaces: ['', undefined],
      address: [1],
      containerId: [1],
      hostKeyFingerprint: [1],
      etcdStarted: [0],
      spec: badSpecs,
      initialCluster: [1],
    },
  ],
  rollout: [
    { id: 1, from: spec, to: spec, superseded: [spec], phase: rolloutPhases[0], reason: '' },
    { id: [-1], from: badSpecs, to: badSpecs, superseded: [{}, [null]], phase: ['other'], reason: [null] },
  ],
  exposure: [{ epoch: 1, container: 't', address: '10.0.0.1', port: 8888 }, { epoch: [-1] }],
};

for (const [name, [valid, invalid]] of Object.entries(records))
  test(`${name} is corrupt if it is not a record, or if one field is invalid`, () => {
    assert.equal(isBad(name, valid), false);
    for (const value of [null, [], 'text', 7, {}]) assert.equal(isBad(name, value), true, JSON.stringify(value));
    for (const [field, values] of Object.entries(invalid))
      for (const value of values) assert.equal(isBad(name, { ...valid, [field]: value }), true, `${field}: ${JSON.stringify(value)}`);
  });

test('records of earlier releases get defaults for the fields that they lack', () => {
  assert.deepEqual(parseIntent(bareIntent), { ...bareIntent, initialCluster: null });
  assert.deepEqual(parseCommands({ isPaused: false, drained: [] }), { isPaused: false, drained: [], size: null });
});

test('names may have gaps but no duplicates, a framework id may be null, and other keys are not validated', () => {
  assert.deepEqual(
    [['a', null, null, 'b'], ['a', 'a'], [''], [1], 'a', {}].map((value) => isBad('names', value)),
    [false, true, true, true, true, true],
  );
  assert.deepEqual(
    ['id', null, '', 1].map((value) => isBad('framework-id', value)),
    [false, false, true, true],
  );
  assert.equal(isCorrupt({ key: '/regent/demo/names', value: '[' }), true);
  assert.equal(isCorrupt({ key: '/regent/demo/secrets/token', value: '[' }), false);
});

test("the lock's holder needs every field, and a decimal lease", () => {
  const holder = { daemonId: 'd', pid: 1, bootId: 'b', startTicks: '2', lease: '34' };
  assert.deepEqual(parseHolder(holder), holder);
  for (const wrong of [{ daemonId: 1 }, { pid: '1' }, { bootId: 1 }, { startTicks: 2 }, { lease: 34 }, { lease: '3a' }])
    assert.equal(parseHolder({ ...holder, ...wrong }), undefined, JSON.stringify(wrong));
  assert.equal(parseHolder(null), undefined);
});

test('an invalid value is quoted briefly, with the effect of deleting its key', () => {
  const effects = {
    daemon: /becomes active/,
    names: /hostnames/,
    exposure: /route/,
    orders: /drains/,
    rollout: /settings/,
    'intents/t': /replaced/,
    'framework-id': /new framework/,
  };
  for (const [name, next] of Object.entries(effects))
    assert.throws(() => readValue({ key: `/regent/demo/${name}`, value: 'x' }, parseHolder), { next, message: /: "x"$/ });
  assert.throws(() => readValue({ key: 'k', value: 'x'.repeat(61) }, parseHolder), {
    code: 'REGENT_STORE_CORRUPT',
    message: /: "x{60}…"$/,
  });
});
