/** Builds etcd, the node image and Ceph on a host, for a workstation without root. */
import { existsSync, linkSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { buildImage } from '../../../host/image/build.ts';
import { buildEtcdLayer, installEtcd } from '../../../host/image/etcd-layer.ts';
import { nodeImage, type NotebookPackages } from '../../../host/image/image.ts';
import { provideCeph } from '../../../storage/ceph/programs.ts';
import { attempt } from '../../../util/attempt.ts';
import { cephArtifactPath, etcdArtifactPath, etcdPrograms, imageArtifactPath, imageFile } from '../artifact-paths.ts';
import type { HookContext } from '../part.ts';
import type { HostPaths } from '../paths.ts';

const slowStep = { timeoutMs: 600_000 };

/** Builds at a low CPU and I/O priority, because the host may run the cluster. */
async function atLowPriority<Result>(work: () => Promise<Result>): Promise<Result> {
  const priority = getPriority();
  setPriority(Math.max(priority, constants.priority.PRIORITY_BELOW_NORMAL));
  // A host that is itself a container may refuse to raise the priority again.
  return await work().finally(() => attempt(() => setPriority(priority)));
}

export const buildArtifacts = (...args: Parameters<typeof build>): Promise<string | null> => atLowPriority(() => build(...args));

export async function buildCeph({ install }: HostPaths, log: (line: string) => void): Promise<void> {
  const root = await atLowPriority(() => provideCeph(join(install, 'build'), log));
  mkdirSync(join(install, 'engines'), { recursive: true });
  renameSync(root, join(install, cephArtifactPath()));
}

async function build(
  { install }: HostPaths,
  packages: NotebookPackages | null,
  run: HookContext['run'],
  log: (line: string) => void,
): Promise<string | null> {
  const publish = async (artifact: string, sources: Readonly<Record<string, string>>): Promise<void> => {
    const [folder, partial] = [join(install, artifact), join(install, `${artifact}.partial`)];
    if (existsSync(folder)) return;
    rmSync(partial, { recursive: true, force: true });
    mkdirSync(partial, { recursive: true });
    for (const [name, source] of Object.entries(sources)) linkSync(source, join(partial, name));
    await run('sync', ['--file-system', partial], slowStep);
    renameSync(partial, folder);
  };

  const cache = join(install, 'build');
  // A build does not sync its files, so they cannot be trusted after a power cut.
  const stamp = join(cache, `boot-${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()}`);
  if (!existsSync(stamp)) await run('rm', ['-rf', '--one-file-system', cache], slowStep);
  mkdirSync(stamp, { recursive: true });
  const { etcdPath } = nodeImage(cache);
  if (!existsSync(etcdPath)) await buildEtcdLayer(cache, etcdPath, log);
  await installEtcd(cache, etcdPath);
  await publish(etcdArtifactPath(), Object.fromEntries(etcdPrograms.map((program) => [program, join(cache, 'bin', program)])));
  if (packages === null) return null;

  if (!existsSync(join(cache, 'python/bin/pip'))) await run('python3', ['-I', '-m', 'venv', '--clear', join(cache, 'python')], slowStep);
  const { tag, path } = await buildImage(cache, log, packages);
  await publish(imageArtifactPath(tag), { [imageFile]: path });
  return tag;
}
