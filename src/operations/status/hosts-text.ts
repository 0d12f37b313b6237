/** The lines that `status` adds for a deployment. */
import { describeSpace, holdersOf, isRedundant, spaceOf, standInNotice } from '../../domain/monitoring/host-health.ts';
import type { DeploymentStatus, HostReport } from '../../domain/monitoring/host-health.ts';
import type { ContainerStatus } from '../../domain/monitoring/status.ts';
import { table } from '../../util/output.ts';

/** The services that are always listed. Others appear only if they are unhealthy, or with --verbose. */
const mainServices = ['daemon', 'gateway', 'infra-etcd', 'zookeeper', 'mesos-master', 'mesos-agent', 'felix'];

export function deploymentLines(deployment: DeploymentStatus, containers: readonly ContainerStatus[]): readonly string[] {
  const { hosts, floatingAddress } = deployment;
  const reachable = hosts.filter(({ report }) => report !== null).length;
  const redundancy = isRedundant(deployment, containers) ? 'any one may fail' : 'redundancy is lost';
  const notice = standInNotice(deployment);
  const space = spaceOf(deployment);
  const online = hosts.filter(({ report }) => report?.brick?.isOnline === true).length;
  const recovery = hosts.some(({ report }) => (report?.brick?.pendingHeals ?? 0) > 0) && online === 3 ? ', recovering' : '';
  return [
    ...(floatingAddress === null ? [] : [`Address   ${floatingAddress} on ${holdersOf(deployment).join(' and ') || 'no reachable host'}`]),
    `Hosts     ${reachable} of ${hosts.length} reachable; ${redundancy}`,
    ...(space === undefined ? [] : [`Storage   ${online} of 3 replicas online${recovery}; ${describeSpace(space)}`]),
    ...(notice === null ? [] : [`Engines   ${notice}`]),
  ];
}

export function hostTable({ hosts }: DeploymentStatus, verbose: boolean, drained: readonly string[] = []): string {
  const rows = hosts.map(({ name, address, isControl, report }) => [
    name,
    address,
    `${isControl ? 'control' : 'worker'}${drained.includes(name) ? ', drained' : ''}`,
    report?.brick == null ? '-' : report.brick.isOnline ? 'online' : 'offline',
    report === null ? 'unreachable' : servicesOf(report, verbose),
  ]);
  return table([['HOST', 'ADDRESS', 'ROLE', 'REPLICA', 'SERVICES'], ...rows]);
}

function servicesOf({ services, isDaemonActive }: HostReport, verbose: boolean): string {
  const shown = services
    .filter(({ name, state }) => verbose || state !== 'active' || mainServices.includes(name))
    .map(({ name, state }) => {
      if (state !== 'active') return `${name} (${state})`;
      return name === 'daemon' ? `daemon (${isDaemonActive ? 'active' : 'standby'})` : name;
    });
  return [...shown, ...(shown.length < services.length ? [`${services.length - shown.length} more`] : [])].join(', ');
}
