import type { HookContext } from '../../part.ts';

/** Detaches what killed containers have left mounted at or below `folders`. */
export async function unmountBelow({ run }: HookContext, folders: readonly string[]): Promise<void> {
  const list = async (): Promise<readonly string[]> =>
    (await run('findmnt', ['--raw', '--noheadings', '--output', 'TARGET']))
      .split('\n')
      .filter((target) => folders.some((folder) => `${target}/`.startsWith(`${folder}/`)));
  // List the mounts again each time, because one unmount can propagate to others.
  for (let last = (await list()).at(-1); last !== undefined; last = (await list()).at(-1)) await run('umount', ['--lazy', last]);
}
