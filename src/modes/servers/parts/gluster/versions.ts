/** Lets GlusterFS 10 (Debian 12) and 11 (Debian 13) share a pool, so that hosts can be upgraded in place one by one. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { volume } from '../../../../storage/bricks.ts';
import { installFile } from '../../../../util/files.ts';
import type { HookContext, Placement } from '../../part.ts';
import { unitName } from '../../paths.ts';
import { readIfPresent } from '../support.ts';
import { glusterLayout } from './layout.ts';

const legacyOption = 'nfs.disable=on\n';

/** A new glusterd uses its newest protocol, which would keep version 10 out of the pool. */
export function pinProtocolVersion({ paths }: Placement): void {
  const file = join(glusterLayout(paths).data, 'glusterd/glusterd.info');
  if (!existsSync(file)) installFile(file, `UUID=${randomUUID()}\noperating-version=100000\n`);
}

/**
 * Version 10 gives a new volume an option that 11 does not store, and peers whose configurations differ reject each other. No command
 * removes it, so the file is edited before the volume is first used.
 */
export async function dropLegacyOption({ deployment, paths, run }: HookContext): Promise<void> {
  const { data, brick } = glusterLayout(paths);
  const file = join(data, 'glusterd/vols', volume, 'info');
  if (!readIfPresent(file).includes(legacyOption) || existsSync(join(brick, 'notebooks'))) return;
  const units = ['bricks', 'glusterd'].map((unit) => unitName(deployment.name, unit));
  await run('systemctl', ['stop', ...units]);
  installFile(file, readIfPresent(file).replace(legacyOption, ''));
  await run('systemctl', ['start', ...units]);
}
