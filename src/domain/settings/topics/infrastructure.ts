import { formatAddress, isWithin, parseNetwork } from '../../../util/ipv4.ts';
import { httpUrls, mesosMasters } from '../network-values.ts';
import { setting, topic, type ValueKind } from '../spec.ts';
import { anyText, listOf, matching, offAliases, mebibytes, oneOf, onOff, path, withAliases } from '../values.ts';

/** The value of `storage` that runs the servers' engine on a local cluster. A folder of that name is `./replicated`. */
export const replicated = 'replicated';

export const leastStoreMib = 4_096;

const storage: ValueKind<string> = {
  ...matching(/^(replicated$|\/|\.\.?\/)/),
  placeholder: 'PATH',
  allowed: 'replicated, or a path that starts with /, ./ or ../',
  // An absolute path may be one of other hosts, so it stays as it was typed.
  mapPaths: (text, map) => (/^\.\.?\//.test(text) ? map(text) : text),
};

/** See "Roles" in the Apache Mesos documentation; `*` is the default role. */
const roles = listOf(
  (role) => role === '*' || role.split('/').every((part) => /^[^\s/*-][^\s/*]*$/.test(part) && part !== '.' && part !== '..'),
);

const distinctRoles: typeof roles = {
  ...roles,
  read: (text) => (new Set(text.split(',')).size === text.split(',').length ? roles.read(text) : null),
};

/** "This network", loopback, and multicast with the reserved range above it (RFC 6890). */
const notForHosts = ['0.0.0.0/8', '127.0.0.0/8', '224.0.0.0/3'];

function isPool(text: string): boolean {
  const network = parseNetwork(text);
  if (network === null || network.bits < 8 || network.bits > 26) return false;
  const address = formatAddress(network.base);
  return text === `${address}/${network.bits}` && !notForHosts.some((range) => isWithin(address, range));
}

export const infrastructureSettings = topic('Mesos, Calico and storage:', [
  setting('pool', matching(/^\d{1,3}(\.\d{1,3}){3}\/\d{1,2}$/, isPool), {
    placeholder: 'CIDR',
    help: 'the Calico pool of container addresses',
    allowed: 'a unicast IPv4 network from /8 to /26, such as 10.60.0.0/16',
    commands: ['up', 'rig', 'gateway'],
    effect: ['start'],
  }),
  setting('mesos', mesosMasters, {
    help: 'Mesos masters (default: the embedded Mesos)',
    commands: ['up', 'run', 'rig'],
    effect: ['start'],
  }),
  setting('mesosPrincipal', matching(/^[^\s:]+$/), {
    placeholder: 'NAME',
    help: 'principal for framework authentication',
    allowed: 'a name without spaces and colons',
    commands: ['up', 'run'],
    effect: ['start'],
  }),
  setting('mesosSecretFile', path(), { help: "the principal's secret (mode 0600)", commands: ['up', 'run'], effect: ['daemon'] }),
  setting('mesosCa', path(), { help: 'PEM CA certificate of Mesos masters that use TLS', commands: ['up', 'run'], effect: ['daemon'] }),
  setting('mesosRoles', distinctRoles, {
    placeholder: 'ROLE[,ROLE]',
    help: 'Mesos roles to subscribe with; reserved resources are used first',
    allowed: 'Mesos roles, separated by commas, such as * or web/staging',
    fallback: ['*'],
    commands: ['up', 'run'],
    effect: ['start'],
  }),
  setting('containerizer', oneOf('docker', 'mesos'), {
    help: 'Mesos containerizer (default: docker; `up --mesos` detects it, and `deploy` uses mesos on a real Mesos)',
    allowed: "docker (if Mesos' Docker executor supports CNI) or mesos",
    commands: ['up', 'run'],
    effect: ['start'],
  }),
  setting('calicoBinDir', path('PATH'), {
    flag: 'calico-bin',
    help: 'a Calico release, or a folder with its programs (default: the embedded ones)',
    allowed: 'release-vX.Y.Z.tgz, or a folder with calico and calico-felix or calico-node',
    commands: ['up', 'rig'],
    effect: ['start'],
  }),
  setting('network', anyText, {
    placeholder: 'NETWORK',
    help: 'the Calico network that containers join',
    allowed: 'the name of a CNI network',
    commands: ['run'],
  }),
  setting('networkPolicy', withAliases(oneOf('write', 'check', 'off'), offAliases), {
    help: 'write Calico policies that isolate the containers and admit Regent to them, only check your own policies, or do neither',
    fallback: 'write',
    commands: ['run'],
  }),
  setting('infraEtcd', httpUrls, { help: 'etcd that stores the state of Calico and the daemon', commands: ['run', 'gateway'] }),
  setting('infraEtcdCa', path(), {
    help: 'PEM CA certificate of the infra etcd (default: the system trust store)',
    commands: ['run', 'gateway'],
  }),
  setting('infraEtcdCert', path(), {
    help: 'PEM client certificate for the infra etcd; reloaded when it changes',
    commands: ['run', 'gateway'],
  }),
  setting('infraEtcdKey', path(), { help: "that certificate's private key, in PEM (mode 0600)", commands: ['run', 'gateway'] }),
  setting('infraEtcdLogin', path(), {
    help: 'a file with USER:PASSWORD (mode 0600), for an infra etcd with authentication',
    commands: ['run', 'gateway'],
  }),
  setting('keyFile', path(), { help: "the key that the cluster's secrets are encrypted with (mode 0600)", commands: ['run', 'gateway'] }),
  setting('storage', storage, {
    help:
      "a folder that holds the share as `share`, or with `up` also `replicated` for the servers' engine (default: a folder in a local " +
      "cluster's state, CephFS on servers); with `run`, an agent's attribute `storage` overrides it",
    commands: ['up', 'run', 'rig'],
    effect: ['start'],
  }),
  setting('storageSize', mebibytes(leastStoreMib, 2 ** 30), {
    help: "the disk space that each of CephFS' three replicas takes; it can only grow " + '(default: up to a fifth of a shared disk)',
    commands: ['up', 'rig'],
    effect: ['start'],
  }),
  setting('collectAddresses', onOff, {
    help: "release the addresses that this cluster's containers leak (default: on with network-policy write)",
    commands: ['run'],
  }),
  setting('minFreeDisk', mebibytes(0, 2 ** 30), {
    help: "free space on an agent's disk below which `run` stops the program that filled it (default: 1G; 0 turns this off)",
    commands: ['run'],
  }),
]);
