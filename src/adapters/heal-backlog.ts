import { join } from 'node:path';
import { listUserFolder } from '../util/user-paths.ts';

/**
 * The number of files and directories that a GlusterFS brick still has to copy to other replicas. Reads the brick's heal index, as
 * `gluster volume heal VOLUME statistics heal-count` does, because that command blocks while a peer is unreachable. Counting stops at about
 * 100,000.
 *
 * @throws if the directory is not a readable brick
 */
export async function healBacklog(brick: string): Promise<number> {
  const names = await listUserFolder(join(brick, '.glusterfs/indices/xattrop'));
  // The entries are hard links to a base file, which is not an entry itself.
  return names.filter((name) => !name.startsWith('xattrop-')).length;
}
