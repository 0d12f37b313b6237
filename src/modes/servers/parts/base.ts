/** What every other part relies on: the folders, the current copy of Regent, the key file, and the files that settings name. */
import { globSync, lstatSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { newKeyFile } from '../../../adapters/store/key-file.ts';
import { needrestartOverride, removeNeedrestartOverride } from '../../../host/needrestart.ts';
import { linkOldPaths } from '../../../host/versions/paths-0.8.0.ts';
import type { Part } from '../part.ts';
import { ensureLink, targetOf } from './engines/link.ts';

const command = '/usr/local/bin/regent';

export const base: Part = {
  name: 'base',
  runsOn: () => true,
  createSecrets: () => ({ 'key-file': newKeyFile().toString('base64') }),

  resources: ({ deployment, paths, secrets }) => {
    const encoded = [
      ...Object.entries(deployment.values).map(([flag, path]) => ({ path, base64: secrets[`file/${flag}`] })),
      { path: paths.keyFile, base64: secrets['key-file'] },
    ];
    return {
      files: [
        { path: `/etc/tmpfiles.d/regent-${deployment.name}.conf`, content: `d ${paths.run} 0755 root root\n`, mode: 0o644 },
        needrestartOverride(deployment.name, dirname(paths.config)),
        ...encoded.flatMap(({ path, base64 }) => (base64 === undefined ? [] : { path, content: Buffer.from(base64, 'base64') })),
      ],
    };
  },

  prepare: async ({ deployment, paths, report }) => {
    for (const folder of [paths.run, dirname(command)]) mkdirSync(folder, { recursive: true });
    const link = paths.runtime.sourceDir;
    const copy = join(paths.install, 'versions', deployment.version);
    linkOldPaths(copy, globSync(join(paths.units, `regent-${deployment.name}-*.service`)));
    if (ensureLink(link, copy)) report(`switch to Regent ${deployment.version}`);
    if (lstatSync(command, { throwIfNoEntry: false }) === undefined) symlinkSync(join(link, 'regent'), command);
  },

  remove: async ({ deployment, paths }) => {
    removeNeedrestartOverride(deployment.name, dirname(paths.config));
    if (targetOf(command) === join(paths.runtime.sourceDir, 'regent')) rmSync(command);
  },
};
