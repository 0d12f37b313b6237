/** Names of the artifacts that either a workstation or a host may build, relative to the installation. */
import { basename, join } from 'node:path';
import { nodeImage } from '../../host/image/image.ts';
import { cephRootName } from '../../storage/ceph/programs.ts';
import type { Deployment } from './deployment.ts';
import type { HostPaths } from './paths.ts';

export const etcdPrograms: readonly string[] = ['etcd', 'etcdctl', 'etcdutl'];
export const imageFile = 'image.tar';

export const etcdArtifactPath = (): string => `etcd/${basename(nodeImage().etcdPath, '.tar')}`;
export const cephArtifactPath = (): string => `engines/${cephRootName()}`;
export const imageArtifactPath = (tag: string): string => `images/${tag.replace(/[^\w.-]/g, '_')}`;

export function imageOnHosts({ install }: HostPaths, tag: string): Deployment['image'] {
  return { tag, archive: join(install, imageArtifactPath(tag), imageFile) };
}
