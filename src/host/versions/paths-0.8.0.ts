/** Migrates a running cluster of release 0.8.0, whose units and commands execute paths outside src/bin. */
import { existsSync, lstatSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { syncFolder } from '../../util/files.ts';

const each = (names: readonly string[], folder: string, oldFolder: string): readonly (readonly [string, string])[] =>
  names.map((name) => [`${folder}/${name}`, `${oldFolder}/${name}`]);

/** For each file below src, its path in 0.8.0. */
const oldPaths: ReadonlyMap<string, string> = new Map(
  [
    ['bin/regent.ts', 'cli/main.ts'],
    ['bin/host-service.ts', 'cli/host-service/main.ts'],
    ['bin/gateway.ts', 'gateway/main.ts'],
    ['bin/finish-change.ts', 'targets/local/apply/main.ts'],
    ['bin/egress-router.ts', 'targets/servers/parts/egress-main.ts'],
    ['bin/watch-gateway.ts', 'targets/servers/parts/floating-address/watch-main.ts'],
    ['bin/keep-forwarding.sh', 'targets/servers/parts/scripts/keep-forwarding.sh'],
    ['bin/renew-certificates.ts', 'deploy/parts/renew-main.ts'],
    ['bin/containers-cgroup.sh', 'deploy/parts/engines/containers-cgroup.sh'],
    ...each(['configure-mesh.sh', 'keep-firewall.sh', 'mount-share.sh', 'start-gateway.sh'], 'bin', 'deploy/parts/scripts'),
    ['bin/mesos-master.ts', 'embedded/mesos/master.ts'],
    ['bin/mesos-agent.ts', 'embedded/mesos/agent.ts'],
    ...each(['calico', 'calico-felix', 'calico-ipam'], 'bin/embedded-calico', 'embedded/calico/bin'),
    ['bin/keep_data_folders.py', 'provision/data-folders/keep_mounted.py'],
  ].map(([path, old]) => [`src/${path}`, `src/${old}`]),
);

const linkedPaths: ReadonlySet<string> = new Set(oldPaths.values());

/** Whether `linkOldPaths` has added this file, which therefore is no source of the copy. */
export const isOldPathLink = (copy: string, file: string): boolean => linkedPaths.has(file) && lstatSync(join(copy, file)).isSymbolicLink();

/** The paths, relative to a copy of this release or of 0.8.0, at which it may have this file. */
export const pathsOf = (path: string): readonly string[] => [path, oldPaths.get(path) ?? path];

/** A generated file as 0.8.0 wrote it, if only the paths have changed. */
export const withOldPaths = (text: string): string => text.replace(/src\/bin\/[\w./-]+/g, (path) => oldPaths.get(path) ?? path);

/**
 * Adds links at the old paths to a copy, if one of the units executes such a path. Until the upgrade has rewritten a unit, it may have
 * to start from the new copy, such as after a power cut. The command of 0.8.0 needs them too, to roll back.
 */
export function linkOldPaths(copy: string, unitFiles: readonly string[]): void {
  if (!unitFiles.some((file) => /\/current\/src\/(?!bin\/)/.test(readFileSync(file, 'utf8')))) return;
  for (const [path, old] of oldPaths) {
    const link = join(copy, old);
    if (existsSync(link)) continue;
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(relative(dirname(old), path), link);
    for (let folder = dirname(link); folder !== copy; folder = dirname(folder)) syncFolder(folder);
  }
}
