/**
 * A fake checkout that runs the real commands, with Node and the modules installed. The stubs `build-page`, `build-layers` and
 * `build-image` replace the builders. The last step of an image build always fails, so no command gets as far as a cluster.
 */
import { hash } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { clusterPrograms } from '../../../src/host/needs/cluster-host.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { FakeCheckout, type Ended, type RunOptions } from './fake-checkout.ts';

const builder = `
import { MachineError } from '../../domain/errors.ts';
import { command } from '../../util/process.ts';
import { runDownload } from './steps.ts';
export const buildLowerLayers = (cache, log, { kind }) => runDownload('Debian', 'build-layers', [kind]);
export async function buildImage(cache, log, { kind }, renewed) {
  await command('build-image', renewed === undefined ? [kind] : [kind, 'renewed']);
  throw new MachineError('reached the last step');
}`;

export class CommandCheckout extends FakeCheckout {
  static async create(): Promise<CommandCheckout> {
    const checkout = new CommandCheckout();
    checkout.offerNode(`exec '${process.execPath}' "$@"`);
    await checkout.run(['status']);
    checkout.copy('package.json', 'src', 'image', 'packages/inspector/package.json', 'packages/inspector/src');
    for (const name of readdirSync(join(installationRoot, 'node_modules')).filter((entry) => !/^(\..*|node|vite)$/.test(entry)))
      symlinkSync(join(installationRoot, 'node_modules', name), join(checkout.root, 'node_modules', name));
    checkout.write('checkout/node_modules/vite/bin/vite.js', "require('node:child_process').execFileSync('build-page');");
    checkout.write('checkout/src/host/image/build.ts', builder);
    checkout.write('checkout/image/report-scripts.txt', `# A comment\n@a/b@1.0.0 dist/b.js ${hash('sha256', 'script')}\n`);
    return checkout;
  }

  /** Removes the stubs and what commands have installed. Tests share a checkout, because compiling its sources takes seconds. */
  reset(): void {
    for (const entry of readdirSync(this.bin, { withFileTypes: true }))
      if (entry.isFile() && !/^(sleep|uname)$/.test(entry.name)) this.remove(entry.name);
    for (const folder of ['state', 'sbin', 'checkout/node_modules/.regent-page', 'checkout/node_modules/.regent-report-scripts'])
      rmSync(join(this.folder, folder), { recursive: true, force: true });
    this.write('package/dist/b.js', 'script');
    this.program('npm', `[ "$1" = config ] || tar -czf a-b-1.0.0.tgz -C ${this.folder} package`);
    for (const stub of ['build-page', 'build-layers', 'build-image']) this.program(stub, '');
    for (const folder of ['state', 'sbin']) mkdirSync(join(this.folder, folder));
    this.write('keyrings/debian-archive-keyring.gpg', '');
    this.write('calls', '');
  }

  /** Writes a file under the temporary folder, and returns its path. */
  write(file: string, content: string | Uint8Array): string {
    const path = join(this.folder, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  }

  /** Stubs the programs that `up` needs, except for these. */
  provideClusterTools(...except: readonly string[]): void {
    for (const program of [...Object.keys(clusterPrograms), 'mmdebstrap']) this.program(program, '');
    this.program('unshare', 'exec "${@:3}"');
    for (const program of except) this.remove(program);
  }

  /** Runs a command that sees neither this machine's clusters nor its system programs. Needs privileges. */
  runIsolated(args: readonly string[], options: RunOptions = {}): Promise<Ended> {
    const own = (name: string): string => join(this.folder, name);
    const mounts = { '/var/lib': own('state'), '/usr/sbin': own('sbin'), '/usr/share/keyrings': own('keyrings') };
    return this.run([...args], { ...options, mounts, environment: { REGENT_NAME: clusterName, ...options.environment } });
  }

  callsOf(pattern: RegExp): readonly string[] {
    return this.calls().filter((call) => pattern.test(call));
  }
}

export const clusterName = `needs${process.pid.toString(36)}`;
