import { formatOf } from '../description.ts';
import { readCluster } from './cluster-files.ts';
import type { Cluster } from '../../find-target.ts';

/** Whether release 8e28db5 started the cluster. Its daemon only reports its status and tears down. */
export const isFirstRelease = ({ name, isLocal }: Cluster): boolean => isLocal && formatOf(readCluster(name).rig) === 1;
