/** Lists the mounts in this process's mount namespace. */
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

export interface Mount {
  readonly id: string;
  readonly path: string;
  /** `MAJOR:MINOR` */
  readonly device: string;
  /** The mounted folder's path within its file system. */
  readonly root: string;
  readonly type: string;
  /** The options of the file system, such as `sec=sys`. */
  readonly options: readonly string[];
  readonly isReadOnly: boolean;
  /** Whether the folder is bind-mounted onto itself, as Docker does with its data root, and so is not a separate disk. */
  readonly isOfItself: boolean;
}

/** Decodes a field of /proc/self/mountinfo or /etc/fstab, which escape a space as `\040` (proc(5)). */
export const unescapeField = (field: string): string =>
  field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));

/** Parses the content of /proc/self/mountinfo. */
function parseMounts(text: string): readonly Mount[] {
  const lines = text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split(' ').map(unescapeField));
  const parents = new Map(lines.map(([id, , device, root = '', path = '']) => [id, { device, root, path }]));
  return lines.map(([id = '', parentId, device = '', root = '', path = '', options = '', ...rest]) => {
    const [type = '', , diskOptions = ''] = rest.slice(rest.indexOf('-') + 1);
    const parent = parents.get(parentId);
    return {
      id,
      path,
      device,
      root,
      type,
      options: diskOptions.split(','),
      isReadOnly: [options, diskOptions].some((list) => list.split(',').includes('ro')),
      isOfItself: parent !== undefined && parent.device === device && root === join(parent.root, relative(parent.path, path)),
    };
  });
}

export const mounts = (): readonly Mount[] => parseMounts(readFileSync('/proc/self/mountinfo', 'utf8'));

export function isMountPoint(path: string): boolean {
  return mounts().some((mount) => mount.path === path);
}
