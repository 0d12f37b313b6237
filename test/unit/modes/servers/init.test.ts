import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { init } from '../../../../src/cli/commands/init.ts';
import { settingSpecs } from '../../../../src/domain/settings.ts';
import { readClusterFile, requireDeployable } from '../../../../src/modes/servers/workstation/cluster-file.ts';
import { createOutput } from '../../../../src/util/output.ts';

const folder = mkdtempSync(join(tmpdir(), 'regent-init-'));
after(() => rmSync(folder, { recursive: true }));
const output = createOutput({ json: false, quiet: true, redraw: false }, { write: () => undefined });

function written(name: string): { readonly path: string; readonly text: string } {
  const path = join(folder, name);
  init({}, output, [path]);
  return { path, text: readFileSync(path, 'utf8') };
}

test('deploy asks only for the hosts, and then accepts the file, also with every default uncommented', () => {
  const { path, text } = written('cluster.yaml');
  assert.throws(() => readClusterFile(path), /key hosts \(line \d+\): no hosts are listed/);
  const filled = text.replace('\nhosts: []', '\nhosts: [a, b, c]');
  writeFileSync(path, filled);
  const file = readClusterFile(path);
  requireDeployable(file);

  const withDefault = settingSpecs.filter(({ fallback }) => fallback !== undefined).map(({ flag }) => flag);
  writeFileSync(path, filled.replace(new RegExp(`^#(?=(${withDefault.join('|')}):)`, 'gm'), ''));
  const explicit = readClusterFile(path);
  requireDeployable(explicit);
  assert.equal(explicit.values['https-port'], '443');
  assert.deepEqual(explicit.settings, file.settings);
});

test('every setting of servers appears with its description', () => {
  const { text } = written('described.yaml');
  for (const { flag, help, allowed } of settingSpecs.filter(({ commands }) => commands.includes('deploy')))
    assert.ok(text.replace(/^#(?=\w)/gm, '').includes(`# ${help}\n# (${allowed})\n${flag}: `), flag);
});

test('an existing file is kept, and a symbolic link is not followed', () => {
  const [existing, link, target] = [join(folder, 'existing'), join(folder, 'link'), join(folder, 'target')];
  writeFileSync(existing, 'mine');
  symlinkSync(target, link);
  for (const path of [existing, link]) assert.throws(() => init({}, output, [path]), { code: 'REGENT_USAGE', message: /already exists/ });
  assert.deepEqual([readFileSync(existing, 'utf8'), existsSync(target)], ['mine', false]);
});
