/** The life of one local cluster, from the last release to a restore. Run one step with `./regent test journeys --step local/job`. */
import { after, describe } from 'node:test';
import { journey, step } from '../../support/journey.ts';
import { all } from '../../support/tags.ts';
import { containerAttacks } from '../attacks/containers.ts';
import { etcdAttacks } from '../attacks/etcd.ts';
import { limitTests } from '../attacks/limits.ts';
import { loginTests } from '../attacks/logins-cluster.ts';
import { networkAttacks } from '../attacks/network.ts';
import { powerCutTests } from '../rig/lifecycle/power-cut.ts';
import { hostDatabaseTests } from '../rig/operations/databases.ts';
import { dataFolderTests } from '../rig/operations/data-folders.ts';
import { egressTests } from '../rig/operations/egress.ts';
import { settingsUnderLoadTests } from '../rig/operations/apply-settings.ts';
import { crashTests } from '../rig/operations/variables.ts';
import { removeCluster } from '../rig/test-cluster.ts';
import { backupTests, purgeTests, restoreTests } from './backup.ts';
import { useCluster, useClusterWithFolderAndLogins } from './cluster.ts';
import { notificationTests } from './notifications.ts';
import { applyTests, notebookDirTests, quorumLossTests, scheduledJobTests } from './operations.ts';
import { secretTests } from './secrets.ts';
import { storageTests } from './storage.ts';
import { releaseTests, upgradeTests } from './upgrade.ts';

function attacks(): void {
  describe('beyond the limits', limitTests);
  describe('on etcd', etcdAttacks);
  describe('over the network', networkAttacks);
}

journey('the local journey', () => {
  after(removeCluster);

  step('local/release', releaseTests);
  step('local/upgrade', upgradeTests, undefined, { after: ['local/release'] });
  step('local/job', scheduledJobTests, useCluster);
  step('local/secrets', secretTests, useCluster);
  step('local/variables', crashTests, useCluster);
  step('local/apply', applyTests, useCluster);
  step('local/egress', egressTests, useCluster);
  step('local/data', dataFolderTests, useCluster);
  step('local/quorum-loss', quorumLossTests, useCluster);
  step('local/power-cut', powerCutTests, useCluster);
  // These attacks need the notebooks on the share, so they precede the restore into a folder.
  step('local/host-attacks', containerAttacks, useCluster);
  step('local/backup', backupTests, useCluster);
  step('local/purge', purgeTests, useCluster);
  step('local/restore', restoreTests, undefined, { after: ['local/backup', 'local/purge'] });
  step('local/notebook-dir', notebookDirTests, useClusterWithFolderAndLogins);
  // In CI, the team tutorial covers these two.
  step('local/notifications', notificationTests, useClusterWithFolderAndLogins, all);
  step('local/database', hostDatabaseTests, useClusterWithFolderAndLogins, all);
  step('local/logins', loginTests, useClusterWithFolderAndLogins);
  step('local/attacks', attacks, useClusterWithFolderAndLogins);
  step('local/settings', settingsUnderLoadTests, useClusterWithFolderAndLogins);
  step('local/storage', storageTests, undefined, all);
});
