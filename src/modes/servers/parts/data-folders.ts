/** Shows each host's data folders to its containers. A change restarts nothing. */
import { rmSync } from 'node:fs';
import { dataPathOf } from '../../../domain/settings/data-entries.ts';
import {
  dataProgram,
  describeFolder,
  isSettled,
  recordedFolders,
  recordFile,
  type DataHome,
} from '../../../storage/data-folders/folder.ts';
import { chooseDataFolders } from '../../../storage/data-folders/choose.ts';
import { settingsOf } from '../deployment.ts';
import type { Part } from '../part.ts';
import { unitName, type HostPaths } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { seeLog, writeIfChanged } from './support.ts';

export const dataHomeOf = ({ config, run }: HostPaths): DataHome => ({ state: config, run });

export const dataFolders: Part = {
  name: 'data',
  runsOn: ({ deployment }) => deployment.values['data'] !== undefined,
  needs: ({ deployment }) => ({
    packages: ['bindfs', 'python3'].map((name) => ({ name, provides: name })),
    prerequisites: (settingsOf(deployment).data ?? []).map(dataPathOf).map((path) => ({
      anyOf: [`${path}/`],
      isCheckedOnce: true,
      message: `data: the folder "${path}" does not exist, or does not respond`,
      fix: 'Create or mount it on every host, or remove it from data. A FUSE mount needs allow_other.',
    })),
  }),

  resources({ deployment: { name }, paths }) {
    const text = serviceFile({
      description: `Data folders of ${name}`,
      program: dataProgram(paths.runtime.sourceDir, dataHomeOf(paths), [paths.storage]),
      unit: { After: [unitName(name, 'share'), 'remote-fs.target'] },
      // The service must disconnect the folders before their processes are killed.
      service: { KillMode: 'mixed', TimeoutStopSec: 5 },
    });
    return { units: [{ name: unitName(name, 'data'), text }] };
  },

  async check({ deployment, paths }) {
    await chooseDataFolders(settingsOf(deployment), recordedFolders(dataHomeOf(paths)));
  },

  async prepare({ deployment, paths, report }) {
    const home = dataHomeOf(paths);
    const folders = await chooseDataFolders(settingsOf(deployment), recordedFolders(home));
    if (writeIfChanged(recordFile(home), JSON.stringify(folders))) for (const folder of folders) report(`show ${describeFolder(folder)}`);
  },

  health: async (context) => (isSettled(dataHomeOf(context.paths)) ? null : `the data folders are not mounted; ${seeLog(context, 'data')}`),
  remove: async ({ paths }) => rmSync(recordFile(dataHomeOf(paths)), { force: true }),
};
