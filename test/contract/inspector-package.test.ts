/**
 * The inspector's package, installed by the commands of its README. The tarball that they pack is also installed beside XState 4, and
 * beside the oldest XState 5 that it supports, where its command, its client and its Vite plugin are used.
 */
import assert from 'node:assert/strict';
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { createContext, runInContext } from 'node:vm';
import { build, createServer, type Rolldown } from 'vite';
import { WebSocket } from 'ws';
import { openBrowser } from '../browser/visitor.ts';
import { isFullRun } from '../support/extent.ts';
import { installFixture, npm } from '../fixtures/install.ts';
import { until } from '../support/deadline.ts';
import { skipUnless } from '../support/prerequisites.ts';

const root = join(import.meta.dirname, '../..');
const source = join(root, 'packages/inspector');
const readme = readFileSync(join(source, 'README.md'), 'utf8');
const { name } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8')) as { readonly name: string };
/** The README's programs, by the file name in their first line. */
const programs = new Map([...readme.matchAll(/```js\n\/\/ (\S+)\n([^]*?)```/g)].map(([, file = '', text = '']) => [file, text]));
const [setUp = '', start = ''] = [...readme.matchAll(/```sh\n([^]*?)```/g)].map(([, text]) => text);
const installed = installFixture('inspector');

describe('the inspector package', { concurrency: 1 }, () => {
  const work = mkdtempSync(join(tmpdir(), 'inspector-package-'));
  const project = join(work, 'project');
  const env = { ...process.env, XDG_STATE_HOME: join(work, 'state'), NODE_OPTIONS: '' };
  const command = join(project, 'node_modules/.bin', name);
  /** The running inspector's address with its token. */
  let url = new URL('http://nowhere');
  let server: ReturnType<typeof spawn>;

  /** A new user's project, and the shell in which the README is followed. */
  const fresh = join(work, 'fresh');
  const shell = { cwd: fresh, env: { ...env, ...npmOnPath() } };
  let tarball = '';

  before(async () => {
    mkdirSync(fresh);
    await promisify(execFile)('bash', ['-ec', `npm init -y\n${setUp.replace('/path/to/regent', JSON.stringify(root))}`], shell);
    tarball = join(fresh, readdirSync(fresh).find((file) => file.endsWith('.tgz')) ?? assert.fail('nothing was packed'));
    cpSync(installed.folder, project, { recursive: true, verbatimSymlinks: true });
    npm(['install', '--offline', '--save-dev', tarball], project);
    symlinkSync(join(root, 'node_modules/vite'), join(project, 'node_modules/vite'));
    for (const [file, text] of programs) writeFileSync(join(project, file), text);
    server = spawn(process.execPath, [command, '--port', '0'], { cwd: project, env, stdio: ['ignore', 'pipe', 'inherit'] });
    const [printed] = (await once(server.stdout!, 'data')) as [Buffer];
    url = new URL(printed.toString().split('\n')[0] ?? '');
  });
  after(async () => {
    if (server?.exitCode === null && server.kill()) await once(server, 'exit');
    rmSync(work, { recursive: true });
  });

  const get = (path: string): Promise<Response> =>
    fetch(new URL(path, url), { headers: { authorization: `Bearer ${url.searchParams.get('token')}` } });
  /** Resolves to the program's stdout, and rejects if it fails. */
  const run = async (program: string, args: readonly string[], more: Readonly<Record<string, string>> = {}): Promise<string> =>
    (await promisify(execFile)(program, args, { cwd: project, env: { ...env, ...more }, timeout: 120_000 })).stdout;
  type Line = { readonly type: string; readonly [key: string]: unknown };
  const linesOf = (text: string): readonly Line[] =>
    text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Line);
  /** Waits until this program and its lamp are recorded. On a busy machine, events from before the connection may be missing. */
  const untilRecorded = (label: string, recording: () => Promise<Response> = () => get('/recording')): Promise<unknown> =>
    until(`the lamp of ${label} is recorded`, async () => {
      const text = await (await recording()).text();
      const programs = linesOf(text).flatMap(({ type, program }) =>
        type === '@inspector.program' ? (program as { id: string; label: string }) : [],
      );
      const id = programs.find((program) => program.label === label)?.id;
      return id !== undefined && text.includes(`"sessionId":"${id}/x:0"`) && text.includes('"machineId":"lamp"');
    });

  test('its README calls it by its name', () => {
    assert.ok(readme.startsWith(`# ${name}\n`) && readme.includes(`npx ${name}\n`));
    assert.deepEqual([...programs.keys()], ['lamp.js', 'vite.config.js']);
  });

  test('the quick start works verbatim after npm init -y', async () => {
    const own = { ...shell, env: { ...shell.env, XDG_STATE_HOME: join(work, 'fresh-state') } };
    // The default port may belong to another inspector.
    const inspector = spawn('bash', ['-c', `${start.trim()} --port 0`], { ...own, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
    try {
      const [printed] = (await once(inspector.stdout, 'data')) as [Buffer];
      const at = new URL(printed.toString().split('\n')[0] ?? '');
      writeFileSync(join(fresh, 'lamp.js'), programs.get('lamp.js') ?? '');
      const { stderr } = await promisify(execFile)('bash', ['-c', /run `(node [^`]+)`/.exec(readme)?.[1] ?? 'false'], own);
      assert.equal(stderr, '');
      const headers = { authorization: `Bearer ${at.searchParams.get('token')}` };
      await untilRecorded('lamp.js', () => fetch(new URL('/recording', at), { headers }));
      assert.match(await (await fetch(new URL('/', at), { headers })).text(), /<!doctype html>/i);
    } finally {
      if (inspector.pid !== undefined) process.kill(-inspector.pid);
    }
  });

  test('it installs beside XState 4, which stays the version of the project', async () => {
    const old = join(work, 'old');
    cpSync(installFixture('xstate4').folder, old, { recursive: true, verbatimSymlinks: true });
    npm(['install', '--prefer-offline', '--save-dev', tarball], old);
    assert.match(readFileSync(join(old, 'node_modules/xstate/package.json'), 'utf8'), /"version": "4\./);
    assert.match(await run(process.execPath, [join(old, 'node_modules/.bin', name), '--help']), /^Usage: /);
  });

  test('the page is served, and a second start reports the running inspector', async () => {
    assert.match(await (await get('/')).text(), /<!doctype html>/i);
    const again = await run(process.execPath, [command, '--port', url.port]);
    assert.match(again, new RegExp(`^Already running:\n  ${url.href.replaceAll(/[?.]/g, '\\$&')}`));
  });

  test('a program with the client exits by itself, and its events, transitions and timers are recorded', async () => {
    const nodes = [process.execPath, ...(isFullRun ? ['node'] : [])].filter((program) => spawnSync(program, ['--version']).status === 0);
    for (const program of nodes) await run(program, ['lamp.js']);
    const lines = await until('the programs have disconnected', async () => {
      const read = linesOf(await (await get('/recording')).text());
      return read.filter(({ type }) => type === '@inspector.left').length === nodes.length ? read : null;
    });
    const labels = lines.flatMap(({ type, program }) => (type === '@inspector.program' ? (program as { label: string }).label : []));
    assert.deepEqual(
      labels,
      nodes.map(() => 'lamp.js'),
    );
    const recorded = lines.filter(({ sessionId }) => sessionId === 'p1/x:0');
    const targets = recorded.flatMap(({ taken }) => ((taken ?? []) as { targets: string[] }[]).flatMap((transition) => transition.targets));
    assert.deepEqual(targets, ['lamp.on', 'lamp.off']);
    assert.ok(recorded.some(({ timersSet }) => Array.isArray(timersSet)));
    assert.ok(recorded.some(({ type, event }) => type === '@xstate.event' && (event as { type: string }).type === 'press'));
    const before = lines.length;
    await run(process.execPath, ['lamp.js'], { NODE_ENV: 'production' });
    assert.equal(linesOf(await (await get('/recording')).text()).length, before, 'the client sends nothing in production');
  });

  test('the client works in a worker thread', async () => {
    writeFileSync(join(project, 'worker.js'), programs.get('lamp.js') ?? '');
    const thread = "import { Worker } from 'node:worker_threads';\nnew Worker(new URL('worker.js', import.meta.url));\n";
    writeFileSync(join(project, 'thread.js'), thread);
    await run(process.execPath, ['thread.js']);
    await untilRecorded('worker.js');
  });

  test("the Vite plugin serves the inspector only to Vite's own origin", async () => {
    const vite = await createServer({
      root: project,
      configFile: join(project, 'vite.config.js'),
      logLevel: 'error',
      server: { host: '127.0.0.1', port: 0 },
    });
    try {
      await vite.listen();
      const address = vite.httpServer?.address();
      const port = typeof address === 'object' ? address?.port : assert.fail('Vite does not listen');
      const at = `http://127.0.0.1:${port}/__xstate`;
      assert.equal((await fetch(at, { redirect: 'manual' })).headers.get('location'), '/__xstate/');
      assert.match(await (await fetch(`${at}/`)).text(), /<!doctype html>/i);
      const foreign = { origin: 'http://foreign.example' };
      assert.equal((await fetch(`${at}/recording`, { headers: foreign })).status, 403);
      const refused = new WebSocket(`${at}/inspect`.replace('http', 'ws'), { headers: foreign });
      await once(refused, 'error');
      const socket = new WebSocket(`${at}/inspect`.replace('http', 'ws'), { headers: { origin: `http://127.0.0.1:${port}` } });
      await once(socket, 'open');
      const actor = { type: '@xstate.actor', sessionId: 'x:0', rootId: 'x:0', name: 'lamp', kind: 'effect', seq: 1 };
      socket.send(JSON.stringify({ type: '@inspector.feed', title: 'a page', lines: [actor] }));
      let recorded = '';
      while (!recorded.includes('"name":"lamp"')) recorded = await (await fetch(`${at}/recording`)).text();
      assert.match(recorded, /"label":"a page"/);
      socket.close();
    } finally {
      await vite.close();
    }
  });

  const noBrowser = skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing');
  test("a page that Vite serves, and a worker of that page, are recorded by the plugin's inspector", { skip: noBrowser }, async () => {
    writeFileSync(join(project, 'index.html'), '<!doctype html><title>a page</title><script type="module" src="/page.js"></script>');
    writeFileSync(join(project, 'page.js'), "import './lamp.js';\nnew Worker(new URL('lamp.js', import.meta.url), { type: 'module' });\n");
    const vite = await createServer({
      root: project,
      configFile: join(project, 'vite.config.js'),
      logLevel: 'error',
      server: { host: '127.0.0.1', port: 0 },
    });
    const browser = await openBrowser();
    try {
      await vite.listen();
      const at = vite.resolvedUrls?.local[0] ?? assert.fail('Vite does not listen');
      const page = await browser.newPage();
      const errors: string[] = [];
      page.on('pageerror', (error) => errors.push(String(error)));
      await page.goto(at);
      for (const label of ['a page', 'browser']) await untilRecorded(label, () => fetch(new URL('__xstate/recording', at)));
      const inspector = await browser.newPage();
      await inspector.goto(new URL('__xstate/', at).href);
      await inspector.getByRole('application', { name: /^Statechart of / }).waitFor({ timeout: 90_000 });
      assert.deepEqual(errors, []);
    } finally {
      await browser.close();
      await vite.close();
    }
  });

  test('React Native resolves a client that uses only its APIs', async () => {
    const program = (programs.get('lamp.js') ?? '')
      .replace('import { inspect }', 'import { createInspect }')
      .replace('{ inspect }', `{ inspect: createInspect({ url: address, title: 'native' }) }`);
    writeFileSync(join(project, 'native.js'), program);
    // Metro resolves packages in this way: https://reactnative.dev/blog/2023/06/21/package-exports-support
    const built = (await build({
      root: project,
      configFile: false,
      logLevel: 'error',
      resolve: { conditions: ['react-native', 'import', 'default'] },
      build: { write: false, minify: false, lib: { entry: join(project, 'native.js'), formats: ['iife'], name: 'native' } },
    })) as Rolldown.RolldownOutput[];
    const { code } = built[0]?.output[0] ?? assert.fail('nothing was built');
    const errors: unknown[] = [];
    const { programUrl } = JSON.parse(readFileSync(join(work, 'state', name, 'home.json'), 'utf8')) as { readonly programUrl: string };
    const context = createContext({
      WebSocket: NativeWebSocket,
      URL: NativeUrl,
      address: programUrl,
      clearTimeout,
      // The client reconnects indefinitely, which must not keep the test process alive.
      setTimeout: (then: () => void, ms: number) => setTimeout(then, ms).unref(),
      console: { log: () => {}, warn: (text: unknown) => errors.push(text), error: (text: unknown) => errors.push(text) },
      process: { env: { NODE_ENV: 'development' } },
    });
    runInContext(code, context);
    try {
      await untilRecorded('native');
      assert.deepEqual(errors, []);
    } finally {
      for (const socket of NativeWebSocket.all) socket.terminate();
    }
  });
});

/** The environment of a user who has `node`, `npm` and `npx`: those that the launcher installed. */
function npmOnPath(): Readonly<Record<string, string>> {
  const cache = process.env['REGENT_CACHE'] ?? join(root, '.cache');
  return {
    PATH: [dirname(process.execPath), process.env['PATH']].join(':'),
    npm_config_cache: join(cache, 'npm'),
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
  };
}

/** Mimics React Native's WebSocket, which accepts only a string as its URL and has no `bufferedAmount`. */
class NativeWebSocket extends WebSocket {
  static readonly all: NativeWebSocket[] = [];
  constructor(address: unknown) {
    if (typeof address !== 'string') throw new TypeError('the address is not a string');
    super(address);
    Object.defineProperty(this, 'bufferedAmount', { value: undefined });
    // React Native ignores an error without a listener. The client may still be reconnecting after the inspector has stopped.
    this.on('error', () => undefined);
    NativeWebSocket.all.push(this);
  }
}

/** Mimics React Native's URL, whose parts are read-only. */
class NativeUrl {
  readonly href: string;
  constructor(address: string) {
    this.href = address;
  }

  get protocol(): string {
    return `${this.href.split(':')[0] ?? ''}:`;
  }

  toString(): string {
    return this.href;
  }
}
