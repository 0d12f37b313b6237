/** Checks every host against what the parts need in any stage, and finds what each lacks. */
import { maxClockSkewMs } from '../../../storage/ceph/needs.ts';
import { controlHosts, type Deployment } from '../deployment.ts';
import { moveProblems, readerPackages, type ShareMove } from '../from-glusterfs/plan.ts';
import type { Needs, Part } from '../part.ts';
import type { HostPaths } from '../paths.ts';
import { inParallel, type Artifact, type Surveyed } from '../server.ts';
import { clockProblems, diskProblems, floatingProblems, kernelProblems, networkProblems, portProblems } from './checks.ts';
import type { Fleet } from './fleet.ts';
import { installedRecord } from './identify.ts';
import { requireNone } from './problems.ts';
import type { Problem } from '../../../host/checks/result.ts';

/** Disk space for the cache and the temporary files of a node image build. */
const buildMib = 2_048;

/** The packages and artifacts that a server lacks. */
export interface MissingInstallables extends Surveyed {
  readonly packages: readonly string[];
  readonly program: readonly Artifact[];
  readonly artifacts: readonly Artifact[];
  /** Folders whose .deb files to install. */
  readonly engines: readonly string[];
}

interface Subject {
  readonly fleet: Fleet;
  readonly servers: ReadonlyMap<number, Surveyed>;
  /** One for each stage. */
  readonly deployments: readonly Deployment[];
  readonly program: readonly Artifact[];
  readonly artifacts: readonly Artifact[];
  readonly parts: readonly Part[];
  readonly paths: HostPaths;
  readonly move: ShareMove | null;
}

/**
 * Checks all hosts, and returns what must be installed on each.
 * @throws {MachineError} that lists all problems
 */
export async function preflight(subject: Subject): Promise<readonly MissingInstallables[]> {
  const results = await inParallel([...subject.servers], ([index, surveyed]) => checkHost(subject, index, surveyed));
  // Another cluster holds the ports, networks and floating address, and the advice to free them would destroy it.
  const occupied = results.filter(
    ({ supplies: { facts }, problems }) => problems.length > 0 && !facts.isInstalled && facts.otherClusters.length > 0,
  );
  const problems = [
    ...otherClusterProblems(
      occupied.map(({ supplies }) => supplies),
      subject.deployments[0]?.name,
    ),
    ...clockProblems(subject.fleet.listed, subject.deployments[0]?.ceph && maxClockSkewMs),
    ...(subject.move === null ? [] : moveProblems(subject.move, subject.deployments[0] as Deployment, subject.paths)),
    ...results.flatMap((result) => (occupied.includes(result) ? [] : result.problems)),
    ...(occupied.length > 0 ? [] : await checkNeighbours(subject)),
  ];
  const distinct = new Map(problems.map((each) => [each.message, each])).values();
  requireNone([...Map.groupBy(distinct, ({ fix }) => fix).values()].flat());
  return results.map(({ supplies }) => supplies);
}

function otherClusterProblems(hosts: readonly Surveyed[], name: string | undefined): readonly Problem[] {
  return [...Map.groupBy(hosts, ({ facts }) => facts.otherClusters.join(' and '))].map(([other, group]) => {
    const subject = group.length > 1 ? 'these hosts run' : 'this host runs';
    return {
      message: `${group.map(({ server }) => server.label).join(', ')}: ${subject} the cluster ${other}, not ${name}`,
      fix: 'Correct name or hosts in the file. To reuse a host, first remove it from that cluster.',
    };
  });
}

function needsOf({ parts, paths }: Subject, deployments: readonly Deployment[], index: number | undefined): Required<Needs> {
  const needs = deployments
    .flatMap((deployment) => deployment.hosts.filter((host) => host.index === index).map((host) => ({ deployment, host, paths })))
    .flatMap((placement) => parts.flatMap((part) => (part.runsOn(placement) ? (part.needs?.(placement) ?? []) : [])));
  return {
    packages: needs.flatMap(({ packages = [] }) => packages),
    ports: needs.flatMap(({ ports = [] }) => ports),
    prerequisites: needs.flatMap(({ prerequisites = [] }) => prerequisites),
  };
}

const storeMibOn = (deployment: Deployment | undefined, index: number): number =>
  deployment?.ceph !== undefined && controlHosts(deployment).some((host) => host.index === index) ? deployment.ceph.storeMib : 0;

async function checkHost(
  subject: Subject,
  index: number,
  surveyed: Surveyed,
): Promise<{ supplies: MissingInstallables; problems: readonly Problem[] }> {
  const { server, facts } = surveyed;
  const lacking = (artifacts: readonly Artifact[]): readonly Artifact[] => artifacts.filter(({ path }) => !facts.artifacts.includes(path));
  const program = lacking(subject.program);
  const deployment = subject.deployments.findLast(({ hosts }) => hosts.some((each) => each.index === index));
  const host = deployment?.hosts.find((each) => each.index === index);
  if (deployment === undefined || host === undefined)
    return { supplies: { server, facts, program, packages: [], artifacts: [], engines: [] }, problems: [] };

  const { ports, prerequisites, ...needs } = needsOf(subject, subject.deployments, index);
  const packages = [...needs.packages, ...readerPackages(subject.move, index)];
  const missing = await server.findMissing([...packages.map(({ provides }) => provides), ...prerequisites.flatMap(({ anyOf }) => anyOf)]);
  const own = facts.isInstalled ? installedRecord(subject.fleet, surveyed) : null;
  const ownPorts = needsOf(subject, [own?.deployment ?? [], own?.settled?.deployment ?? []].flat(), own?.self).ports;
  const met = needsOf(subject, [own?.settled?.deployment ?? []].flat(), own?.self).prerequisites.filter((each) => each.isCheckedOnce);
  const artifacts = lacking(subject.artifacts);
  const mayBuild = server === subject.fleet.listed[0]?.server && artifacts.some(({ pack }) => pack === null);
  const uploadMib = [...program, ...artifacts].reduce((sum, { sizeMib }) => sum + sizeMib, mayBuild ? buildMib : 0);
  const storeMib = Math.max(0, storeMibOn(deployment, index) - storeMibOn(facts.record?.deployment, index));
  return {
    supplies: {
      server,
      facts,
      program,
      artifacts,
      packages: [...new Set(packages.filter(({ provides }) => missing.includes(provides)).map(({ name }) => name))],
      engines: [deployment.mesos, deployment.calico].flatMap(({ folder }) =>
        folder === null || facts.engines.includes(folder) ? [] : folder,
      ),
    },
    problems: [
      ...networkProblems(deployment, host, facts),
      ...floatingProblems(deployment, host, facts, mayHold(subject.fleet, deployment)),
      ...portProblems(deployment, host, facts, ports, ownPorts),
      ...kernelProblems(deployment, host, facts),
      ...diskProblems(subject.paths, host, facts, { uploadMib, storeMib }),
      ...prerequisites
        .filter(({ anyOf }) => anyOf.every((name) => missing.includes(name)))
        .filter(({ message }) => !met.some((each) => each.message === message))
        .map(({ message, fix }) => ({ message: `${host.ssh}: ${message}`, fix })),
    ],
  };
}

/** Whether the cluster itself may answer at the floating address. */
function mayHold({ record, listed, unlisted }: Fleet, { floatingAddress }: Deployment): boolean {
  const isRecorded = [record, record?.settled].some((each) => each?.deployment.floatingAddress === floatingAddress);
  return isRecorded && [...listed, ...unlisted].some(({ facts }) => facts.isInstalled);
}

async function checkNeighbours({ fleet, servers, deployments }: Subject): Promise<readonly Problem[]> {
  const deployment = deployments.at(-1);
  if (deployment?.floatingAddress == null || mayHold(fleet, deployment)) return [];
  const [host] = controlHosts(deployment);
  const prober = servers.get(host?.index ?? 0);
  // An address outside the subnet is reported already, and is not probed.
  if (host === undefined || prober === undefined || floatingProblems(deployment, host, prober.facts, false).length > 0) return [];
  if (!(await prober.server.hasNeighbour(deployment.floatingAddress))) return [];
  const message = `${host.ssh}: the floating address ${deployment.floatingAddress} is in use by another machine on its network`;
  return [{ message, fix: 'Set floating-address to an unused address.' }];
}
