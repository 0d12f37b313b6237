import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { startDemo } from '../../../src/cli/demo/start.ts';
import { clusterIn } from '../../../src/inspector/facts.ts';
import type { DemoCommand, FeedEvent, HelloMessage, ServerMessage } from '#inspector/feed-format.ts';
import { faults } from '../../../src/sim/faults.ts';
import { reached } from '../inspector/parts.ts';

/** A viewer of a demo: what it was told, and waiting for what it will be told. */
class Viewer {
  readonly told: ServerMessage[] = [];
  readonly #socket: WebSocket;
  readonly #signal: AbortSignal;
  #wake: () => void = () => undefined;

  /** @param signal of the test: when its time is over, nothing is waited for any more */
  constructor(address: string, signal: AbortSignal) {
    const { port, searchParams } = new URL(address);
    this.#signal = signal;
    signal.addEventListener('abort', () => this.#wake());
    this.#socket = new WebSocket(`ws://127.0.0.1:${port}/feed`, {
      headers: { authorization: `Bearer ${searchParams.get('token') ?? ''}` },
    });
    this.#socket.on('message', (data: Buffer) => {
      this.told.push(JSON.parse(String(data)) as ServerMessage);
      this.#wake();
    });
  }

  send(command: DemoCommand): void {
    this.#socket.send(JSON.stringify(command));
  }

  /** The first that is found in what was told, now or later. */
  async find<T>(look: (told: readonly ServerMessage[]) => T | undefined): Promise<T> {
    for (;;) {
      const found = look(this.told);
      if (found !== undefined) return found;
      assert.ok(!this.#signal.aborted, `it was not told: ${JSON.stringify(this.told.slice(-5)).slice(0, 4_000)}`);
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  /** @param pattern matches the code and the fields as JSON, or the text of an injected fault */
  decided(pattern: RegExp, after = 0): Promise<FeedEvent> {
    return this.find((told) =>
      told
        .flatMap((message) => (message.type === 'events' ? message.events : []))
        .find(
          (event) =>
            event.seq > after &&
            event.type === '@inspector.decision' &&
            pattern.test(event.code === undefined ? event.sentence : `${event.code} ${JSON.stringify(event.fields)}`),
        ),
    );
  }

  /** From here on it is told each decision: before, the world must stand still. */
  greeted(): Promise<HelloMessage> {
    return this.find((told) => told.find((message) => message.type === 'hello'));
  }

  close(): void {
    this.#socket.terminate();
  }
}

test("the page's socket lists the faults, strikes the leader, and tells how the daemon mends it", async ({ signal }) => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 5, port: 0 });
  const viewer = new Viewer(demo.url, signal);
  try {
    const hello = await viewer.greeted();
    assert.deepEqual(
      hello.demo?.faults.map(({ name }) => name),
      faults.map(({ name }) => name),
    );
    assert.ok(hello.demo?.faults.every(({ help }) => help !== ''));
    assert.equal(hello.demo?.speed, 0);
    assert.equal(hello.control, false);
    demo.world.speed = 10;

    const { seq } = await viewer.decided(/^route\.opened .*"epoch":1\}$/);
    viewer.send({ type: 'demo.strike', id: 'one', fault: 'kill-leader' });
    const done = await viewer.find((told) => told.find((message) => message.type === 'demo.done' && message.id === 'one'));
    assert.match('sentence' in done ? done.sentence : '', /^SIGKILL to the leader demo-s\d-g1-i1$/);
    await viewer.decided(/^fault: SIGKILL to the leader/, seq);
    await viewer.decided(/^container\.lost .*"TASK_FAILED, killed"/, seq);
    await viewer.decided(/^route\.opened .*"demo-s\d-g1-i1","epoch":3\}$/, seq);

    viewer.send({ type: 'demo.strike', id: 'two', fault: 'earthquake' });
    const refused = await viewer.find((told) => told.find((message) => message.type === 'demo.refused' && message.id === 'two'));
    assert.match('why' in refused ? refused.why : '', /"earthquake" cannot be injected now/);
  } finally {
    viewer.close();
    await demo.close();
  }
});

test('a viewer sees when no daemon is in charge, and which of several is', async ({ signal }) => {
  const demo = await startDemo({ speed: 10, size: 3, seed: 5, port: 0 });
  const viewer = new Viewer(demo.url, signal);
  const { feed } = demo.world;
  const until = <T>(look: () => T): Promise<NonNullable<T>> => reached(feed, look);
  const daemons = (): readonly string[] =>
    (clusterIn(feed.state)?.daemons ?? []).map(({ id, leads }) => `${id} ${leads ? 'leads' : 'stands by'}`);
  const known = (): object => {
    const { whole, containers = {} } = clusterIn(feed.state) ?? {};
    return { whole, containers: Object.keys(containers).length };
  };
  try {
    await viewer.greeted();
    await until(() => clusterIn(feed.state)?.whole === true);
    assert.deepEqual(daemons(), ['daemon-1 leads']);

    viewer.send({ type: 'demo.strike', id: 'one', fault: 'second-daemon' });
    const both = await until(() => daemons().join() === 'daemon-1 leads,daemon-2 stands by' && known());
    assert.deepEqual(both, { whole: true, containers: 3 }, 'what the other one does not know yet hides nothing');
    await until(() => daemons().length === 1);

    viewer.send({ type: 'demo.strike', id: 'two', fault: 'kill-daemon' });
    const none = await until(() => daemons().length === 0 && known());
    assert.deepEqual(none, { whole: false, containers: 3 }, 'they run on, as they were known last');
    await until(() => clusterIn(feed.state)?.whole === true);
    assert.match(daemons().join(), /^daemon-\d leads$/);
  } finally {
    viewer.close();
    await demo.close();
  }
});

test('at the speed of life it forms as well, though often nothing is due for longer than a tick', async ({ signal }) => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 5, port: 0 });
  const viewer = new Viewer(demo.url, signal);
  try {
    await viewer.greeted();
    demo.world.speed = 1;
    await viewer.decided(/^route\.opened .*"epoch":1\}$/);
  } finally {
    viewer.close();
    await demo.close();
  }
});

test('time stands still while the speed is 0, and all viewers are told', async ({ signal }) => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 6, port: 0 });
  const [one, other] = [new Viewer(demo.url, signal), new Viewer(demo.url, signal)];
  try {
    await Promise.all([one, other].map((viewer) => viewer.greeted()));
    demo.world.speed = 10;
    await one.decided(/^leader\.elected/);
    one.send({ type: 'demo.setSpeed', id: 'a', speed: 0 });
    const stopped = await other.find((told) => told.find((message) => message.type === 'demo.speed'));
    assert.equal(stopped.speed, 0);
    const standing = demo.world.clock.now();
    one.send({ type: 'demo.setSpeed', id: 'b', speed: 3 });
    const refused = await one.find((told) => told.find((message) => message.type === 'demo.refused' && message.id === 'b'));
    assert.match('why' in refused ? refused.why : '', /0, 1, 10/);
    assert.equal(demo.world.clock.now(), standing);
  } finally {
    one.close();
    other.close();
    await demo.close();
  }
});

test('Ctrl-C ends a demo at once, without a word of complaint', async () => {
  const main = join(import.meta.dirname, '../../../src/cli/main.ts');
  const child = spawn(process.execPath, [main, 'demo', '--json'], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { PATH: process.env['PATH'] },
  });
  let complaints = '';
  child.stderr.on('data', (chunk: Buffer) => (complaints += String(chunk)));
  const [line] = (await once(createInterface(child.stdout), 'line')) as [string];
  assert.match((JSON.parse(line) as { url: string }).url, /^http:\/\/127\.0\.0\.1:\d+\/\?token=[0-9a-f]{32}$/);
  child.kill('SIGINT');
  const [status] = (await once(child, 'exit')) as [number];
  assert.deepEqual([status, complaints], [0, '']);
});

test('a demo whose progress is read by no program any more goes on until it is ended', async () => {
  const main = join(import.meta.dirname, '../../../src/cli/main.ts');
  const child = spawn(process.execPath, [main, 'demo'], { stdio: ['ignore', 'pipe', 'pipe'], env: { PATH: process.env['PATH'] } });
  child.stderr.destroy();
  await once(createInterface(child.stdout), 'line');
  child.kill('SIGINT');
  const [status] = (await once(child, 'exit')) as [number];
  assert.equal(status, 0);
});

test('wrong options name themselves and what is allowed', async () => {
  const { main } = await import('../../../src/cli/main.ts');
  assert.equal(await main(['demo', '--speed', '3']), 2);
  assert.equal(await main(['demo', '--nodes', '2']), 2);
});
