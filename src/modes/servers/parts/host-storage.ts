/** The storage of a deployment on one host: CephFS, or the site's own file system. */
import { join } from 'node:path';
import { cephStorage } from '../../../storage/ceph/ceph.ts';
import type { CephHost, CephMember } from '../../../storage/ceph/host.ts';
import { keyNames } from '../../../storage/ceph/keys.ts';
import { siteStorage } from '../../../storage/site-folder.ts';
import type { Storage } from '../../../storage/storage.ts';
import type { Deployment, Host, Secrets } from '../deployment.ts';
import type { Placement } from '../part.ts';
import type { HostPaths } from '../paths.ts';
import { script } from './support.ts';

export const hasOwnStorage = ({ values }: Pick<Deployment, 'values'>): boolean => values['storage'] === undefined;
export const siteShare = ({ values }: Pick<Deployment, 'values'>): string => join(values['storage'] ?? '', 'share');
export const shareMount = ({ storage }: HostPaths): string => join(storage, 'share');
export const cephData = ({ data }: HostPaths): string => join(data, 'ceph');
export const cephSecret = (key: string): string => `ceph/${key}`;

const memberOf = ({ name, meshAddress, seat }: Host): CephMember => ({
  name,
  address: meshAddress,
  replica: seat === null ? null : seat - 1,
});

export function cephHostOf({ deployment: { id, version, hosts, ceph }, host, paths }: Placement): CephHost | null {
  if (ceph === undefined) return null;
  const folders = { config: join(paths.config, 'ceph'), data: cephData(paths), run: join(paths.run, 'ceph'), share: shareMount(paths) };
  return {
    id,
    version,
    self: memberOf(host),
    members: hosts.map(memberOf),
    storeMib: ceph.storeMib,
    folders: { ...folders, programs: ceph.folder },
  };
}

/** Only `files` and `create` need the secrets. */
export function storageOn(context: Placement & { readonly secrets?: Secrets }): Storage {
  const { deployment, paths, secrets = {} } = context;
  const host = cephHostOf(context);
  if (host === null) return siteStorage(script(paths, 'mount-share', 'bind', paths.storage, siteShare(deployment)));
  return cephStorage(host, Object.fromEntries(keyNames.map((key) => [key, secrets[cephSecret(key)]])));
}
