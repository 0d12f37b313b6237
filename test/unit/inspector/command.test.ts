// @tags linux
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { createWebSocketInspector } from '@statelyai/inspect';
import { createActor, createMachine } from 'xstate';
import { attachInspector } from '#inspector/attach.ts';
import { startDemo } from '../../../src/sim/demo/start.ts';
import { startLab } from '../../../src/labs/runner/live-lab.ts';
import { protocols } from '../../../src/labs/labs.ts';
import { createRecorder } from '../../support/recorder.ts';
import { manualClock, isFrame, openViewer, realClock } from './parts.ts';

const main = resolve(import.meta.dirname, '../../../src/bin/regent.ts');
const machine = createMachine({ id: 'm', initial: 'a', states: { a: { on: { go: 'b' } }, b: {} } });

interface Running {
  readonly child: ChildProcess;
  readonly urls: { readonly url: string; readonly programUrl: string };
}

async function inspect(...args: string[]): Promise<Running> {
  const child = spawn(process.execPath, [main, 'inspect', ...args, '--json'], { stdio: ['ignore', 'pipe', 'pipe'] });
  const [line] = (await once(child.stdout ?? assert.fail(), 'data')) as [Buffer];
  return { child, urls: JSON.parse(String(line)) as Running['urls'] };
}

async function stop(child: ChildProcess): Promise<unknown> {
  child.kill('SIGTERM');
  const [status] = (await once(child, 'exit')) as [number | null];
  return status;
}

const feedUrl = (url: string): string => `${url.replace(/^http/, 'ws').replace(/\?.*/, '')}feed`;
const bearer = (url: string): Record<string, string> => ({ authorization: `Bearer ${new URL(url).searchParams.get('token')}` });

test('regent inspect FILE serves a complete recording, read-only and without a cluster', async () => {
  const recorder = createRecorder({ clock: manualClock(), title: 'a run', source: 'simulation', seed: '7' });
  const actor = createActor(machine, { id: 'root', inspect: recorder.inspect });
  actor.start();
  actor.send({ type: 'go' });
  const path = join(mkdtempSync(join(tmpdir(), 'inspector-command-')), 'run.inspector.jsonl.gz');
  await recorder.write(path);
  const { child, urls } = await inspect(path);
  const viewer = await openViewer(feedUrl(urls.url), bearer(urls.url));
  const frame = await viewer.until(isFrame);
  const [hello] = viewer.messages;
  assert.ok(hello?.type === 'hello');
  assert.deepEqual([hello.live, hello.control, hello.source, hello.title, hello.run], [false, false, 'simulation', 'a run', '7']);
  assert.equal(frame.actors[0]?.snapshot.value, 'b');
  const response = await fetch(new URL('/recording', urls.url), { headers: bearer(urls.url) });
  assert.equal((await response.text()).trimEnd().split('\n').length, 3 + recorder.feed.state.seq);
  await viewer.close();
  assert.equal(await stop(child), 0);
});

test('regent inspect --programs watches programs that connect to the address that it prints', async () => {
  const { child, urls } = await inspect('--programs');
  const viewer = await openViewer(feedUrl(urls.url), bearer(urls.url));
  const inspector = createWebSocketInspector({ url: urls.programUrl });
  const actor = createActor(machine, { id: 'theirs', inspect: inspector.inspect });
  actor.start();
  const made = await viewer.until(
    (message) =>
      message.type === 'events' && message.events.some((event) => event.type === '@xstate.actor' && event.name === 'theirs') && message,
  );
  assert.equal(made.events[0]?.type, '@inspector.program');
  inspector.stop();
  actor.stop();
  await viewer.close();
  assert.equal(await stop(child), 0);
});

test('the example program in docs/guides/inspector.md appears in the inspector', async () => {
  const root = resolve(import.meta.dirname, '../../..');
  const programs = [...readFileSync(join(root, 'docs/guides/inspector.md'), 'utf8').matchAll(/```ts\n([^]*?)```/g)].map(
    ([, text = '']) => text,
  );
  assert.equal(programs.length, 1);
  const { child, urls } = await inspect('--programs');
  const viewer = await openViewer(feedUrl(urls.url), bearer(urls.url));
  const preamble = "import { createActor, createMachine } from 'xstate';\nconst machine = createMachine({ id: 'mine' });\n";
  for (const [index, text] of programs.entries()) {
    // Import the client's source, because it is not built here. A package test covers the build.
    const program = text
      .replace(/ws:[^']*/, urls.programUrl)
      .replace("'xstate-inspector'", `'${root}/packages/inspector/src/client/node.ts'`);
    const running = spawn(process.execPath, ['--input-type=module', '--eval', `${preamble}${program}`], { cwd: root, stdio: 'inherit' });
    await viewer.until(
      (message) =>
        message.type === 'events' &&
        message.events.some((event) => event.type === '@xstate.actor' && event.programId === `p${index + 1}`) &&
        message,
    );
    if (running.exitCode === null && running.kill()) await once(running, 'exit');
  }
  await viewer.close();
  assert.equal(await stop(child), 0);
});

test('a request without a valid token gets a 401 that names the command that printed the URL', async () => {
  const scenario = protocols[0]?.scenarios[0] ?? assert.fail();
  for (const [command, server] of [
    ['./regent demo', await startDemo({ speed: 0, size: 3, seed: 1, port: 0 })],
    ['./regent lab', await startLab(scenario, 0)],
  ] as const) {
    for (const search of ['', '?token=wrong']) {
      const response = await fetch(new URL(`/${search}`, server.url));
      assert.equal(response.status, 401);
      assert.match(await response.text(), new RegExp(`"${command}" prints`));
    }
    await server.close();
  }
});

test('a missing file or an invalid --watch address exits with code 2', async () => {
  for (const args of [['/nowhere/run.inspector.jsonl.gz'], ['--watch', 'http://127.0.0.1:1']]) {
    const child = spawn(process.execPath, [main, 'inspect', ...args], { stdio: 'ignore' });
    const [status] = (await once(child, 'exit')) as [number | null];
    assert.equal(status, 2, args.join(' '));
  }
});

test('if its port is in use, the inspector warns once, leaves the program running and listens when the port is free', async () => {
  const other = createServer();
  other.listen(0, '127.0.0.1');
  await once(other, 'listening');
  const { port } = other.address() as AddressInfo;
  const clock = manualClock();
  const warnings: string[] = [];
  const inspector = attachInspector({
    clock,
    run: 'r',
    title: 't',
    source: 'daemon',
    token: 'token-of-this-test',
    secrets: [],
    control: null,
    pageFolder: null,
    onTrouble: (message) => warnings.push(message),
  });
  const actor = createActor(machine, { inspect: inspector.inspect });
  actor.start();
  assert.equal(await inspector.serve('127.0.0.1', port), null);
  clock.advance(2_000);
  await new Promise((done) => realClock.after(50, () => done(undefined)));
  assert.equal(inspector.address(), null);
  actor.send({ type: 'go' });
  assert.equal(actor.getSnapshot().value, 'b');
  other.close();
  await once(other, 'close');
  while (inspector.address() === null) {
    clock.advance(2_000);
    await new Promise(setImmediate);
  }
  assert.equal(inspector.address(), `http://127.0.0.1:${port}/`);
  assert.deepEqual(warnings, [`the inspector cannot listen on 127.0.0.1:${port}, retrying`]);
  await inspector.close();
});

test("the package's command serves a recording on the given port, and refuses one that is in use", async (t) => {
  const command = resolve(import.meta.dirname, '../../../packages/inspector/src/cli.ts');
  const recording = resolve(import.meta.dirname, '../../fixtures/recordings/ebfde5d.recording.jsonl.gz');
  const holder = createServer().listen(0, '127.0.0.1').unref();
  await once(holder, 'listening');
  const { port } = holder.address() as AddressInfo;
  const firstOutput = async (): Promise<string> => {
    const child = spawn(process.execPath, [command, recording, '--port', String(port)]);
    t.after(() => void child.kill());
    return String(await Promise.race([once(child.stdout, 'data'), once(child.stderr, 'data')]));
  };
  assert.match(await firstOutput(), new RegExp(`port ${port} is in use`));
  await once(holder.close(), 'close');
  assert.equal(new URL(await firstOutput()).port, String(port));
});
