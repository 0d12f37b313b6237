import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { idOf } from '../../../../src/host/versions/contents.ts';
import { linkOldPaths } from '../../../../src/host/versions/paths-0.8.0.ts';
import { hostServiceProgram } from '../../../../src/modes/servers/host-service/ssh-channel.ts';
import { installationRoot } from '../../../../src/util/installation.ts';
import { SimulatedSite } from './simulated-site.ts';

const all = [1, 2, 3];
const oldScript = '/opt/regent-lab/current/src/deploy/parts/engines/containers-cgroup.sh';
const newScript = '/opt/regent-lab/current/src/bin/containers-cgroup.sh';

/** Deploys a unit that runs the old path. The result sets the unit's command for the next deploy. */
async function deployOldUnit(site: SimulatedSite) {
  let command = oldScript;
  site.parts.push({
    name: 'containers',
    runsOn: () => true,
    resources: () => ({ units: [{ name: 'containers.service', text: `ExecStart=${command}\nWantedBy=multi-user.target\n` }] }),
  });
  await site.deploy(all);
  return (next: string) => void (command = next);
}

test('an upgrade rewrites a unit of 0.8.0 without restarting it, wherever it is interrupted', async () => {
  for (let changes = 1, isInterrupted = true; isInterrupted; changes++) {
    using site = new SimulatedSite();
    const setCommand = await deployOldUnit(site);
    const running = () => all.map((number) => site.server(number).active.get('containers.service'));
    const before = running();
    setCommand(newScript);
    site.interruptAfter = changes;
    isInterrupted = await site.deploy(all).then(
      () => false,
      () => true,
    );
    site.interruptAfter = Infinity;
    const { log } = site;
    await site.deploy(all);
    for (const number of all) {
      assert.ok(readFileSync(join(site.server(number).paths.units, 'containers.service'), 'utf8').includes(newScript));
      if (!isInterrupted) assert.ok(log.includes(`192.0.2.${number} daemon-reload`));
    }
    assert.deepEqual(running(), before);
  }
});

test('a unit of 0.8.0 restarts if more than the path has changed', async () => {
  using site = new SimulatedSite();
  (await deployOldUnit(site))(`${newScript} --more`);
  assert.deepEqual(
    (await site.deploy(all))?.restarted.map(({ unit }) => unit),
    all.map(() => 'containers.service'),
  );
});

test('a copy gets the old paths only while a unit has one, and keeps its id', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-paths-'));
  const [copy, unit] = [join(folder.path, 'copy'), join(folder.path, 'unit')];
  for (const path of ['package.json', 'src/bin', 'src/gateway/main.ts', 'src/storage'])
    cpSync(join(installationRoot, path), join(copy, path), { recursive: true });
  const id = idOf(copy);
  writeFileSync(unit, newScript);
  linkOldPaths(copy, [unit]);
  assert.equal(existsSync(join(copy, 'src/deploy')), false);

  writeFileSync(unit, oldScript);
  for (const _ of ['first', 'repeated']) linkOldPaths(copy, [unit]);
  assert.equal(realpathSync(join(copy, 'src/cli/main.ts')), realpathSync(join(copy, 'src/bin/regent.ts')));
  const usage = (): unknown => execFileSync('bash', [join(copy, 'src/deploy/parts/scripts/mount-share.sh'), 'unknown', folder.path]);
  assert.throws(usage, { status: 2 });
  assert.equal(idOf(copy), id);
});

for (const entry of ['src/bin/host-service.ts', 'src/cli/host-service/main.ts'])
  test(`a client starts the host service of a copy that has it at ${entry}`, () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-paths-'));
    for (const path of [entry, 'node_modules/.bin/node']) mkdirSync(dirname(join(folder.path, path)), { recursive: true });
    writeFileSync(join(folder.path, entry), 'process.stdout.write(process.argv.slice(2).join())');
    symlinkSync(process.execPath, join(folder.path, 'node_modules/.bin/node'));
    const [program = '', ...args] = hostServiceProgram('lab').command.map((word) => word.replace('/opt/regent-lab/current', folder.path));
    assert.equal(execFileSync(program, args, { encoding: 'utf8' }), 'lab,stdio');
  });
