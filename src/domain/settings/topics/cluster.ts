import { sizes } from '../../changes/operator-commands.ts';
import { setting, topic } from '../spec.ts';
import { anyText, decimal, listOf, matching, mebibytes, oneOf, path, wholeNumber } from '../values.ts';

const clusterName = matching(/^[a-z]([a-z0-9-]{0,22}[a-z0-9])?$/);

/** Whether the text is a valid cluster name. It must be a DNS label, because it names containers, and folders that `down` deletes. */
export function isClusterName(text: string): boolean {
  return clusterName.read(text) !== null;
}

/** Whether the text is a package name by Debian Policy 5.6.1, without a final hyphen, which apt reads as "remove". */
const isDebianName = (text: string): boolean => /^[a-z0-9][a-z0-9+.-]{0,98}[a-z0-9+]$/.test(text);

/** Default memory per container if the agents are other machines. */
export const externalMesosMemoryMib = 1024;

/** Default MiB per container of a local cluster: together, half of the machine. Below 512 a second kernel does not fit. */
export function defaultMemoryMib(machineMib: number, nodes: number): number {
  return Math.max(512, Math.min(2048, Math.floor(machineMib / 2 / nodes)));
}

export const clusterSettings = topic('Cluster and image:', [
  setting('name', clusterName, {
    placeholder: 'NAME',
    help: 'cluster name',
    allowed: 'a DNS label: lower-case letters, digits and hyphens, beginning with a letter, at most 24',
    fallback: 'regent',
    commands: ['up', 'run', 'rig', 'gateway'],
    effect: ['start'],
  }),
  setting('nodes', wholeNumber(sizes.least, sizes.most), {
    help: 'number of containers, each an etcd voter',
    fallback: 3,
    commands: ['up', 'run'],
    effect: ['scale'],
  }),
  setting('agents', wholeNumber(1, 9), { help: 'number of local Mesos agents', fallback: 3, commands: ['up', 'rig'], effect: ['start'] }),
  setting('cpus', decimal(0.1, 64), { help: 'CPUs per container', fallback: 0.5, commands: ['up', 'run'], effect: ['rollout'] }),
  setting('mem', mebibytes(256, 1_048_576), {
    help: 'MiB of memory per container (default: half of the RAM divided by nodes, within 512 to 2048; 1024 on servers or your own Mesos)',
    commands: ['up', 'run'],
    effect: ['rollout'],
  }),
  setting('image', anyText, {
    placeholder: 'IMAGE',
    help: 'the node image: a file for `up`, a name for `run`',
    allowed: 'the path of an image archive, or an image name',
    commands: ['up', 'run'],
    effect: ['rollout'],
  }),
  setting('notebook', oneOf('full', 'minimal'), {
    help: 'preinstalled packages; full adds numpy, pandas and matplotlib',
    fallback: 'full',
    commands: ['up', 'rig'],
    effect: ['rollout'],
  }),
  setting('requirements', path(), {
    help: 'extra Python packages to build into the node image',
    allowed: 'a pip requirements file',
    commands: ['up', 'rig'],
    effect: ['rollout'],
  }),
  setting('debianPackages', listOf(isDebianName), {
    placeholder: 'NAME[,NAME]',
    help: 'extra Debian 13 packages to build into the node image',
    allowed: 'package names, such as graphviz,g++',
    commands: ['up', 'rig'],
    effect: ['rollout'],
  }),
]);
