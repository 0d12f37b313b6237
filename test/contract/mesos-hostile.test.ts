/**
 * Fuzzes the embedded master, its agent and the CNI plugin. Malformed input must yield a descriptive error, keep memory bounded, close the
 * connection and not affect other clients. Most cases call the handlers directly, and a few thousand go to real processes. REGENT_LAW_SEED
 * sets the seed.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { readRegistration, readReport, readToAgent, registerPath, reportPath } from '../../src/stand-ins/mesos/agent-protocol.ts';
import { maxBodyBytes } from '../../src/stand-ins/mesos/http.ts';
import { Master } from '../../src/stand-ins/mesos/master/master.ts';
import { answerOperator } from '../../src/stand-ins/mesos/master/operator-api.ts';
import { answerScheduler } from '../../src/stand-ins/mesos/master/scheduler-api.ts';
import { CniFailure, readCall } from '../../src/protocols/cni/call.ts';
import { config, environment } from '../unit/protocols/cni/calls.ts';
import { calls, registration, report, toAgent } from './hostile/corpus.ts';
import { Random, mutated, seed } from './hostile/mutations.ts';
import { Stream } from './mesos/client.ts';
import { Cluster } from './mesos/cluster.ts';
import { reportTotal } from './report.ts';

const json = 'application/json';
const protobuf = 'application/x-protobuf';
const counts = { master: 0, agent: 0, plugin: 0 };

/** A stand-in for `ServerResponse` that records the response. */
class FakeResponse {
  status = 0;
  headers: Readonly<Record<string, string>> = {};
  body = '';
  readonly writableLength = 0;
  readonly writableEnded = false;
  readonly destroyed = false;
  readonly #listeners: (() => void)[] = [];

  writeHead(status: number, headers: Readonly<Record<string, string>> = {}): this {
    this.status = status;
    this.headers = headers;
    return this;
  }

  write(): boolean {
    return true;
  }

  uncork(): void {}

  end(body?: Buffer | string): void {
    this.body = String(body ?? '');
  }

  on(_event: 'close', listener: () => void): void {
    this.#listeners.push(listener);
  }

  close(): void {
    for (const listener of this.#listeners) listener();
  }
}

function assertValidResponse(what: string, { status, body }: { readonly status: number; readonly body: string }, input: Buffer): void {
  const shown = (): string =>
    `${what}: ${status} ${body.slice(0, 200)} for ${JSON.stringify(input.toString('latin1').slice(0, 500))} (seed ${seed})`;
  assert.ok([200, 202, 400, 405, 406, 415, 501].includes(status), shown());
  if (status >= 400) assert.match(body, /\w+ \w+/, shown());
}

describe('malformed input to the handlers', () => {
  test('the master executes a mutated call or rejects it with a message', () => {
    const master = new Master({
      ip: '127.0.0.1',
      port: 5050,
      allocationIntervalMs: 1_000,
      agentLostAfterMs: 1_000,
      saveAgents: () => undefined,
    });
    const program = { master, version: { version: '1.12.0' }, flags: {} };
    master.agents.register({ ...registration, tasks: [] }, () => undefined);
    const random = new Random(1);
    const send = (api: 'scheduler' | 'operator', headers: Readonly<Record<string, string | undefined>>, body: Buffer): FakeResponse => {
      const response = new FakeResponse();
      const incoming = { method: 'POST', headers } as unknown as IncomingMessage;
      if (api === 'scheduler') answerScheduler(master, incoming, response as unknown as ServerResponse, body);
      else answerOperator(program, incoming, response as unknown as ServerResponse, body);
      return response;
    };
    const subscribe = (): string =>
      send(
        'scheduler',
        { 'content-type': json, accept: json },
        Buffer.from(
          JSON.stringify({
            type: 'SUBSCRIBE',
            framework_id: { value: 'f-0000' },
            subscribe: { framework_info: { user: 'root', name: 'f', id: { value: 'f-0000' }, failover_timeout: 60 } },
          }),
        ),
      ).headers['mesos-stream-id'] ?? '';
    let streamId = subscribe();
    const corpora = { scheduler: calls('scheduler.Call', 'f-0000'), operator: calls('master.Call', 'f-0000') };
    const statuses = new Map<number, number>();
    for (let round = 0; round < 60_000; round += 1) {
      const api = random.below(6) === 0 ? 'operator' : 'scheduler';
      const type = random.below(2) === 0 ? json : protobuf;
      const body = mutated(random, corpora[api][type === json ? 'json' : 'protobuf']);
      const response = send(
        api,
        {
          'content-type': type,
          accept: random.of([json, protobuf, '*/*']),
          ...(random.below(8) === 0 ? {} : { 'mesos-stream-id': streamId }),
        },
        body,
      );
      assertValidResponse(api, response, body);
      statuses.set(response.status, (statuses.get(response.status) ?? 0) + 1);
      response.close();
      // A mutated call may legitimately tear down the framework or replace its stream.
      if (master.records.frameworks.get('f-0000')?.stream?.streamId !== streamId) {
        for (const framework of master.records.frameworks.values()) master.frameworks.remove(framework);
        master.records.completedFrameworks.length = 0;
        streamId = subscribe();
      }
      counts.master += 1;
    }
    // The run proves little unless many calls are accepted and many rejected.
    for (const status of [202, 400]) assert.ok((statuses.get(status) ?? 0) > 1_000, `${status}: ${statuses.get(status)}`);
    for (const framework of master.records.frameworks.values()) master.frameworks.remove(framework);
  });

  test('a mutated message between agent and master is parsed or rejected with a message', () => {
    const random = new Random(2);
    const readers = [
      { read: readRegistration, corpus: [Buffer.from(JSON.stringify(registration))] },
      { read: readReport, corpus: [Buffer.from(JSON.stringify(report))] },
      { read: readToAgent, corpus: toAgent.map((message) => Buffer.from(JSON.stringify(message))) },
    ];
    for (let round = 0; round < 30_000; round += 1) {
      const { read, corpus } = random.of(readers);
      try {
        read(JSON.parse(mutated(random, corpus).toString('utf8')));
      } catch (error) {
        assert.ok(
          error instanceof SyntaxError || (error instanceof Error && error.constructor === Error && error.message !== ''),
          String(error),
        );
      }
      counts.agent += 1;
    }
  });

  test('a mutated CNI call yields a CNI error or only safe names', () => {
    const random = new Random(3);
    const corpus = [
      Buffer.from(JSON.stringify(config)),
      Buffer.from(JSON.stringify({ ...config, cniVersion: '1.0.0', prevResult: { cniVersion: '1.0.0', ips: [] } })),
    ];
    const values = Object.values(environment).map((value) => Buffer.from(value));
    let accepted = 0;
    for (let round = 0; round < 30_000; round += 1) {
      const variant = random.below(3);
      const variables =
        variant === 0
          ? environment
          : Object.fromEntries(
              Object.entries(environment).map(([name, value]) => [
                name,
                random.below(4) === 0 ? mutated(random, values).toString('latin1') : value,
              ]),
            );
      const input = variant === 1 ? (corpus[0] ?? Buffer.alloc(0)) : mutated(random, corpus);
      try {
        const { containerId, link, netns } = readCall(variables, input.toString('utf8'));
        assert.match(containerId, /^[a-zA-Z0-9][a-zA-Z0-9_.-]*$/);
        assert.match(link, /^[^\s/:]{1,15}$/);
        assert.doesNotMatch(netns, /[\s"'\\]/);
        accepted += 1;
      } catch (error) {
        assert.ok(error instanceof CniFailure && error.code > 0 && error.message !== '', `${String(error)} (seed ${seed}, round ${round})`);
      }
      counts.plugin += 1;
    }
    assert.ok(accepted > 300, `${accepted}`);
  });
});

/** Sends the chunks, and collects the response until the server closes the connection or `waitMs` passes. */
function sendRaw(
  port: number,
  chunks: readonly Buffer[],
  isEnded: boolean,
  waitMs = 10_000,
): Promise<{ readonly text: string; readonly isClosed: boolean }> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    let text = '';
    const done = (isClosed: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ text, isClosed });
    };
    const timer = setTimeout(() => done(false), waitMs);
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => (text += chunk.toString('latin1')));
    socket.on('end', () => done(true));
    socket.on('error', () => done(true));
    socket.on('connect', () => {
      const next = (k: number): void => {
        const chunk = chunks[k];
        if (chunk !== undefined) socket.write(chunk, () => next(k + 1));
        else if (isEnded) socket.end();
      };
      next(0);
    });
  });
}

/** Resident memory, in bytes. */
const memoryOf = (pid: number): number => Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) * 1024;

describe('malformed input to the processes', () => {
  let cluster: Cluster;
  let stream: Stream;
  let memoryBefore = 0;
  const frameworkId = 'well-0000';

  before(async () => {
    cluster = await Cluster.start();
    const body = Buffer.from(
      JSON.stringify({
        type: 'SUBSCRIBE',
        framework_id: { value: frameworkId },
        subscribe: { framework_info: { user: 'root', name: 'well', id: { value: frameworkId }, failover_timeout: 600 } },
      }),
    );
    stream = await Stream.open(cluster.url, {
      method: 'POST',
      path: '/api/v1/scheduler',
      headers: { 'content-type': json, accept: json },
      body,
    });
    memoryBefore = memoryOf(cluster.masterPid);
  });
  after(async () => {
    stream.close();
    await cluster.end();
  });

  const port = (url: string): number => Number(new URL(url).port);
  const revive = (): Buffer => {
    const body = JSON.stringify({ type: 'REVIVE', framework_id: { value: frameworkId } });
    return Buffer.from(
      'POST /api/v1/scheduler HTTP/1.1\r\nHost: m\r\nConnection: close\r\nContent-Type: application/json\r\nMesos-Stream-Id: ' +
        `${stream.headers['mesos-stream-id']}\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
  };

  test('a call that arrives byte by byte is accepted', async () => {
    const call = revive();
    const { text } = await sendRaw(
      port(cluster.url),
      Array.from(call, (_, k) => call.subarray(k, k + 1)),
      false,
    );
    assert.match(text, /^HTTP\/1\.1 202 /);
    counts.master += call.length;
  });

  test('a call split at any byte is accepted, and one truncated there is not', async () => {
    const call = revive();
    for (let at = 1; at < call.length; at += 1) {
      const [two, cut] = await Promise.all([
        sendRaw(port(cluster.url), [call.subarray(0, at), call.subarray(at)], false),
        sendRaw(port(cluster.url), [call.subarray(0, at)], true),
      ]);
      assert.match(two.text, /^HTTP\/1\.1 202 /, `cut at ${at}`);
      assert.ok(cut.isClosed, `ended at ${at}`);
      assert.doesNotMatch(cut.text, /^HTTP\/1\.1 2/, `ended at ${at}`);
      counts.master += 2;
    }
  });

  test('mutated bodies with mismatched headers get a valid response', async () => {
    const random = new Random(4);
    const corpora = [calls('scheduler.Call', 'ill-0000'), calls('master.Call', 'ill-0000')];
    const send = (path: string, headers: Readonly<Record<string, string>>, body: Buffer): Promise<{ status: number; body: string }> =>
      new Promise((resolve, reject) => {
        const outgoing = request(
          `${cluster.url}${path}`,
          { method: 'POST', headers: { ...headers, 'content-length': String(body.length) } },
          (response) => {
            // The call was a valid SUBSCRIBE.
            if (response.headers['transfer-encoding'] === 'chunked') {
              response.destroy();
              return resolve({ status: 200, body: '' });
            }
            let text = '';
            response.on('data', (chunk) => (text += String(chunk)));
            response.on('end', () => resolve({ status: response.statusCode ?? 0, body: text }));
            return undefined;
          },
        );
        outgoing.on('error', reject);
        outgoing.end(body);
      });
    const agents = [Buffer.from(JSON.stringify(registration)), Buffer.from(JSON.stringify(report))];
    const sendOne = async (): Promise<void> => {
      const path = random.of(['/api/v1/scheduler', '/api/v1/scheduler', '/master/api/v1/scheduler', '/api/v1', registerPath, reportPath]);
      const corpus = path.startsWith('/embedded')
        ? agents
        : random.of([...corpora.map((both) => both.json), ...corpora.map((both) => both.protobuf)]);
      const body = mutated(random, corpus);
      const headers = {
        ...(random.below(10) === 0
          ? {}
          : { 'content-type': random.of([json, json, protobuf, protobuf, 'text/plain', `${json}; charset=utf-8`]) }),
        ...(random.below(10) === 0 ? {} : { accept: random.of([json, protobuf, 'text/html', '*/*']) }),
        ...(random.below(3) === 0
          ? { 'mesos-stream-id': random.of(['', 'x', '00000000-0000-0000-0000-000000000000', 'a'.repeat(4_000), '../..']) }
          : {}),
      };
      assertValidResponse(path, await send(path, headers, body), body);
      counts.master += 1;
    };
    for (let round = 0; round < 100; round += 1) await Promise.all(Array.from({ length: 10 }, sendOne));
  });

  test('malformed HTTP gets an error response, and the connection is closed', async () => {
    const random = new Random(5);
    const head = 'POST /api/v1/scheduler HTTP/1.1\r\nHost: m\r\nContent-Type: application/json\r\n';
    const cases: readonly (readonly [string | Buffer, RegExp])[] = [
      ['GARBAGE\r\n\r\n', /^HTTP\/1\.1 400 [\s\S]*Failed to parse the request/],
      [`${head}Content-Length: nonsense\r\n\r\n{}`, /^HTTP\/1\.1 400 /],
      [`${head}Content-Length: 5\r\nContent-Length: 6\r\n\r\n{}`, /^HTTP\/1\.1 400 /],
      [`${head}Transfer-Encoding: chunked\r\n\r\nzz\r\n`, /^HTTP\/1\.1 400 /],
      [`${head}Transfer-Encoding: chunked\r\nContent-Length: 2\r\n\r\n{}`, /^HTTP\/1\.1 400 /],
      [`${head}X: ${'a'.repeat(100_000)}\r\n\r\n`, /^HTTP\/1\.1 431 [\s\S]*The headers are too long/],
      [`GET / HTTP/9.9\r\n\r\n`, /^HTTP\/1\.1 400 /],
      [`${head}Content-Length: ${maxBodyBytes + 1}\r\n\r\n`, /^HTTP\/1\.1 413 [\s\S]*The body is longer than/],
    ];
    for (const target of [cluster.url, cluster.agentUrl]) {
      for (const [bytes, expected] of cases.filter(
        ([text]) => target === cluster.url || !String(text).includes(String(maxBodyBytes + 1)),
      )) {
        const { text, isClosed } = await sendRaw(port(target), [Buffer.from(bytes)], false);
        // The agent reads no request body, so it responds before it reaches an error there.
        assert.match(text, target === cluster.url ? expected : /^HTTP\/1\.1 4\d\d /);
        assert.ok(isClosed, String(bytes).slice(0, 100));
      }
      const sendGarbage = async (): Promise<void> => {
        const { text, isClosed } = await sendRaw(port(target), [random.bytes(1 + random.below(300))], true);
        assert.ok(isClosed);
        assert.match(text, /^(?:HTTP\/1\.1 4\d\d |$)/);
        counts[target === cluster.url ? 'master' : 'agent'] += 1;
      };
      for (let round = 0; round < 20; round += 1) await Promise.all(Array.from({ length: 10 }, sendGarbage));
    }
  });

  test('a chunked body is rejected once it exceeds the size limit', async () => {
    const chunk = Buffer.concat([Buffer.from('100000\r\n'), Buffer.alloc(0x100000, 0x20), Buffer.from('\r\n')]);
    const { text, isClosed } = await sendRaw(
      port(cluster.url),
      [
        Buffer.from('POST /api/v1 HTTP/1.1\r\nHost: m\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n'),
        ...Array.from({ length: 40 }, () => chunk),
      ],
      false,
    );
    assert.match(text, /^HTTP\/1\.1 413 /);
    assert.ok(isClosed);
    counts.master += 1;
  });

  test('an agent that receives malformed messages from its master registers again', async () => {
    const random = new Random(6);
    const corpus = toAgent
      .filter(({ type }) => type !== 'launch' && type !== 'endFramework')
      .map((message) => Buffer.from(JSON.stringify(message)));
    let registrations = 0;
    const rounds = 15;
    const { promise, resolve } = Promise.withResolvers<void>();
    const fakeMaster = createServer((incoming, response) => {
      incoming.resume();
      if (incoming.url !== registerPath) return void response.writeHead(202).end();
      response.writeHead(200);
      registrations += 1;
      if (registrations === rounds) response.write(Buffer.alloc(maxBodyBytes + 1, 0x20));
      else for (let k = 0; k < 50; k += 1) response.write(Buffer.concat([mutated(random, corpus), Buffer.from('\n')]));
      counts.agent += 50;
      if (registrations > rounds) resolve();
      // If all the messages happen to be valid, the agent would stay connected.
      else setTimeout(() => response.end(), 50);
      return undefined;
    });
    await new Promise<void>((listening) => void fakeMaster.listen(0, '127.0.0.1', listening));
    const agent = await cluster.startAgentOf(`http://127.0.0.1:${(fakeMaster.address() as AddressInfo).port}`);
    await promise;
    assert.equal(agent.exitCode, null);
    assert.ok(memoryOf(agent.pid ?? 0) < 400 * 1024 * 1024);
    agent.kill('SIGKILL');
    fakeMaster.close();
    fakeMaster.closeAllConnections();
  });

  test('afterwards the processes are alive, have bounded memory and serve valid clients', async () => {
    assert.ok(memoryOf(cluster.masterPid) < memoryBefore + 300 * 1024 * 1024, `${memoryBefore} became ${memoryOf(cluster.masterPid)}`);
    assert.equal((await fetch(`${cluster.url}/health`)).status, 200);
    assert.equal((await fetch(`${cluster.agentUrl}/health`)).status, 200);
    assert.equal(stream.isEnded, false);
    assert.match((await sendRaw(port(cluster.url), [revive()], false)).text, /^HTTP\/1\.1 202 /);
    const { master, agent, plugin } = counts;
    reportTotal(
      `${master + agent + plugin} hostile inputs: ${master} to the master, ${agent} to agents, ${plugin} to the CNI plugin (seed ${seed})`,
    );
    assert.ok(master + agent + plugin >= 100_000);
  });
});
