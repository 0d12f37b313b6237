/** Reads cluster.yaml. Options and environment variables do not override it, so every workstation deploys the same. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { controlHostCount } from '../deployment.ts';
import { isOverlapping } from '../plan/checks.ts';
import { maxHosts } from '../plan/identify.ts';
import { UsageError } from '../../../domain/errors.ts';
import { readSettings, settingSpecs, type Settings, type SettingSource } from '../../../domain/settings.ts';
import { replicated } from '../../../domain/settings/topics/infrastructure.ts';
import { parseHostEntry, type HostEntry } from '../../../domain/settings/host-list.ts';
import { requireCompleteSso } from '../../../domain/settings/topics/logins.ts';
import { isUrl } from '../../../domain/settings/topics/servers.ts';
import { sourcesOf } from '../../../config/sources.ts';
import { canRoute } from '../plan/egress-mode.ts';
import { dataPathOf } from '../../../domain/settings/data-entries.ts';
import { isAtOrBelow } from '../../../storage/host-folders/place.ts';
import { collides, systemFolder } from '../../../storage/host-folders/refusals.ts';

export interface ClusterFile extends SettingSource {
  readonly path: string;
  readonly settings: Settings;
  readonly entries: readonly HostEntry[];
  readonly pool: string;
}

const defaultPool = '10.231.0.0/16';
/** Each of 256 slices must hold a Calico block of 64 addresses. */
const maxPoolBits = 18;

/** Settings of other commands that would seem to have an effect. */
export const inapplicable: Readonly<Record<string, string>> = {
  listen: 'Use floating-address and https-port.',
  'api-listen': 'Use api-port.',
  'calico-bin': 'Use calico-package.',
  'notebook-dir': 'Remove it: a folder of one machine would be lost with it. Servers keep the notebooks on the share.',
  agents: 'Remove it: every host runs an agent.',
  masters: 'Remove it: every control host runs a master.',
  standbys: 'Remove it: every control host runs a daemon.',
  socket: 'Remove it: the daemons use the default socket.',
  'key-file': 'Remove it: the control hosts keep the key.',
  insecure: 'Remove it: the gateways always use TLS.',
};

const exclusive = [
  ['mesos', 'mesos-engine'],
  ['mesos', 'mesos-package'],
  ['mesos', 'zookeeper'],
  ['network', 'calico-encapsulation'],
  ['network', 'calico-engine'],
  ['network', 'calico-package'],
  ['image', 'requirements'],
  ['image', 'debian-packages'],
] as const;

const paired = [
  ['tls-cert', 'tls-key'],
  ['infra-etcd-cert', 'infra-etcd-key'],
  ['backup-repository', 'backup-password-file'],
] as const;

/**
 * Reads and validates a cluster file. Unless it `isApplied`, an ambiguous value keeps its meaning.
 * @throws {UsageError} that names the line and the key
 */
export function readClusterFile(path: string, { isApplied = true } = {}): ClusterFile {
  const source = sourcesOf({ config: path }, { HOME: process.env['HOME'] }, { imageIsPath: true, isApplied })[0] as SettingSource;
  const settings = readSettings([source]);
  const entries = (settings.hosts ?? []).flatMap((text) => parseHostEntry(text) ?? []);
  const file = { ...source, path, settings, entries, pool: settings.pool ?? defaultPool };
  if (entries.length === 0) refuse(file, 'hosts', 'no hosts are listed', 'Add a line such as `hosts: [server1, server2, server3]`.');
  const repeated = entries.find((entry, position) => entries.findIndex(({ ssh }) => ssh === entry.ssh) !== position);
  if (repeated !== undefined) refuse(file, 'hosts', `duplicate address "${repeated.ssh}"`, 'List each server once.');
  if (settings.sshConfig !== undefined && !existsSync(settings.sshConfig))
    refuse(file, 'ssh-config', `there is no file "${settings.sshConfig}"`, 'Correct the path, or remove the key to use ~/.ssh/config.');
  return file;
}

/** The checks that `undeploy` does not need. Throws as `readClusterFile` does. */
export function requireDeployable(file: ClusterFile): void {
  const { settings, values, entries, pool } = file;
  if (entries.length < controlHostCount || entries.length > maxHosts)
    refuse(
      file,
      'hosts',
      `a cluster needs ${controlHostCount} to ${maxHosts} hosts, not ${entries.length}`,
      'To remove one of three, list its replacement. For a single machine, use `./regent up`.',
    );
  if (settings.floatingAddress === undefined)
    refuse(
      file,
      'floating-address',
      'floating-address is missing',
      "Set it to an unused address in the hosts' subnet, or to none behind a load balancer.",
    );
  for (const [flag, next] of Object.entries(inapplicable)) if (flag in values) refuse(file, flag, 'does not apply to a deployment', next);
  if (settings.storage === replicated)
    refuse(file, 'storage', 'replicated is only for `up`', 'Remove the key: servers replicate by default.');
  if (settings.storageSize !== undefined && settings.storage !== undefined)
    refuse(file, 'storage-size', 'cannot be combined with storage', "Remove the key: it sizes only Regent's own storage.");
  if (settings.egressMode === 'routed' && !canRoute(settings))
    refuse(
      file,
      'egress-mode',
      'routed cannot be combined with mesos or network',
      "Remove the key, and use the proxy or your Calico's policies.",
    );
  requireSuitableData(file);
  requireCompleteSso(settings);
  if (values['tls'] === 'false') refuse(file, 'tls', 'the gateways always use TLS', 'Remove the key.');
  for (const [one, other] of exclusive)
    if (one in values && other in values) refuse(file, other, `cannot be combined with ${one}`, 'Remove one of them.');
  for (const [one, other] of paired.flatMap(([first, second]) => [[first, second] as const, [second, first] as const]))
    if (one in values && !(other in values)) refuse(file, one, `needs ${other}`, 'Set both, or neither.');
  for (const engine of ['mesos', 'calico']) {
    const flag = `${engine}-package`;
    const checksum = `${engine}-package-checksum`;
    if (values[`${engine}-engine`] === 'embedded' && flag in values)
      refuse(file, flag, 'cannot be combined with the embedded engine', 'Remove one of them.');
    if (isUrl(values[flag] ?? '') && !(checksum in values))
      refuse(file, flag, `a URL needs ${checksum}`, "Set it to the file's SHA-256, as its makers publish it or as `sha256sum` prints it.");
    if (checksum in values && !(flag in values)) refuse(file, checksum, `needs ${flag}`, 'Set both, or neither.');
  }
  if (settings.calicoEngine === 'embedded' && settings.calicoEncapsulation === 'vxlan')
    refuse(file, 'calico-encapsulation', 'the embedded Calico has no VXLAN', 'Remove the key.');
  if (settings.httpsPort === settings.apiPort)
    refuse(file, 'api-port' in values ? 'api-port' : 'https-port', 'https-port and api-port are the same', 'Choose different ports.');
  if (settings.network !== undefined && settings.pool === undefined)
    refuse(file, 'network', 'needs pool', "Set pool to the addresses of the site's Calico.");
  if (settings.network === undefined && Number(pool.split('/')[1]) > maxPoolBits)
    refuse(file, 'pool', `"${pool}" is too small to divide among hosts`, `Give a /${maxPoolBits} or a larger network.`);
  if (isOverlapping(pool, settings.meshNetwork))
    refuse(
      file,
      'pool' in values ? 'pool' : 'mesh-network',
      `pool ${pool} overlaps mesh-network ${settings.meshNetwork}`,
      'Choose separate networks.',
    );
}

/**
 * Checks the folders in `data`. Compares only the paths' text; each host checks the rest. The workstation may have the same network mounts,
 * or be a host itself.
 */
function requireSuitableData(file: ClusterFile): void {
  const { settings, values } = file;
  if (settings.data === undefined) return;
  if (settings.mesos !== undefined)
    refuse(
      file,
      'data',
      "cannot be combined with mesos, because Regent does not manage a site's agents",
      'See docs/guides/host-folders.md#data-folders.',
    );
  const named = settingSpecs.flatMap(({ flag, isPath }) => (flag === 'image' || isPath !== undefined ? (values[flag] ?? []) : []));
  for (const folder of settings.data.map(dataPathOf)) {
    if (/^\/(home\/[^/]+)?$/.test(folder) || systemFolder.test(folder) || collides(folder))
      refuse(file, 'data', `"${folder}" is a system folder or a whole home directory`, 'Give a folder that holds only data.');
    const inside = [resolve(file.path), ...named].find((path) => isAtOrBelow(path, folder));
    if (inside !== undefined)
      refuse(file, 'data', `"${folder}" contains "${inside}", which notebooks could then read or change`, 'Keep that outside the folder.');
  }
}

export function refuse({ place }: SettingSource, flag: string, problem: string, next: string): never {
  throw new UsageError(`${place(flag)}: ${problem}`, { next });
}
