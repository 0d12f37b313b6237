// @tags linux
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { startDemo } from '../../../../src/sim/demo/start.ts';
import { clusterIn } from '../../../../src/inspector/facts.ts';
import type { DemoCommand, FeedEvent, HelloMessage, ServerMessage } from '#inspector/feed-format.ts';
import { faults } from '../../../../src/sim/faults.ts';
import { reached } from '../../inspector/parts.ts';

/** A WebSocket client of the demo's feed that records every message. */
class Viewer {
  readonly messages: ServerMessage[] = [];
  readonly #socket: WebSocket;
  readonly #signal: AbortSignal;
  #wake: () => void = () => undefined;

  /** @param signal the test's signal, which aborts pending waits when the test times out */
  constructor(address: string, signal: AbortSignal) {
    const { port, searchParams } = new URL(address);
    this.#signal = signal;
    signal.addEventListener('abort', () => this.#wake());
    this.#socket = new WebSocket(`ws://127.0.0.1:${port}/feed`, {
      headers: { authorization: `Bearer ${searchParams.get('token') ?? ''}` },
    });
    this.#socket.on('message', (data: Buffer) => {
      this.messages.push(JSON.parse(String(data)) as ServerMessage);
      this.#wake();
    });
  }

  send(command: DemoCommand): void {
    this.#socket.send(JSON.stringify(command));
  }

  /** Waits until `select` returns a value for the messages received so far. */
  async find<T>(select: (messages: readonly ServerMessage[]) => T | undefined): Promise<T> {
    for (;;) {
      const found = select(this.messages);
      if (found !== undefined) return found;
      assert.ok(!this.#signal.aborted, `timed out; last messages: ${JSON.stringify(this.messages.slice(-5)).slice(0, 4_000)}`);
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  /** @param pattern matches the code and the fields as JSON, or the text of an injected fault */
  waitForDecision(pattern: RegExp, after = 0): Promise<FeedEvent> {
    return this.find((messages) =>
      messages
        .flatMap((message) => (message.type === 'events' ? message.events : []))
        .find(
          (event) =>
            event.seq > after &&
            event.type === '@inspector.decision' &&
            pattern.test(event.code === undefined ? event.sentence : `${event.code} ${JSON.stringify(event.fields)}`),
        ),
    );
  }

  /** Waits for `hello`. Keep the simulation paused until then, or the viewer may miss decisions. */
  waitForHello(): Promise<HelloMessage> {
    return this.find((messages) => messages.find((message) => message.type === 'hello'));
  }

  close(): void {
    this.#socket.terminate();
  }
}

test("the demo's WebSocket lists the faults, kills the leader on request and reports the recovery", async ({ signal }) => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 5, port: 0 });
  const viewer = new Viewer(demo.url, signal);
  try {
    const hello = await viewer.waitForHello();
    assert.deepEqual(
      hello.demo?.faults.map(({ name }) => name),
      faults.map(({ name }) => name),
    );
    assert.ok(hello.demo?.faults.every(({ help }) => help !== ''));
    assert.equal(hello.demo?.speed, 0);
    assert.equal(hello.control, false);
    demo.world.speed = 10;

    const { seq } = await viewer.waitForDecision(/^route\.opened .*"epoch":1\}$/);
    viewer.send({ type: 'demo.strike', id: 'one', fault: 'kill-leader' });
    const done = await viewer.find((messages) => messages.find((message) => message.type === 'demo.done' && message.id === 'one'));
    assert.match('sentence' in done ? done.sentence : '', /^SIGKILL to the leader demo-s\d-g1-i1$/);
    await viewer.waitForDecision(/^fault: SIGKILL to the leader/, seq);
    await viewer.waitForDecision(/^container\.lost .*"TASK_FAILED, killed"/, seq);
    await viewer.waitForDecision(/^route\.opened .*"demo-s\d-g1-i1","epoch":3\}$/, seq);

    viewer.send({ type: 'demo.strike', id: 'two', fault: 'earthquake' });
    const refused = await viewer.find((messages) => messages.find((message) => message.type === 'demo.refused' && message.id === 'two'));
    assert.match('why' in refused ? refused.why : '', /"earthquake" cannot be injected now/);
  } finally {
    viewer.close();
    await demo.close();
  }
});

test('a kill during an election is refused because etcd has no leader, and not for its quorum', async ({ signal }) => {
  const demo = await startDemo({ speed: 0, size: 7, seed: 5, port: 0 });
  await demo.world.pass(15_000);
  const viewer = new Viewer(demo.url, signal);
  try {
    await viewer.waitForHello();
    for (const id of ['one', 'two']) viewer.send({ type: 'demo.strike', id, fault: 'kill-leader' });
    const { why } = await viewer.find((messages) => messages.find((message) => message.type === 'demo.refused'));
    assert.match(why, /etcd has no leader/);
  } finally {
    viewer.close();
    await demo.close();
  }
});

test('a viewer sees which daemon is active, and when none is', async ({ signal }) => {
  const demo = await startDemo({ speed: 10, size: 3, seed: 5, port: 0 });
  const viewer = new Viewer(demo.url, signal);
  const { feed } = demo.world;
  const until = <T>(select: () => T): Promise<NonNullable<T>> => reached(feed, select);
  const daemons = (): readonly string[] =>
    (clusterIn(feed.state)?.daemons ?? []).map(({ id, leads }) => `${id} ${leads ? 'leads' : 'stands by'}`);
  const known = (): object => {
    const { whole, containers = {} } = clusterIn(feed.state) ?? {};
    return { whole, containers: Object.keys(containers).length };
  };
  try {
    await viewer.waitForHello();
    await until(() => clusterIn(feed.state)?.whole === true);
    assert.deepEqual(daemons(), ['daemon-1 leads']);

    viewer.send({ type: 'demo.strike', id: 'one', fault: 'second-daemon' });
    const both = await until(() => daemons().join() === 'daemon-1 leads,daemon-2 stands by' && known());
    assert.deepEqual(both, { whole: true, containers: 3 }, 'the empty state of the standby does not hide the containers');
    await until(() => daemons().length === 1);

    viewer.send({ type: 'demo.strike', id: 'two', fault: 'kill-daemon' });
    const none = await until(() => daemons().length === 0 && known());
    assert.deepEqual(none, { whole: false, containers: 3 }, 'the last known containers are still shown');
    await until(() => clusterIn(feed.state)?.whole === true);
    assert.match(daemons().join(), /^daemon-\d leads$/);
  } finally {
    viewer.close();
    await demo.close();
  }
});

test('the cluster also forms at real-time speed, when the next timer is often more than a tick away', async ({ signal }) => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 5, port: 0 });
  const viewer = new Viewer(demo.url, signal);
  try {
    await viewer.waitForHello();
    demo.world.speed = 1;
    await viewer.waitForDecision(/^route\.opened .*"epoch":1\}$/);
  } finally {
    viewer.close();
    await demo.close();
  }
});

test('speed 0 stops the virtual clock, and all viewers are notified', async ({ signal }) => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 6, port: 0 });
  const [one, other] = [new Viewer(demo.url, signal), new Viewer(demo.url, signal)];
  try {
    await Promise.all([one, other].map((viewer) => viewer.waitForHello()));
    demo.world.speed = 10;
    await one.waitForDecision(/^leader\.elected/);
    one.send({ type: 'demo.setSpeed', id: 'a', speed: 0 });
    const stopped = await other.find((messages) => messages.find((message) => message.type === 'demo.speed'));
    assert.equal(stopped.speed, 0);
    const pausedAtMs = demo.world.clock.now();
    one.send({ type: 'demo.setSpeed', id: 'b', speed: 3 });
    const refused = await one.find((messages) => messages.find((message) => message.type === 'demo.refused' && message.id === 'b'));
    assert.match('why' in refused ? refused.why : '', /0, 1, 10/);
    assert.equal(demo.world.clock.now(), pausedAtMs);
  } finally {
    one.close();
    other.close();
    await demo.close();
  }
});

test('Ctrl-C stops a demo with exit code 0 and nothing on stderr', async () => {
  const main = join(import.meta.dirname, '../../../../src/bin/regent.ts');
  const child = spawn(process.execPath, [main, 'demo', '--json'], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { PATH: process.env['PATH'] },
  });
  let errorOutput = '';
  child.stderr.on('data', (chunk: Buffer) => (errorOutput += String(chunk)));
  const [line] = (await once(createInterface(child.stdout), 'line')) as [string];
  assert.match((JSON.parse(line) as { url: string }).url, /^http:\/\/127\.0\.0\.1:\d+\/\?token=[0-9a-f]{32}$/);
  child.kill('SIGINT');
  const [status] = (await once(child, 'exit')) as [number];
  assert.deepEqual([status, errorOutput], [0, '']);
});

test('a demo keeps running after its stderr is closed', async () => {
  const main = join(import.meta.dirname, '../../../../src/bin/regent.ts');
  const child = spawn(process.execPath, [main, 'demo'], { stdio: ['ignore', 'pipe', 'pipe'], env: { PATH: process.env['PATH'] } });
  child.stderr.destroy();
  await once(createInterface(child.stdout), 'line');
  child.kill('SIGINT');
  const [status] = (await once(child, 'exit')) as [number];
  assert.equal(status, 0);
});

test('an invalid speed or node count exits with code 2', async () => {
  const { main } = await import('../../../../src/cli/command-line.ts');
  assert.equal(await main(['demo', '--speed', '3']), 2);
  assert.equal(await main(['demo', '--nodes', '2']), 2);
});
