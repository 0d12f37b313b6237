/** What must be installed for a local cluster, according to its resolved settings. */
import { calicoLibraries } from '../../../host/engines/calico-folder.ts';
import { isEtcdInstalled } from '../../../host/image/etcd-layer.ts';
import { cacheDirectory, nodeImage, packagesOf, type NotebookPackages } from '../../../host/image/image.ts';
import { backupPrograms, type Needs, type Programs } from '../../../host/needs/needs.ts';
import { zooKeeperJars } from '../../../host/zookeeper.ts';
import { clusterPrograms } from '../../../host/needs/cluster-host.ts';
import { sharePrograms } from '../share/choice.ts';
import type { ImagePlan } from './start-settings.ts';

export const dataPrograms: Programs = { bindfs: 'bindfs' };
/** Several Mesos masters elect their leader through ZooKeeper. */
export const zooKeeperPrograms: Programs = { java: 'default-jre-headless', [zooKeeperJars[0]]: 'libzookeeper-java' };

export function needsToStart(plan: ImagePlan): Needs {
  const { masters, data = [], backupRepository } = plan.settings;
  const programs = {
    ...clusterPrograms,
    ...sharePrograms(plan.settings),
    ...calicoLibraries(plan.settings.calicoBinDir),
    ...(masters > 1 && zooKeeperPrograms),
    ...(data.length > 0 && dataPrograms),
    ...(backupRepository !== undefined && backupPrograms),
  };
  return { programs, page: true, image: imageToBuild(plan) };
}

/** A running cluster keeps its image. With the user's own archive, a build is needed only for etcd's programs. */
export function imageToBuild(plan: ImagePlan): NotebookPackages | undefined {
  const { settings, runningImage, lastImage, imageInputs, previousRequirements } = plan;
  if (runningImage !== null) return undefined;
  if (settings.image === undefined ? lastImage !== undefined : isEtcdInstalled(cacheDirectory(), nodeImage().etcdPath)) return undefined;
  return packagesOf(settings, imageInputs['requirements'], previousRequirements);
}
