/** Decodes recorded OFFERS and UPDATE events, and compares that with protobufjs alone, without the conversion to Mesos' JSON shape. */
import { decode, encode, type Encoding } from '../src/protocols/mesos/codec.ts';
import { typeOf } from '../src/protocols/mesos/schema.ts';
import { recordedEvents } from '../test/unit/protocols/mesos/recorded.ts';
import { alternate } from './alternate.ts';
import type { Row } from './run.ts';

const type = 'scheduler.Event';

export default function mesosDecode(): Promise<readonly Row[]> {
  const events = recordedEvents('OFFERS', 'UPDATE');
  const recordsIn = (encoding: Encoding): readonly Buffer[] => events.map((event) => Buffer.from(encode(type, event, encoding)));
  const [protobuf, json] = [recordsIn('protobuf'), recordsIn('json')];
  const { passMs, ratio } = alternate([
    { name: 'protobuf', pass: () => protobuf.forEach((record) => decode(type, record, 'protobuf')) },
    { name: 'json', pass: () => json.forEach((record) => decode(type, record, 'json')) },
    { name: 'protobufjs', pass: () => protobuf.forEach((record) => typeOf(type).decode(record)) },
  ]);
  const perSecond = (name: string): string => `${Math.round((events.length / (passMs[name] ?? NaN)) * 1000).toLocaleString('en')} events/s`;
  return Promise.resolve([
    { what: `protobuf, ${events.length} recorded events`, measured: perSecond('protobuf') },
    { what: 'JSON', measured: perSecond('json'), ratio: ratio('protobuf', 'json') },
    { what: 'protobufjs alone', measured: perSecond('protobufjs'), ratio: ratio('protobuf', 'protobufjs') },
  ]);
}
