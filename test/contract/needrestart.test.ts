/** The needrestart override of a deployment and of `service install`, below a temporary /etc. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { base } from '../../src/modes/servers/parts/base.ts';
import { hostPaths } from '../../src/modes/servers/paths.ts';
import { installFile } from '../../src/util/files.ts';
import { deploymentOf, hostOf } from '../unit/modes/servers/engine-fixtures.ts';

function createRoot(t: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), 'regent-needrestart-'));
  t.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'etc/systemd/system'), { recursive: true });
  return root;
}

/** needrestart evaluates each snippet as Perl, and skips a unit that matches a key of `override_rc` with the value 0. */
function skipped(root: string, units: readonly string[]): readonly string[] {
  const script = `use strict; my %nrconf = (override_rc => { qr(^dbus) => 0 });
    for my $file (glob 'etc/needrestart/conf.d/*.conf') { eval do { local (@ARGV, $/) = $file; <> }; die $@ if $@ }
    print join ' ', grep { my $unit = $_; grep { $unit =~ /$_/ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}} } @ARGV`;
  return execFileSync('perl', ['-e', script, ...units], { cwd: root, encoding: 'utf8' }).split(' ');
}

function onServer(root: string) {
  const paths = hostPaths('lab', root);
  const context = { deployment: deploymentOf(), host: hostOf(1), paths, secrets: {}, run: async () => '', report() {} };
  const files = base.resources(context).files?.filter(({ path }) => path.startsWith(root)) ?? [];
  return {
    install: () => files.forEach(({ path, content, mode }) => installFile(path, content, mode)),
    remove: () => base.remove?.(context),
  };
}

function withBootService(root: string) {
  const module = join(import.meta.dirname, '../../src/modes/local/lifecycle/boot-service.ts');
  writeFileSync(join(root, 'etc/systemctl'), '#!/bin/sh\n', { mode: 0o755 });
  const script = `mount --bind ${root}/etc /etc && PATH=/etc exec "$@"`;
  const call = (name: string) => () =>
    void execFileSync('unshare', ['--mount', 'sh', '-c', script, 'sh', process.execPath, '-e', `require('${module}').${name}('lab')`]);
  return { install: call('installBootService'), remove: call('uninstallBootService') };
}

const modes = [
  { mode: 'a deployment', create: onServer, unit: 'regent-lab-containers.service', skip: false },
  { mode: 'the boot service', create: withBootService, unit: 'regent-lab.service', skip: process.getuid?.() !== 0 && 'needs root' },
];

for (const { mode, create, unit, skip } of modes)
  describe(mode, { skip }, () => {
    test('keeps needrestart from restarting its units, and leaves no folder on a host without needrestart', async (t) => {
      const root = createRoot(t);
      const { install, remove } = create(root);
      install();
      assert.deepEqual(skipped(root, [unit, 'dbus.service', 'ssh.service', 'regent-labs.service']), [unit, 'dbus.service']);
      await remove();
      assert.ok(!readdirSync(join(root, 'etc')).includes('needrestart'));
    });

    test('removes only its own snippet', async (t) => {
      const root = createRoot(t);
      const { install, remove } = create(root);
      installFile(join(root, 'etc/needrestart/conf.d/site.conf'), '');
      install();
      await remove();
      assert.deepEqual(readdirSync(join(root, 'etc/needrestart/conf.d')), ['site.conf']);
    });
  });
