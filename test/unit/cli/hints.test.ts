// @tags linux
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeProgram } from '../../../src/cli/command-line.ts';
import { namedOutput } from '../../../src/cli/named-output.ts';
import { createOutput } from '../../../src/util/output.ts';
import { hint, nameHints, nameHintsInJson } from '../../../src/domain/hint.ts';

const root = join(import.meta.dirname, '../../..');
const commands = makeProgram(() => undefined)
  .commands.flatMap((command) => [
    [command.name(), command] as const,
    ...command.commands.map((sub) => [`${command.name()} ${sub.name()}`, sub] as const),
  ])
  .map(([path, { options }]) => ({
    path,
    actsOnCluster: options.some(({ long }) => long === '--name') && path !== 'lab' && path !== 'run',
  }));

test('exactly the commands that act on a cluster get its name', () => {
  for (const { path, actsOnCluster } of commands) assert.equal(hint(path, 'ops').includes('--name ops'), actsOnCluster, path);
  assert.equal(hint('down', 'regent'), '`./regent down`');
});

test('the name goes where the command reads it, once', () => {
  const named = nameHints('Run `./regent down --purge`, `./regent docker ps` or `./regent ssh --root NAME-0 ls`.', 'ops');
  assert.equal(
    named,
    'Run `./regent down --purge --name ops`, `./regent docker --name ops ps` or `./regent ssh --name ops --root ops-0 ls`.',
  );
  assert.equal(nameHints(named, 'other'), named);
});

test('user text is unchanged, in JSON too', () => {
  const message = '--mem: "`./regent down`" is not allowed; cannot read ./regent down \\ $&.';
  assert.equal(nameHints(message, 'ops'), message);
  const json = nameHintsInJson(JSON.stringify([message, `${message} Run \`./regent up\`.`]), 'ops');
  assert.deepEqual(JSON.parse(json), [message, `${message} Run \`./regent up --name ops\`.`]);
});

test('the default cluster is named while the environment selects another', async () => {
  let written = '';
  const stream = { write: (text: string) => (written += text) };
  const plain = createOutput({ json: false, quiet: false, redraw: false }, stream, stream);
  (await namedOutput(plain, { name: 'regent' }, { REGENT_NAME: 'ops' })).out(hint('down --purge', 'regent'));
  assert.equal(written, '`./regent down --purge --name regent`');
});

test('a piped configuration file is still there after its name has been read', () => {
  const script = 'printf "name: ops\\ntls: true\\ninspect: 0.0.0.0:7000" | "$0" src/bin/regent.ts run --config /dev/stdin';
  const { status, stderr } = spawnSync('sh', ['-c', script, process.execPath], { cwd: root, encoding: 'utf8' });
  assert.equal(status, 2);
  assert.match(stderr, /tls is set, but `run` has no certificate/);
});

test('every hint in the source has the form that gets a name, or interpolates one', () => {
  const helpTexts = ['src/cli/command-line.ts', 'src/cli/program/', 'src/domain/settings/topics/'];
  const verbs = commands.flatMap(({ path, actsOnCluster }) => (actsOnCluster ? path : []));
  const mention = new RegExp(`(?:\\./|\`)regent (?:${verbs.join('|')})\\b`);
  const lines = globSync('src/**/*.{ts,tsx}', { cwd: root })
    .filter((file) => !helpTexts.some((prefix) => file.startsWith(prefix)))
    .flatMap((file) =>
      readFileSync(join(root, file), 'utf8')
        .split('\n')
        .filter((line) => mention.test(line) && !/^\s*(\/?\*|\/\/)/.test(line))
        .map((line) => `${file}: ${line.trim()}`),
    );
  assert.ok(lines.length > 30, `found only ${lines.length} hints`);
  const unnamed = lines.filter((line) => mention.test(line.replaceAll(/`\.\/regent [^`]+`|\.\/regent [\w -]+\$\{(name|more)\}/g, '')));
  assert.deepEqual(unnamed, []);
});
