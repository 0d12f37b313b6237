/** The mount option or client that gives a share a property. */
import type { Property } from './properties.ts';

type Cures = Readonly<Partial<Record<Property['id'], string>>>;

const writable = 'Check that the share is writable and has free space';
const nfsLocks = 'Mount it with vers=4.2, and without nolock or local_lock.';
const nfsNames = 'Mount it with actimeo=0.';
const cephClient = "Use the kernel's CephFS client (mount -t ceph) instead of ceph-fuse.";
const glusterNames =
  "Mount it with auto-invalidation=yes,attribute-timeout=0,entry-timeout=0, and turn off the volume's performance translators.";

const nfs: Cures = {
  ownership: `${writable}, export it with no_root_squash and without all_squash, and mount it with sec=sys.`,
  locks: nfsLocks,
  counter: nfsLocks,
  'new-file': nfsNames,
  rename: nfsNames,
};

const byType: Readonly<Record<string, Cures>> = {
  nfs,
  nfs4: nfs,
  ceph: { ownership: `${writable}, and authorize the client with rw and without root_squash.` },
  'fuse.ceph-fuse': { locks: cephClient, counter: cephClient, 'new-file': cephClient, rename: cephClient },
  'fuse.glusterfs': { counter: glusterNames, 'new-file': glusterNames, rename: glusterNames },
};

const forAnyType: Cures = {
  mount: 'Mount the same folder of the same file system there on every host, and add it to /etc/fstab.',
  ownership: `${writable}, and that it maps no user to another. A FUSE mount needs allow_other.`,
};

/** @param types of the mounts that may be the cause */
export function cureFor(id: Property['id'], types: readonly string[]): string {
  const [cure = forAnyType[id]] = types.flatMap((type) => byType[type]?.[id] ?? []);
  return cure ?? "Use the kernel's NFS 4 or CephFS client, with the options in docs/operations/deployment.md#mount-options.";
}
