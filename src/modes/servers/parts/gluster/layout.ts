/** Where the cluster's GlusterFS keeps its files. It runs in a mount namespace, so the host's own GlusterFS configuration is untouched. */
import { join } from 'node:path';
import type { Deployment } from '../../deployment.ts';
import type { HookContext } from '../../part.ts';
import type { HostPaths } from '../../paths.ts';

export const usesGluster = ({ values }: Pick<Deployment, 'values'>): boolean => values['storage'] === undefined;

interface GlusterLayout {
  /** Contains the brick, glusterd's state and the logs. */
  readonly data: string;
  readonly brick: string;
  /** The folder that GlusterFS sees as /run. */
  readonly run: string;
  /** A script that runs its arguments in the mount namespace. */
  readonly enter: string;
  /** The `gluster` command of this cluster. */
  readonly cli: string;
  readonly share: string;
}

export function glusterLayout(paths: HostPaths): GlusterLayout {
  return {
    data: join(paths.data, 'glusterfs'),
    brick: join(paths.data, 'glusterfs/brick/data'),
    run: join(paths.run, 'glusterfs'),
    enter: join(paths.config, 'enter-gluster'),
    cli: join(paths.config, 'gluster'),
    share: join(paths.storage, 'share'),
  };
}

export const gluster = ({ paths, run }: HookContext, ...args: readonly string[]): Promise<string> =>
  run(glusterLayout(paths).cli, ['--mode=script', ...args], { timeoutMs: 130_000 });
