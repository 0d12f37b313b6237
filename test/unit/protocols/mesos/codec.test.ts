import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { CodecError, decode, encode, fromJson, toJson, type Message } from '../../../../src/protocols/mesos/codec.ts';
import { unknownFields } from '../../../../src/protocols/mesos/protobuf.ts';
import { mesosTypesFile, renderMesosTypes } from '../../../../tools/mesos-types.ts';
import { law } from '../../../support/laws.ts';
import { decodedStream, recordedMessages } from './recorded.ts';

const recorded = recordedMessages();
const varint = (value: bigint): number[] => (value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(value >> 7n)]);
const encodeEvent = (message: Message): Uint8Array => encode('scheduler.Event', message, 'protobuf');
const decodeEvent = (bytes: Uint8Array): Message => decode('scheduler.Event', bytes, 'protobuf');

test('the generated message types match the .proto', () => {
  assert.ok(readFileSync(mesosTypesFile, 'utf8') === renderMesosTypes(), 'outdated: run node tools/mesos-types.ts');
});

test('every recorded protobuf message is re-encoded byte for byte', () => {
  const messages = recorded.filter(({ encoding }) => encoding === 'protobuf');
  assert.ok(messages.length >= 12, `${messages.length} messages`);
  for (const { place, type, bytes } of messages) {
    assert.equal(
      Buffer.from(encode(type, decode(type, bytes, 'protobuf'), 'protobuf')).toString('hex'),
      Buffer.from(bytes).toString('hex'),
      place,
    );
  }
});

test('every recorded JSON message survives a protobuf round trip', () => {
  const messages = recorded.filter(({ encoding }) => encoding === 'json');
  assert.ok(messages.length >= 140, `${messages.length} messages`);
  for (const { place, type, bytes } of messages) {
    // One recorded call has `force`, which newer versions of Mesos have removed.
    const message = decode(type, Buffer.from(Buffer.from(bytes).toString().replace(',"force":true', '')), 'json');
    const decoded = decode(type, encode(type, message, 'protobuf'), 'protobuf');
    assert.deepEqual(withoutEmptyLists(decoded), withoutEmptyLists(message), place);
  }
});

test('the recorded protobuf stream decodes to the events that the recorder saw', () => {
  const events = recorded
    .filter(({ place }) => place.startsWith('protobuf/01-subscribe, '))
    .map(({ type, bytes }) => decode(type, bytes, 'protobuf'));
  assert.deepEqual(events, decodedStream());
});

test('unknown fields of a nested message survive in protobuf', () => {
  const known = encodeEvent({ type: 'FAILURE', failure: { agent_id: { value: 'A-1' }, status: 9 } });
  // Inside of failure.agent_id: field 900 as a varint, 901 as bytes, 902 as a fixed 64, 903 as a fixed 32, 904 as a group.
  const unknown = Buffer.from('a03801aa3803616263b13801020304050607 08bd3801020304c338a03805c438'.replaceAll(' ', ''), 'hex');
  const bytes = Buffer.from(known);
  const at = bytes.indexOf('A-1') + 3;
  const spliced = Buffer.concat([bytes.subarray(0, at), unknown, bytes.subarray(at)]);
  const grow = (offset: number): void => void (spliced[offset] = (spliced[offset] ?? 0) + unknown.length);
  grow(bytes.indexOf('A-1') - 3);
  grow(bytes.indexOf('A-1') - 5);
  const message = decodeEvent(spliced);
  assert.equal(Buffer.from(encodeEvent(message)).toString('hex').length, spliced.toString('hex').length);
  assert.deepEqual(decodeEvent(encodeEvent(message)), message);
  assert.ok(Buffer.from(encodeEvent(copyWithSpread(message))).includes(unknown));
});

test('unknown fields survive in JSON, including integers of any size', () => {
  const text = '{"type":"FAILURE","failure":{"agent_id":{"value":"A-1","later":[9007199254740993,{"x":-12345678901234567890}]}},"new":1.5}';
  assert.equal(new TextDecoder().decode(encode('scheduler.Event', decode('scheduler.Event', Buffer.from(text), 'json'), 'json')), text);
});

test('an unknown enum value stays a number', () => {
  const message: Message = { type: 'UPDATE', update: { status: { task_id: { value: 't' }, state: 99, reason: -5 } } };
  assert.deepEqual(decodeEvent(encodeEvent(message)), message);
});

test('64-bit integers keep every digit in both encodings', () => {
  for (const [given, expected] of [
    [0, 0],
    [127, 127],
    [128, 128],
    [2 ** 28, 2 ** 28],
    [31_000, 31_000],
    [2 ** 53 - 1, 2 ** 53 - 1],
    ['9007199254740993', '9007199254740993'],
    ['18446744073709551615', '18446744073709551615'],
    ['5', 5],
  ] as const) {
    const message = {
      type: 'OFFERS',
      offers: {
        offers: [
          {
            id: { value: 'o' },
            framework_id: { value: 'f' },
            agent_id: { value: 'a' },
            hostname: 'h',
            resources: [{ name: 'ports', type: 'RANGES', ranges: { range: [{ begin: given, end: given }] } }],
          },
        ],
      },
    };
    const read = (decoded: Message): unknown => (decoded as typeof message).offers.offers[0]?.resources[0]?.ranges.range[0];
    assert.deepEqual(read(decodeEvent(encodeEvent(message))), { begin: expected, end: expected });
    const json = new TextDecoder().decode(encode('scheduler.Event', message, 'json'));
    if (typeof expected === 'string') assert.ok(json.includes(`{"begin":${expected},"end":${expected}}`), json);
    assert.deepEqual(read(decode('scheduler.Event', Buffer.from(json.replaceAll(`"${given}"`, String(given))), 'json')), {
      begin: expected,
      end: expected,
    });
  }
  for (const nanoseconds of [-1, '-9223372036854775808', '9223372036854775807', -(2 ** 53 - 1)]) {
    const call = { type: 'KILL', kill: { task_id: { value: 't' }, kill_policy: { grace_period: { nanoseconds } } } };
    assert.deepEqual(decode('scheduler.Call', encode('scheduler.Call', call, 'protobuf'), 'protobuf'), call);
    assert.deepEqual(decode('scheduler.Call', encode('scheduler.Call', call, 'json'), 'json'), call);
  }
});

test('digits inside a string are not rewritten', () => {
  const text = JSON.stringify({ data: '"begin":"1234567890123456789"', begin: 'x', note: '1234567890123456789' });
  assert.equal(toJson(fromJson(text)), text);
});

test('a repeated integer field is decoded both packed and unpacked', () => {
  const check = (statuses: string): Message => {
    const http = Buffer.from(`0850${statuses}`, 'hex');
    const health = Buffer.concat([Buffer.from([0x0a, http.length]), http]);
    const task = Buffer.concat([Buffer.from('0a016e12030a01741a030a0161', 'hex'), Buffer.from([0x42, health.length]), health]);
    return decode('TaskInfo', task, 'protobuf');
  };
  const statuses = (message: Message): unknown =>
    (message as { health_check: { http: { statuses: number[] } } }).health_check.http.statuses;
  assert.deepEqual(statuses(check('20c80120ca01')), [200, 202]);
  assert.deepEqual(statuses(check('2204c801ca01')), [200, 202]);
});

test('a map may have any key', () => {
  for (const key of ['cpus', '', '__proto__', 'constructor']) {
    const limits = Object.defineProperty({}, key, { value: { value: 0.5 }, enumerable: true });
    const task = { name: 'n', task_id: { value: 't' }, agent_id: { value: 'a' }, limits };
    const decoded = decode('TaskInfo', encode('TaskInfo', task, 'protobuf'), 'protobuf') as typeof task;
    assert.deepEqual(Object.entries(decoded.limits), [[key, { value: 0.5 }]]);
    assert.equal(Object.getPrototypeOf(decoded.limits), Object.prototype);
  }
});

test('a map entry without a value is rejected if the value has a required field', () => {
  const task = Buffer.from('0a016e12030a01741a030a01617a030a016b', 'hex');
  assert.throws(() => decode('TaskInfo', task, 'protobuf'), /Value.Scalar.value is missing/);
});

for (const [what, bytes, expected] of [
  ['that ends inside a field', '0804120a0a03', /out of range/],
  ['with a field longer than itself', '08042a7f0a', /out of range/],
  ['that lacks a required field', '08042a020a00', /missing required 'task_id'/],
  ['with a varint of eleven bytes', '08ffffffffffffffffffff01', /invalid varint/],
  ['with the field number 0', '0001', /field number 0/],
  ['with an invalid wire type', '0f', /wire type 7/],
  ['with a mismatched end of a group', '9b389438', /invalid end group/],
  ['with groups nested too deeply', '9b38'.repeat(100_000), /max depth/],
  ['with too many fields', '0808'.repeat(2_000_001), /more than 2000000 fields/],
] as const) {
  test(`decoding a message ${what} throws a CodecError with the reason`, () => {
    assert.throws(
      () => decodeEvent(Buffer.from(bytes, 'hex')),
      (error) => error instanceof CodecError && expected.test(error.message),
    );
  });
}

test('messages nested more than 100 deep are neither encoded nor decoded', () => {
  const nestedId = (depth: number): Message => ({ value: 'c', ...(depth === 0 ? {} : { parent: nestedId(depth - 1) }) });
  const status = (depth: number): Message => ({
    task_id: { value: 't' },
    state: 'TASK_RUNNING',
    container_status: { container_id: nestedId(depth) },
  });
  assert.deepEqual(decode('TaskStatus', encode('TaskStatus', status(98), 'protobuf'), 'protobuf'), status(98));
  assert.throws(() => encode('TaskStatus', status(99), 'protobuf'), /max depth/);

  const field = (tag: number, body: readonly number[]): number[] => [tag, ...varint(BigInt(body.length)), ...body];
  let id = field(0x0a, [0x63]);
  for (let depth = 0; depth < 99; depth += 1) id = [...field(0x0a, [0x63]), ...field(0x12, id)];
  assert.throws(() => decode('TaskStatus', Buffer.from(field(0x6a, field(0x22, id))), 'protobuf'), /max depth/);
});

for (const [what, message, expected] of [
  ['lacks a required field', { type: 'ERROR', error: {} }, /Event.Error.message is missing/],
  ['has a string in an integer field', { type: 'FAILURE', failure: { status: 'nine' } }, /Event.Failure.status: "nine" is not an integer/],
  ['has a number that is too large', { type: 'FAILURE', failure: { status: 2 ** 31 } }, /not an integer from -2147483648 to 2147483647/],
  ['has an unknown enum name', { type: 'NEWS' }, /Event.type: "NEWS" is not one of UNKNOWN, SUBSCRIBED/],
  ['has a single message in a repeated field', { type: 'OFFERS', offers: { offers: {} } }, /Offers.offers: a message is not a list/],
] as const) {
  test(`a message that ${what} is not encoded, and the error names the field`, () => {
    assert.throws(
      () => encodeEvent(message as Message),
      (error) => error instanceof CodecError && expected.test(error.message),
    );
  });
}

law(
  'any well-formed string survives',
  fc.property(fc.array(fc.string({ unit: 'binary', maxLength: 80 }), { maxLength: 20 }), (texts) => {
    for (const text of texts.map((each) => each.toWellFormed()))
      assert.deepEqual(decodeEvent(encodeEvent({ type: 'ERROR', error: { message: text } })), { type: 'ERROR', error: { message: text } });
  }),
);

law(
  'any bytes survive as base64',
  fc.property(fc.uint8Array({ maxLength: 5000, size: 'max' }), (data) => {
    const message = {
      type: 'MESSAGE',
      message: { agent_id: { value: 'a' }, executor_id: { value: 'e' }, data: Buffer.from(data).toString('base64') },
    };
    assert.deepEqual(decodeEvent(encodeEvent(message)), message);
  }),
);

test('a message is decoded from a range of a larger Uint8Array', () => {
  const message = { type: 'MESSAGE', message: { agent_id: { value: 'a' }, executor_id: { value: 'e' }, data: 'AQID' } };
  const bytes = encodeEvent(message);
  const chunk = new Uint8Array(100).fill(0x0a);
  chunk.set(bytes, 7);
  assert.deepEqual(decode('scheduler.Event', chunk.subarray(3), 'protobuf', 4, 4 + bytes.length), message);
});

test('a lone surrogate is encoded as U+FFFD', () => {
  assert.deepEqual(encodeEvent({ error: { message: '\ud800' } }), encodeEvent({ error: { message: '\ufffd' } }));
});

test('an unknown field with an overlong length prefix survives byte for byte', () => {
  const unknown = Buffer.from([0xa2, 0x06, 0x81, 0x80, 0x00, 0x2a]);
  const id = Buffer.from([0x0a, 0x01, 0x61, ...unknown]);
  const plain = encodeEvent({ type: 'FAILURE', failure: { agent_id: { value: 'a' } } });
  // The bytes are the type field, then tag and length of `failure`, then tag and length of `agent_id`.
  const bytes = Buffer.from([...plain.subarray(0, 3), 2 + id.length, plain[4] ?? 0, id.length, ...id]);
  const message = decodeEvent(bytes);
  assert.deepEqual((message as { failure: { agent_id: { value: string } } }).failure.agent_id.value, 'a');
  assert.equal(Buffer.from(encodeEvent(message)).toString('hex'), bytes.toString('hex'));
});

law(
  'any unknown field survives',
  fc.property(fc.integer({ min: 100, max: 2 ** 29 - 1 }), fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), (number, value) => {
    const bytes = Buffer.from([...encodeEvent({ type: 'HEARTBEAT' }), ...varint(BigInt(number) << 3n), ...varint(value)]);
    const message = decodeEvent(bytes);
    assert.ok(message[unknownFields as unknown as string] !== undefined);
    assert.deepEqual(Buffer.from(encodeEvent(message)), bytes);
  }),
);

/** Mesos' JSON contains empty lists, which protobuf cannot represent. */
function withoutEmptyLists(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutEmptyLists);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([, inner]) => !(Array.isArray(inner) && inner.length === 0))
      .map(([key, inner]) => [key, withoutEmptyLists(inner)]),
  );
}

/** Copies a FAILURE event as a caller would, with spread syntax. */
function copyWithSpread(message: Message): Message {
  const failure = message['failure'] as Message;
  return { ...message, failure: { ...failure, agent_id: { ...(failure['agent_id'] as Message) } } };
}
