/** Three clients of NFS and CephFS on Debian's kernel. They run in an emulated guest, because this machine's kernel may lack both. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ShareHost } from '../../../../src/modes/servers/share-test/probe.ts';
import { command, resultOf } from '../../../../src/util/process.ts';
import { singleQuote } from '../../../../src/util/shell.ts';
import { until } from '../../../support/deadline.ts';
import { cachedArchive } from '../../hosts/base.ts';
import { closeInput, Namespace } from '../../hosts/site/namespace.ts';

export const nfsServer = '10.9.9.9';
export const cephMonitor = '10.9.9.254';
const slow = { timeoutMs: 30 * 60_000 };

export interface Client extends ShareHost {
  /** Resolves to the output and the errors. Rejects if a command fails. */
  sh(script: string): Promise<string>;
}

/** @param visible folders of this machine that the clients can read */
export async function startClients(cleanup: AsyncDisposableStack, visible: readonly string[]): Promise<readonly Client[]> {
  const archive = await cachedArchive(join(import.meta.dirname, 'system.sh'), 'file-systems');
  const folder = mkdtempSync('/var/tmp/test-file-systems-');
  cleanup.defer(async () => {
    await command('rm', ['-rf', '--one-file-system', folder], slow);
  });
  const root = join(folder, 'root');
  mkdirSync(root);
  await command('tar', ['--extract', '--numeric-owner', '--file', archive, '--directory', root], slow);
  const namespace = cleanup.adopt(await Namespace.create(), (each) => each.destroy());
  const boot = [join(import.meta.dirname, 'boot.sh'), folder, ...visible];
  cleanup.adopt(namespace.spawn(['unshare', '--mount', '--pid', '--fork', '--kill-child', ...boot]), closeInput);

  const connect = [join(root, 'bin/busybox'), 'nc', nfsServer, '23'];
  const isBooted = async (): Promise<boolean> =>
    (await namespace.run(connect, { input: `${btoa('cat /run/host[1-3] | wc -l')}\n` })).stdout === '3\n';
  await until('the guest boots', isBooted, 600_000, 1_000).catch((cause: unknown) => {
    throw new Error(`the guest did not boot:\n${readFileSync(join(folder, 'log'), 'utf8')}`, { cause });
  });

  return ['host1', 'host2', 'host3'].map((label): Client => ({
    label,
    spawn(argv) {
      const child = namespace.spawn(connect);
      const script = `nsenter --target $(</run/${label}) --net --mount --uts ${argv.map(singleQuote).join(' ')}; echo "exit $?"`;
      child.stdin.write(`${Buffer.from(script).toString('base64')}\n`);
      return child;
    },
    async sh(script) {
      const { stdout } = await resultOf(this.spawn(['sh', '-ec', script]), slow);
      assert.ok(stdout.endsWith('exit 0\n'), `${label}: ${script}\n${stdout}`);
      return stdout.replace(/exit 0\n$/, '');
    },
  }));
}
