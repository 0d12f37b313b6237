/** What the hosts of a deployment report about themselves, and the problems that follow from it. */
import { isActiveFollower, type ContainerStatus } from './status.ts';

export const engineKinds = ['installed', 'embedded', 'external'] as const;

export interface ServiceStatus {
  readonly name: string;
  readonly unit: string;
  /** systemd's active state, or `unresponsive` if the unit is active but fails its probe. */
  readonly state: string;
}

export interface HostReport {
  readonly version: string;
  readonly services: readonly ServiceStatus[];
  readonly hasFloatingAddress: boolean;
  readonly isDaemonActive: boolean;
  /** `null` on a host without a replica. `pendingHeals` counts the objects that it coordinates, and that lack a copy. */
  readonly brick: { readonly isOnline: boolean; readonly pendingHeals: number } | null;
  readonly freeMib: number;
  /** A sentence for each data folder that is unavailable. */
  readonly dataProblems?: readonly string[] | undefined;
  /** The entries of the setting `data`. */
  readonly data?: readonly string[] | undefined;
  /** What files may use of Regent's own storage. */
  readonly space?: { readonly totalBytes: number; readonly freeBytes: number } | undefined;
}

export interface HostStatus {
  readonly name: string;
  readonly address: string;
  readonly isControl: boolean;
  /** Exactly one of `report` and `error` is set. */
  readonly report: HostReport | null;
  readonly error: string | null;
}

export interface DeploymentStatus {
  readonly floatingAddress: string | null;
  readonly mesos: (typeof engineKinds)[number];
  readonly calico: (typeof engineKinds)[number];
  readonly hosts: readonly HostStatus[];
}

export interface HostProblem {
  readonly message: string;
  readonly fix: string;
  /** Whether the loss of one more host could now stop Jupyter. */
  readonly costsRedundancy: boolean;
}

type Placed = Pick<ContainerStatus, 'agent' | 'etcdMember' | 'tags'>;

/** The free space that a host's services need. */
export const minFreeMib = 2_048;

const votersIn = (containers: readonly Placed[]): readonly Placed[] =>
  containers.filter((container) => container.etcdMember === 'leader' || isActiveFollower(container));

export const holdersOf = ({ hosts }: DeploymentStatus): readonly string[] =>
  hosts.filter(({ report }) => report?.hasFloatingAddress).map(({ name }) => name);

export function deploymentProblems(deployment: DeploymentStatus, containers: readonly Placed[]): readonly HostProblem[] {
  return [
    ...quorumProblems(deployment),
    ...deployment.hosts.flatMap((host) => hostProblems(host, deployment)),
    ...spaceProblems(deployment),
    ...addressProblems(deployment),
    ...placementProblems(votersIn(containers)),
    ...versionProblems(deployment),
  ];
}

/** Whether any one host may lose power now. */
export function isRedundant(deployment: DeploymentStatus, containers: readonly Placed[]): boolean {
  const isOnLostHost = ({ agent }: Placed): boolean => deployment.hosts.some(({ name, report }) => name === agent && report === null);
  const voters = votersIn(containers);
  return (
    voters.length >= 3 && !voters.some(isOnLostHost) && !deploymentProblems(deployment, voters).some((problem) => problem.costsRedundancy)
  );
}

/** Returns a notice that names the embedded stand-ins in use; `null` if both Mesos and Calico are real. */
export function standInNotice({ mesos, calico }: Pick<DeploymentStatus, 'mesos' | 'calico'>): string | null {
  const embedded = [...(mesos === 'embedded' ? ['Mesos'] : []), ...(calico === 'embedded' ? ['Calico'] : [])];
  if (embedded.length === 0) return null;
  return `the embedded ${embedded.join(' and ')} ${embedded.length === 1 ? 'stands' : 'stand'} in, for tests and evaluation only`;
}

/** Returns a problem if most control hosts are unreachable, in which case `deploy` cannot replace any host. */
export function quorumProblems({ hosts }: DeploymentStatus): readonly HostProblem[] {
  const control = hosts.filter(({ isControl }) => isControl);
  const lost = control.filter(({ report }) => report === null).map(({ name }) => name);
  if (lost.length * 2 <= control.length) return [];
  const share = `${lost.length} of ${control.length}`;
  const message = `${share} control hosts are unreachable (${lost.join(', ')}), and there is no quorum without them`;
  const fix =
    `Bring ${lost.length === control.length ? 'two' : 'one'} back, then run \`./regent recover\` if Jupyter stays down. ` +
    'Saved files are kept. If two disks are lost, restore a backup onto empty servers with `./regent restore --config FILE`.';
  return [{ message, fix, costsRedundancy: true }];
}

export function hostProblems({ name, isControl, report, error }: HostStatus, deployment: DeploymentStatus): readonly HostProblem[] {
  const problems: HostProblem[] = [];
  const add = (message: string, fix: string, costsRedundancy = isControl): void => void problems.push({ message, fix, costsRedundancy });
  if (report === null) {
    const replace = quorumProblems(deployment).length === 0 ? ', or replace it in the host list and deploy again' : '';
    add(`${name} is unreachable: ${error}`, `Restore its power or network${replace}.`);
    return problems;
  }
  for (const { name: service, state } of report.services)
    if (state !== 'active')
      add(`${service} on ${name} is ${state}`, `Check \`./regent logs ${name}/${service}\`. Deploying again starts stopped services.`);
  if (report.brick?.isOnline === false)
    add(`the storage replica on ${name} is offline`, `Check \`./regent logs ${name}/storage-keeper\`, and the logs of its ceph services.`);
  if (report.brick !== null && report.brick.pendingHeals > 0)
    add(
      `the storage is recovering: about ${report.brick.pendingHeals} of the objects on ${name} lack a copy`,
      'They are copied automatically once every replica is online. Stop no other host until then.',
    );
  for (const problem of report.dataProblems ?? []) add(`on ${name}, ${problem}`, 'Check the folder and its mount on that host.', false);
  if (report.freeMib < minFreeMib) add(`only ${report.freeMib} MiB are free on ${name}`, `Free at least ${minFreeMib} MiB.`, false);
  return problems;
}

/** A cloud's network may drop VRRP, or pass it and not deliver packets to the address. Neither can be told apart from a firewall. */
export const cloudAdvice =
  'Most clouds support neither VRRP nor an address that moves between hosts: there, set `floating-address: none` and use a load balancer';

export const vrrpAdvice = `A firewall must allow VRRP (IP protocol 112) between the control hosts. ${cloudAdvice}`;

export function addressProblems(deployment: DeploymentStatus): readonly HostProblem[] {
  const { floatingAddress } = deployment;
  const holders = holdersOf(deployment);
  if (floatingAddress === null || holders.length === 1) return [];
  const [subject, fix] =
    holders.length === 0
      ? ['no reachable host holds', 'Check `./regent logs keepalived` and `./regent logs gateway`.']
      : [`${holders.join(' and ')} each hold`, `${vrrpAdvice}.`];
  return [{ message: `${subject} the floating address ${floatingAddress}`, fix, costsRedundancy: true }];
}

/** The space of the fullest store; `undefined` with a site's own storage. */
export const spaceOf = ({ hosts }: Pick<DeploymentStatus, 'hosts'>): HostReport['space'] =>
  hosts.flatMap(({ report }) => report?.space ?? []).sort((one, other) => one.freeBytes - other.freeBytes)[0];

const inGib = (bytes: number): string => (bytes / 1_024 ** 3).toFixed(1);
export const describeSpace = ({ totalBytes, freeBytes }: NonNullable<HostReport['space']>): string =>
  `${inGib(freeBytes)} of ${inGib(totalBytes)} GiB free`;

/** `null` while at least 15 % are free. */
export function spaceShortage(space: HostReport['space'] | null): string | null {
  if (space == null || space.freeBytes >= 0.15 * space.totalBytes) return null;
  return `the shared storage is ${space.freeBytes === 0 ? 'full, so saves fail' : 'almost full'}: ${describeSpace(space)}`;
}

export function spaceProblems(deployment: DeploymentStatus): readonly HostProblem[] {
  const message = spaceShortage(spaceOf(deployment));
  const fix = 'Delete files, or raise storage-size in the cluster file and deploy again.';
  return message === null ? [] : [{ message, fix, costsRedundancy: false }];
}

function placementProblems(voters: readonly Placed[]): readonly HostProblem[] {
  return [...Map.groupBy(voters, ({ agent }) => agent)]
    .filter(([, { length }]) => length > 1 && length * 2 >= voters.length)
    .map(([agent, { length }]) => ({
      message: `${agent} runs ${length} of ${voters.length} etcd voters, so etcd would lose its quorum with it`,
      fix:
        voters.length % 2 === 0 ? 'Use an odd number of containers.' : 'Restore or undrain the other hosts, then run `./regent rebalance`.',
      costsRedundancy: true,
    }));
}

function versionProblems({ hosts }: DeploymentStatus): readonly HostProblem[] {
  const versions = new Set(hosts.flatMap(({ report }) => report?.version ?? []));
  if (versions.size < 2) return [];
  return [{ message: `the hosts run different versions: ${[...versions].join(', ')}`, fix: 'Finish the upgrade.', costsRedundancy: false }];
}
