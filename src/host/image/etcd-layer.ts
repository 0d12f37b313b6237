/**
 * The etcd of the containers and of the infra etcd. Releases before 3.5.37 let a restricted user bypass authorization, and those before
 * 3.5.28, including Debian 13's, can return a stale linearizable read after a pause, which breaks fencing.
 *
 * A layer holds any patch release from `minimum-version` on, so two layers of one name may differ. Patch releases share their stored
 * format and peer protocol. The name must not depend on the release: a workstation and its hosts derive it separately, and a versioned
 * copy on a host links to it.
 */
import { existsSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { basename, join } from 'node:path';

import { MachineError, errorMessageOf } from '../../domain/errors.ts';
import { imageSources } from './image.ts';
import { runDownload, inTemporaryFolder, packLayer, run, timed } from './steps.ts';
import { replaceFile, tryRead } from '../../util/files.ts';

type Log = (line: string) => void;

const programs = ['etcd', 'etcdctl', 'etcdutl'];
/** The standalone packages satisfy dependencies that would otherwise download systemd. */
const etcdPackages = 'etcd-server,etcd-client,systemd-standalone-sysusers,systemd-standalone-tmpfiles';

const script = (name: string): string => join(imageSources, 'etcd', name);

/** Debian's index is not authentic. The compiler comes from the same index, so there is no fallback. */
class SignatureError extends MachineError {}

/**
 * Builds `layer` if it is missing, and installs its programs in the cache's `bin/`.
 * @param renew also replace an existing layer with Debian's current patch release
 */
export async function provideEtcd(cache: string, layer: string, log: Log, renew: boolean): Promise<void> {
  if (existsSync(layer) && !renew) return installEtcd(cache, layer);
  await buildEtcdLayer(cache, layer, log);
  await extractPrograms(cache, layer);
}

/**
 * Writes the image layer to `target`. Debian's binaries take seconds to fetch, but Debian keeps only one release. If that is unusable, an
 * existing layer stays, and a missing one is compiled from Go modules, which remain available.
 * @throws {MachineError} if Debian's signature is invalid, or both sources fail
 */
export async function buildEtcdLayer(cache: string, target: string, log: Log): Promise<void> {
  await inTemporaryFolder(cache, async (folder) => {
    const layer = join(folder, 'layer');
    const bin = join(layer, 'usr/bin');
    await mkdir(bin, { recursive: true });
    if (existsSync(target)) await run('tar', ['--extract', '--file', target, '--directory', layer]);
    const problem = await takeFromDebian(folder, bin, log);
    if (problem !== null) {
      if (existsSync(target)) return log(`${problem}; keeping the current etcd`);
      log(`${problem}; compiling etcd instead, which takes a few minutes and needs a Go module proxy (GOPROXY)`);
      await compileEtcd(folder, bin, log);
    }
    await packLayer(layer, join(folder, 'etcd.tar'));
    await rename(join(folder, 'etcd.tar'), target);
  });
}

/** Moves Debian's programs into `bin`. Resolves to the reason if they are unusable, and otherwise to `null`. */
async function takeFromDebian(folder: string, bin: string, log: Log): Promise<string | null> {
  const root = join(folder, 'debian');
  try {
    await timed(log, 'etcd from Debian 14', async () => {
      await unpackDebian(etcdPackages, root, folder);
      await run(script('from-debian.sh'), [root, bin], { folder, log });
    });
    return null;
  } catch (error) {
    if (error instanceof SignatureError) throw error;
    return `Debian's etcd is unusable (${reasonOf(errorMessageOf(error))})`;
  }
}

/**
 * Compiles the release of `go.mod` into `bin`, which must be inside the temporary `folder`.
 * @throws {MachineError} if Go or a module cannot be downloaded
 */
export async function compileEtcd(folder: string, bin: string, log: Log): Promise<void> {
  const root = join(folder, 'go');
  await timed(log, 'Go from Debian 14', () => unpackDebian('golang-go', root, folder));
  const next = 'Set GOPROXY to a Go module proxy that this machine can reach, or set https_proxy, then repeat the command.';
  const source = 'etcd from its Go modules';
  await timed(log, source, () => runDownload(source, script('from-source.sh'), [root, bin], { folder, log, next }));
}

/** Unpacks packages of Debian 14, and all that they depend on. @param packages separated by commas */
export function unpackDebian(packages: string, root: string, folder: string): Promise<void> {
  return runDownload("Debian's packages (forky)", script('unpack.sh'), [packages, root], {
    folder,
    usesApt: true,
    explain: explainSignature,
  });
}

function explainSignature(output: string): SignatureError | null {
  if (!/repository .* is not signed/.test(output)) return null;
  const reason = /(?:GPG error|signature verification failed): (.*)/.exec(output)?.[1] ?? reasonOf(output);
  return new SignatureError(`cannot verify the signature of Debian's package index: ${reason}`, {
    next: 'Update the package debian-archive-keyring, and check the clock and any HTTP proxy. Then repeat the command.',
  });
}

const reasonOf = (output: string): string => /(?:^|: )E: (.*)/m.exec(output)?.[1] ?? output;

/** Installs the programs of `layer` in the cache's `bin/`, replacing those of any other layer. */
export async function installEtcd(cache: string, layer: string): Promise<void> {
  if (!isEtcdInstalled(cache, layer)) await extractPrograms(cache, layer);
}

export function isEtcdInstalled(cache: string, layer: string): boolean {
  const bin = join(cache, 'bin');
  return tryRead(join(bin, 'etcd.stamp')) === basename(layer) && programs.every((program) => existsSync(join(bin, program)));
}

async function extractPrograms(cache: string, layer: string): Promise<void> {
  const bin = join(cache, 'bin');
  await inTemporaryFolder(cache, async (folder) => {
    await run('tar', ['--extract', '--file', layer, '--directory', folder]);
    await mkdir(bin, { recursive: true });
    for (const program of programs) await rename(join(folder, 'usr/bin', program), join(bin, program));
  });
  replaceFile(join(bin, 'etcd.stamp'), basename(layer));
}
