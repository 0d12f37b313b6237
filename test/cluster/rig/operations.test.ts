// @tags mariadb
/** Day-to-day operations on one local cluster. Select a topic with --test-name-pattern. */
import { join } from 'node:path';
import { after, describe } from 'node:test';
import { accessTests } from './operations/access.ts';
import { applyTests } from './operations/apply.ts';
import { backupOptions, backupTests } from './operations/backup.ts';
import { databaseTests } from './operations/databases.ts';
import { dataFolderTests } from './operations/data-folders.ts';
import { egressTests } from './operations/egress.ts';
import { failsafeTests } from './operations/failsafe.ts';
import { fileOperationTests } from './operations/file-operations.ts';
import { jobTests } from './operations/jobs.ts';
import { kernelTests } from './operations/kernels.ts';
import { modelPathTests } from './operations/model-paths.ts';
import { monitoringOptions, monitoringTests } from './operations/monitoring.ts';
import { notebookDirOptions, notebookDirTests } from './operations/notebook-dir.ts';
import { statusBarTests } from './operations/status-bar.ts';
import { switchoverTests } from './operations/switchover.ts';
import { removeCluster, replicated, scratch, topic } from './test-cluster.ts';

describe('operations', () => {
  const options = [...backupOptions(), ...monitoringOptions];
  // These topics get another cluster, whose backups must stay out of the repository that the topic `backup` lists and restores.
  const replicatedOptions = [...backupOptions(join(scratch, 'replicated-backups')), ...monitoringOptions, ...replicated];
  const folderOptions = notebookDirOptions();
  after(removeCluster);

  topic('monitoring', replicatedOptions, monitoringTests);
  topic('status bar', replicatedOptions, statusBarTests);
  topic('model paths', options, modelPathTests);
  topic('access', options, accessTests);
  topic('switchover', options, switchoverTests);
  topic('failsafe', options, failsafeTests);
  topic('egress', options, egressTests);
  topic('kernels', options, kernelTests);
  topic('jobs', options, jobTests);
  topic('apply', options, applyTests);
  topic('backup', options, backupTests);
  topic('file operations', folderOptions, fileOperationTests);
  topic('data folders', folderOptions, dataFolderTests);
  topic('notebook folder', folderOptions, notebookDirTests);
  topic('databases', folderOptions, databaseTests);
});
