/** What gives access to a data folder, which depends on its file system. */
import type { Mount } from '../host-folders/mount-table.ts';

type FileSystem = Partial<Pick<Mount, 'type' | 'options'>>;

const nfs = /^nfs4?$/;
const cifs = /^(cifs|smb3)$/;
const fuse = /^fuse(blk)?(\.|$)/;
const withoutOwners = /^(vfat|msdos|exfat|ntfs3?|fuseblk|vboxsf)$/;

/** Returns the advice for a mount that admits only certain users, whatever a folder's permissions are. */
function adviceForMount({ type = '', options = [] }: FileSystem): string | undefined {
  if (fuse.test(type) && !options.includes('allow_other')) return 'Mount it with the FUSE option allow_other.';
  if (nfs.test(type) && options.some((option) => option.startsWith('sec=krb5')))
    return 'This mount needs a Kerberos ticket, which notebooks lack. Export and mount it with sec=sys.';
  if (cifs.test(type) && options.includes('multiuser'))
    return 'This mount needs a login for each user, which notebooks lack. Mount it without multiuser, and with uid= and gid=.';
  return undefined;
}

/** For a parent of the data folder that root may not enter. */
export function adviceForRoot(mount: FileSystem = {}): string {
  const advice = nfs.test(mount.type ?? '')
    ? 'With root_squash, the NFS server treats root as an anonymous user. Run chmod o+x on that parent, as its owner or on the server, ' +
      'or list that parent itself.'
    : "On the file server, give the mount's account access to that parent.";
  return adviceForMount(mount) ?? advice;
}

/** For a data folder that its account may not read or write. */
export function adviceForAccount(mount: FileSystem = {}): string {
  return adviceForMount(mount) ?? `Notebooks act as the folder's owner or group, but never as root. ${howToPermit(mount)}`;
}

function howToPermit({ type = '' }: FileSystem): string {
  const remount = "mount it with an ordinary user's uid= and gid=";
  if (nfs.test(type))
    return 'Use chown, chgrp or chmod on the NFS server, because root_squash forbids that here. Check the export for ro and all_squash.';
  if (cifs.test(type))
    return `CIFS takes these from its options, so ${remount}, and check dir_mode= and file_mode=. The server must admit its login too.`;
  if (withoutOwners.test(type)) return `This file system takes these from its options, so ${remount}.`;
  return `Use chown, chgrp or chmod${fuse.test(type) ? `, or ${remount}` : ''}.`;
}
