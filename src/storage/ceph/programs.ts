/** Ceph's root: its programs with their own libraries, so that one build runs on every supported system. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { MachineError, errorMessageOf } from '../../domain/errors.ts';

const sources = join(import.meta.dirname, 'root');
const packages = 'ceph-mon,ceph-osd,ceph-mds,ceph-fuse,gcc,libc6-dev,libfuse3-dev,librados-dev';

/** Names the root after Regent's own files in it. Two roots of one name may have different patch releases of Ceph. */
export function cephRootName(): string {
  const hash = createHash('sha256');
  for (const file of readdirSync(sources).toSorted()) hash.update(readFileSync(join(sources, file)));
  return `ceph-${hash.digest('hex').slice(0, 12)}`;
}

export const hasCeph = (cache: string): boolean => existsSync(join(cache, cephRootName()));

/** Builds the root in the cache unless it is there, and resolves to its folder. A build needs root and mmdebstrap. */
export async function provideCeph(cache: string, log: (line: string) => void): Promise<string> {
  const target = join(cache, cephRootName());
  if (existsSync(target)) return target;
  const { unpackDebian } = await import('../../host/image/etcd-layer.ts');
  const { inTemporaryFolder, run, timed } = await import('../../host/image/steps.ts');
  const { Installer } = await import('../../host/needs/installer.ts');
  const build = async (folder: string): Promise<void> => {
    const [debian, root] = [join(folder, 'debian'), join(folder, 'root')];
    await unpackDebian(packages, debian, folder);
    await mkdir(root);
    await run('bash', [join(sources, 'build.sh'), debian, root], { folder }).catch((cause: unknown) => {
      throw new MachineError(`cannot build Ceph: ${errorMessageOf(cause)}`, { cause });
    });
    await run('sync', ['--file-system', root]);
    await rename(root, target);
  };
  // An installation deletes the cache's temporary folders, unless it must wait for this lock.
  await Installer.run(cache, log, async () => {
    if (!existsSync(target)) await timed(log, 'Ceph from Debian 14', () => inTemporaryFolder(cache, build));
  });
  return target;
}
