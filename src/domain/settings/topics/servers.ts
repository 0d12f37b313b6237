import { formatAddress, isIpv4, isWithin, parseNetwork } from '../../../util/ipv4.ts';
import { parseMasters } from '../../mesos/masters.ts';
import { hostList, sshUserPattern } from '../host-list.ts';
import { setting, topic, type ValueKind } from '../spec.ts';
import { matching, oneOf, path, wholeNumber } from '../values.ts';

const isUnicast = (address: string): boolean =>
  isIpv4(address) && !['0.0.0.0/8', '127.0.0.0/8', '224.0.0.0/3'].some((range) => isWithin(address, range));

function isMeshNetwork(text: string): boolean {
  const address = formatAddress(parseNetwork(text)?.base ?? 0);
  return text === `${address}/24` && isUnicast(address);
}

/** Whether the text starts with `SCHEME://`. A colon is not enough, because a path may contain one. */
export const isUrl = (text: string): boolean => /^[a-z][a-z\d+.-]*:\/\//i.test(text);

const packageSource: ValueKind<string> = {
  ...path('PATH'),
  allowed: 'a path, or an http or https URL',
  isPath: (text) => !isUrl(text),
  read: (text) => (text !== '' && (!isUrl(text) || /^https?:$/.test(URL.parse(text)?.protocol ?? '')) ? text : null),
};

const sha256: ValueKind<string> = {
  ...matching(/^[\da-f]{64}$/),
  placeholder: 'HEX',
  allowed: '64 hexadecimal digits',
  normalize: (text) => text.toLowerCase().replace(/^sha256:/, ''),
  schema: matching(/^(sha256:)?[\dA-Fa-f]{64}$/).schema,
};

/** Only cluster.yaml sets these, so that every workstation deploys the same. */
export const serverSettings = topic('Servers:', [
  setting('hosts', hostList, { help: 'the servers; the first three become control hosts', commands: ['deploy'] }),
  setting('sshUser', matching(sshUserPattern), {
    placeholder: 'USER',
    help: 'root, or a user with passwordless sudo (default: as for `ssh`)',
    allowed: 'a user name',
    commands: ['deploy'],
  }),
  setting('sshConfig', path(), { help: 'an OpenSSH client configuration to use instead of ~/.ssh/config', commands: ['deploy'] }),
  setting(
    'floatingAddress',
    matching(/^(none|[\d.]+)$/, (text) => text === 'none' || isUnicast(text)),
    {
      placeholder: 'ADDRESS',
      help: "Jupyter's address, which moves between the control hosts",
      allowed: "an unused IPv4 address in the hosts' subnet, or none behind a load balancer",
      commands: ['deploy'],
    },
  ),
  setting('httpsPort', wholeNumber(1, 65_535), { help: "the gateways' TCP port", fallback: 443, commands: ['deploy'] }),
  setting('apiPort', wholeNumber(1, 65_535), { help: "the operator API's TCP port", fallback: 7443, commands: ['deploy'] }),
  setting('meshPort', wholeNumber(1, 65_535), { help: "WireGuard's UDP port", fallback: 51_871, commands: ['deploy'] }),
  setting('meshNetwork', matching(/^[\d.]+\/24$/, isMeshNetwork), {
    placeholder: 'CIDR',
    help: "the hosts' addresses inside the WireGuard mesh",
    allowed: 'an unused IPv4 /24 network',
    fallback: '10.230.0.0/24',
    commands: ['deploy'],
  }),
  setting('mesosEngine', oneOf('installed', 'embedded'), {
    help: 'Apache Mesos or clusterd, or the embedded stand-in for evaluation',
    fallback: 'installed',
    commands: ['deploy'],
  }),
  setting('mesosPackage', packageSource, { help: 'a .deb file or a folder with Mesos, to upload to the hosts', commands: ['deploy'] }),
  setting('mesosPackageChecksum', sha256, { help: 'the SHA-256 of that file; required with a URL', commands: ['deploy'] }),
  setting('calicoEngine', oneOf('installed', 'embedded'), {
    help: 'Calico, or the embedded stand-in for evaluation',
    fallback: 'installed',
    commands: ['deploy'],
  }),
  setting('calicoPackage', packageSource, {
    help: "Calico's release archive, a .deb file or a folder, to upload to the hosts",
    commands: ['deploy'],
  }),
  setting('calicoPackageChecksum', sha256, { help: 'the SHA-256 of that file; required with a URL', commands: ['deploy'] }),
  setting('calicoEncapsulation', oneOf('none', 'vxlan'), {
    help: 'how Calico sends packets through the mesh: routed, or in VXLAN',
    fallback: 'none',
    commands: ['deploy'],
  }),
  setting('cniConfigDir', matching(/^\/\S*$/), {
    placeholder: 'DIR',
    help: "the hosts' folder with the configuration of `network`",
    allowed: 'an absolute path',
    fallback: '/etc/cni/net.d',
    commands: ['deploy'],
  }),
  setting('cniPluginsDir', matching(/^\/\S*$/), {
    placeholder: 'DIR',
    help: "the hosts' folder with the CNI plugins of `network`",
    allowed: 'an absolute path',
    fallback: '/opt/cni/bin',
    commands: ['deploy'],
  }),
  setting(
    'zookeeper',
    matching(/^zk:\/\/([^@/]+@)?([^@/,]+:\d+,?)+\//, (text) => parseMasters(text) !== null),
    {
      placeholder: 'URL',
      help: "the site's ZooKeeper, for the Mesos masters that Regent runs",
      allowed: 'zk://host:port,…/path',
      commands: ['deploy'],
    },
  ),
]);
