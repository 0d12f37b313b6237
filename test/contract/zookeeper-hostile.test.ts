/**
 * Fuzzes the ZooKeeper client, both as an observer of the election and as a candidate. Malformed input must yield a typed error and keep
 * memory bounded. A failure prints the seed and the bytes.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { followLeader } from '../../src/adapters/zookeeper/follow-leader.ts';
import { RegentError } from '../../src/domain/errors.ts';
import { Election } from '../../src/stand-ins/mesos/election.ts';
import { FrameDecoder, FrameReader, maxFrameBytes, ZooKeeperWireError } from '../../src/protocols/zookeeper/wire.ts';
import { Random, mutated, seed } from './hostile/mutations.ts';
import { bytes, FakeZooKeeper, framed, int, reply, text } from './mesos-client/fake-zookeeper.ts';
import { reportTotal } from './report.ts';

const path = '/mesos';
const masterInfo = JSON.stringify({ address: { hostname: '127.0.0.1', ip: '127.0.0.1', port: 5050 }, id: 'm' });
/** The responses of a successful session, starting with the handshake. */
const corpus: readonly Buffer[] = [
  framed(int(0), int(3_000), Buffer.alloc(8, 1), bytes(Buffer.alloc(16)), Buffer.from([0])),
  reply(1, 0, int(2), text('json.info_0000000003'), text('log_replicas')),
  reply(2, 0, text(masterInfo), Buffer.alloc(68)),
  reply(-1, 0, int(4), int(3), text(path)),
  reply(-2, 0),
  reply(3, -101),
];
const counts = { frames: 0, live: 0 };

after(() =>
  reportTotal(
    `hostile bytes, ZooKeeper: ${counts.frames + counts.live} cases (${counts.frames} to the reader, ` +
      `${counts.live} to sessions), seed ${seed}`,
  ),
);

/** Parses a stream's frames as a session would. */
function readAll(stream: Buffer): void {
  for (const body of new FrameDecoder().push(stream)) {
    const reader = new FrameReader(body);
    reader.int();
    reader.long();
    if (reader.int() !== 0) continue;
    reader.texts();
    reader.version();
  }
}

test('a mutated frame is parsed or throws a ZooKeeperWireError', () => {
  const random = new Random(21);
  const rssBefore = process.memoryUsage().rss;
  for (; counts.frames < 20_000; counts.frames += 1) {
    const stream = mutated(random, corpus);
    try {
      readAll(stream);
    } catch (error) {
      if (!(error instanceof ZooKeeperWireError)) assert.fail(`seed ${seed}, ${stream.toString('hex')}: ${String(error)}`);
    }
  }
  assert.ok(process.memoryUsage().rss - rssBefore < 100 * 1024 * 1024);
});

test('an invalid frame length is rejected before the frame arrives', () => {
  for (const length of [-1, -(2 ** 31), maxFrameBytes + 1, 2 ** 31 - 1])
    assert.throws(() => [...new FrameDecoder().push(int(length))], ZooKeeperWireError, String(length));
});

describe('sessions whose responses are mutated', { concurrency: 1 }, () => {
  const zookeeper = new FakeZooKeeper(path, { 'json.info_0000000001': masterInfo });
  const random = new Random(22);
  let proxy: Server;
  let address = '';
  /** The mutated responses of the current batch of sessions. */
  const mutations: Buffer[] = [];

  before(async () => {
    await zookeeper.start();
    const [host = '', port = ''] = zookeeper.address.split(':');
    // The proxy mutates the handshake less often, because most of the code runs only after it.
    proxy = createServer((socket) => {
      const upstream = connect({ host, port: Number(port) });
      const isHandshakeMutated = random.below(5) === 0;
      let responses = 0;
      for (const end of [socket, upstream]) end.on('error', () => undefined);
      socket.on('data', (chunk: Buffer) => upstream.write(chunk));
      upstream.on('data', (chunk: Buffer) => {
        responses += 1;
        const isMutated = responses === 1 ? isHandshakeMutated : random.below(2) === 0;
        const response = isMutated ? mutated(random, [chunk, ...corpus]) : chunk;
        if (isMutated) mutations.push(response);
        socket.write(response);
      });
      socket.on('close', () => upstream.destroy());
      upstream.on('close', () => socket.destroy());
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  });
  after(async () => {
    proxy.close();
    await zookeeper.stop();
  });

  /** A mutated response may leave a session waiting forever, so each one runs only for this long. */
  const sessionRunMs = 100;
  const batchSize = 20;
  const reproduction = (): string => `seed ${seed}, ${mutations.map((each) => each.toString('hex')).join(' ')}`;

  async function runInBatches(cases: number, runCase: () => Promise<void>): Promise<void> {
    for (let done = 0; done < cases; done += batchSize) {
      mutations.length = 0;
      await Promise.all(Array.from({ length: batchSize }, runCase));
      counts.live += batchSize;
    }
  }

  test('an observer reports a leader or fails with REGENT_ZOOKEEPER', () =>
    runInBatches(300, async () => {
      const signal = AbortSignal.timeout(sessionRunMs);
      try {
        await followLeader({ servers: [address], path, signal, timeoutMs: 1_000, onMasters: () => undefined }, (data) =>
          assert.ok(data === null || typeof data === 'string'),
        );
      } catch (error) {
        if (!(error instanceof RegentError) || error.code !== 'REGENT_ZOOKEEPER') assert.fail(`${reproduction()}: ${String(error)}`);
      }
    }));

  test('a candidate leads, waits or reports why it lost its session', () =>
    runInBatches(200, async () => {
      let why = '';
      const election = new Election({ servers: [address], path }, 1_000, JSON.parse(masterInfo) as { id: string }, {
        leads: (leader) => assert.ok(leader === null || /^http:\/\/\S+:\d+$/.test(leader.url), JSON.stringify(leader)),
        lost: (reason) => (why = reason),
      });
      await sleep(sessionRunMs);
      void election.close();
      assert.doesNotMatch(why, /undefined|not a function|is not iterable/, reproduction());
    }));
});
