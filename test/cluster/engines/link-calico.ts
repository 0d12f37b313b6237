import { mkdtempSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { find } from './mesos-commands.ts';

/** Links the programs of a Calico installation into a new folder below `scratch`, under the names that `--calico-bin` expects. */
export function linkCalico(folder: string, scratch: string): string {
  const links = mkdtempSync(join(scratch, 'calico-'));
  for (const plugin of ['calico', 'calico-ipam']) symlinkSync(resolve(folder, find(folder, '{,bin/,bin/cni/}calico')), join(links, plugin));
  symlinkSync(resolve(folder, find(folder, '{,bin/}calico-felix')), join(links, 'calico-felix'));
  return links;
}
