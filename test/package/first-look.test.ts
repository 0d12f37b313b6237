/** `npm ci`, `npm run demo` and `npm test`, for an account without root whose PATH has only node, npm and sh. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import { installationRoot } from '../../src/util/installation.ts';
import { command, tryCommand } from '../../src/util/process.ts';
import { until } from '../support/deadline.ts';
import { slow } from '../support/tags.ts';
import { assertPageIsServed, connectToDemo } from './demo-client.ts';
import { commit, copyWorkingTree, temporaryFolder, timeoutMs } from './installation.ts';
import { createToolFolder, giveToUser, withoutRoot } from './user.ts';

const folder = temporaryFolder();
const home = join(folder, 'my home');
const checkout = join(home, 'régent');
const tools = createToolFolder(folder);

/** Arguments for `env`. The rest of the environment stays, because it may configure the registry. */
const asUser = (path: string, ...args: readonly string[]): string[] => [
  ...Object.keys(process.env).flatMap((name) => (/^(REGENT_|XDG_|NODE_COMPILE_CACHE|NODE_TEST_)/.test(name) ? `--unset=${name}` : [])),
  `--chdir=${checkout}`,
  ...withoutRoot,
  'env',
  `HOME=${home}`,
  `PATH=${path}`,
  ...args,
];

async function npm(...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await tryCommand('env', asUser(tools, 'npm', ...args), { timeoutMs });
  assert.equal(exitCode, 0, stdout.slice(-8_000) + stderr);
  return stdout + stderr;
}

async function assertDemoWorks(t: TestContext, args: readonly string[]): Promise<void> {
  const demo = spawn('env', [...args, '--json', '--speed=10'], { stdio: ['ignore', 'pipe', 'inherit'], detached: true });
  const group = -(demo.pid ?? assert.fail('env did not start'));
  const closed = once(demo, 'close');
  t.after(() => {
    if ((demo.exitCode ?? demo.signalCode) === null) process.kill(group, 'SIGKILL');
  });
  const get = await connectToDemo(demo.stdout);
  await assertPageIsServed(get);
  await until('a route to Jupyter', async () => (await get('/recording')).includes('"route.opened"'), 120_000, 500);
  // Ctrl-C signals the process group.
  process.kill(group, 'SIGINT');
  await closed;
  await assert.rejects(get('/'));
}

before(async () => {
  const origin = join(folder, 'origin');
  await copyWorkingTree(origin);
  mkdirSync(home);
  // The defaults of Git for Windows.
  await command('git', ['clone', '--config=core.symlinks=false', '--config=core.autocrlf=true', await commit(origin), checkout], {
    timeoutMs,
  });
  await giveToUser(home);
  await npm('ci');
});
after(() => rmSync(folder, { recursive: true, force: true }));

test("a checkout keeps its line endings, and npm scripts use the user's Node", () => {
  assert.deepEqual(readFileSync(join(checkout, 'regent')), readFileSync(join(installationRoot, 'regent')));
  assert.equal(readdirSync(join(checkout, 'node_modules/.bin')).includes('node'), false);
});

test('npm run demo serves the page, and its simulated cluster opens a route to Jupyter', async (t) => {
  await assertDemoWorks(t, asUser(tools, 'npm', 'run', '--silent', 'demo', '--'));
});

test('npm test passes the simulation', async () => {
  assert.match(await npm('test', '--', 'sim'), /^npm test: sim ok [^]*5 runs, 0 violations/m);
});

test('npm test passes every suite, and says which files it omits', slow, async () => {
  assert.match(await npm('test'), /^\d+ unit test files need Linux[^]*^npm test: unit ok .* model ok .* lab ok .* sim ok /m);
});

test('./regent demo works after a manual npm ci', slow, async (t) => {
  await assertDemoWorks(t, asUser(`${tools}:${process.env['PATH']}`, './regent', 'demo'));
});
