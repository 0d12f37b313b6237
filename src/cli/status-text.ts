/** `status` as text: health, URL, leader and problems first, details below. */
import type { ContainerSettings } from '../domain/changes/changes.ts';
import { formatEventLogEntry } from '../domain/events/event-log.ts';
import { nameHints } from '../domain/hint.ts';
import { nameOfTask } from '../domain/containers/find-container.ts';
import { adviceFor, isQuorumLost } from '../domain/etcd/quorum-advice.ts';
import { describeActiveDaemon, standbyAdvice } from '../domain/monitoring/standby.ts';
import type { ClusterStatus, ContainerStatus } from '../domain/monitoring/status.ts';
import { daysSince } from '../host/image/age.ts';
import { deploymentLines, hostTable } from '../operations/status/hosts-text.ts';
import { describeKernelWait } from '../operations/kernel-wait.ts';
import { table } from '../util/output.ts';
import { describeShare, type Role, type StatusReport, type Versions } from '../operations/status/report.ts';

/**
 * Formats the output of `regent status`.
 * @param verbose adds raw state paths, task ids and election timing
 */
export function statusText(report: StatusReport, verbose: boolean): string {
  const { status, url, processes, masters, zookeeper, imageMade, deployment, share, data = [] } = report;
  if (status.standby !== undefined)
    return [
      `Cluster   ${status.name}: standing by`,
      `Active    ${describeActiveDaemon(status.standby)}`,
      `Jupyter   ${url}`,
      ...(report.versions === undefined ? [] : [`Version   ${versionText(report.versions)}`]),
      '',
      `This daemon takes over if that one fails. Only the active daemon knows the cluster's health.\n${standbyAdvice}\n`,
    ].join('\n');
  const leader = status.containers.find(({ taskId }) => taskId === status.leader);
  const problems = [
    ...report.problems.map(({ message, fix }) => (fix === undefined ? message : `${message}. ${fix}`)),
    // After a quorum loss, show only that: all other waits follow from it.
    ...(isQuorumLost(status) && !verbose
      ? [nameHints(adviceFor(status.quorumLoss, (taskId) => nameOfTask(status.containers, taskId)).message, status.name)]
      : status.waitingFor),
    ...warningsOf(status),
  ];
  const [snapshot] = status.snapshots;
  const { heartbeatMs, electionMs, because } = status.electionTimes;
  const sections = [
    [
      `Cluster   ${status.name}: ${healthOf(report)}`,
      `Jupyter   ${url}`,
      `Leader    ${leader === undefined ? 'none' : `${leader.name ?? leader.taskId} on ${leader.agent ?? 'an unknown agent'}`}`,
      ...(deployment === undefined ? [] : deploymentLines(deployment, status.containers)),
    ],
    section(
      'Problems:',
      problems.map((problem) => `- ${problem}`),
    ),
    [containerTable(status, verbose)],
    deployment === undefined ? [] : [hostTable(deployment, verbose, status.drained)],
    [
      ...(status.applied === undefined ? [] : [`Size      ${status.size} containers, each with ${resourcesOf(status.applied)}`]),
      ...(status.applied?.egress === undefined ? [] : [`Egress    ${status.applied.egress.replaceAll(',', ', ')}`]),
      ...(share === undefined ? [] : [`Storage   ${describeShare(share)}`]),
      ...(data.length === 0 ? [] : [`Data      ${data.join(', ')}`]),
      ...rolloutLine(status),
      ...[describeKernelWait(status) ?? []].flat().map((waiting) => `Kernels   ${waiting}`),
      snapshot === undefined ? 'Snapshot  none on the share yet' : `Snapshot  revision ${snapshot.revision}, taken at ${snapshot.takenAt}`,
      ...backupLine(status),
      ...jobLines(status),
      ...(report.versions === undefined ? [] : [`Version   ${versionText(report.versions)}`]),
      ...(imageMade === null ? [] : [`Image     built on ${imageMade.toISOString().slice(0, 10)} (age: ${daysSince(imageMade)} d)`]),
      ...(verbose ? [`Election  timeout ${electionMs} ms, heartbeat ${heartbeatMs} ms (${because})`] : []),
    ],
    section('Control plane:', [daemonRoles(processes, status.pid), masters, zookeeper].flatMap(rolesLine)),
    section('States:', verbose ? status.state.split('; ') : []),
    section('Recent events:', status.decisions.slice(-10).map(formatEventLogEntry)),
  ];
  return sections.flatMap((lines) => (lines.length === 0 ? [] : `${lines.join('\n')}\n`)).join('\n');
}

function warningsOf({
  distrusted,
  starved,
  isOverloaded,
  backup,
  jobs,
  notifyErrors = [],
  recheckError,
  egressWarnings = [],
  apiListenError,
}: ClusterStatus): readonly string[] {
  const failure = backup?.lastFailure;
  const isBackupFailing = failure != null && failure.atMs > (backup?.lastSuccess?.atMs ?? 0);
  return [
    ...distrusted,
    ...starved,
    ...egressWarnings,
    ...(isOverloaded === true ? ["the daemon's host is overloaded, so Regent waits longer before it replaces a container"] : []),
    ...(isBackupFailing ? [`the last backup failed: ${failure.message}`] : []),
    ...(jobs?.error == null ? [] : [`no job can start: ${jobs.error}`]),
    ...(recheckError == null ? [] : [`cannot check users at the provider, so they keep their access: ${recheckError}`]),
    ...notifyErrors.map((error) => `cannot send notifications: ${error}`),
    ...(apiListenError === undefined ? [] : [`cannot serve the API on TLS: ${apiListenError}. Free the port, or change api-listen.`]),
  ];
}

function versionText({ version, commandVersion, upgradingTo }: Versions): string {
  const shown = version ?? 'an earlier release';
  if (upgradingTo !== undefined) return `${shown}, upgrading to ${upgradingTo} (if that was interrupted, run \`./regent upgrade\`)`;
  return version === commandVersion ? shown : `${shown} (this command is ${commandVersion}; \`./regent upgrade\` switches to it)`;
}

const resourcesOf = ({ cpus, memMib }: ContainerSettings): string => `${cpus} CPU and ${memMib} MiB`;

function rolloutLine({ rollout }: ClusterStatus): readonly string[] {
  if (rollout === undefined || rollout.phase === 'complete') return [];
  const { phase, from, to, reason } = rollout;
  const image = to.image === from.image ? '' : `${to.image} with `;
  return [`Rollout   to ${image}${resourcesOf(to)}: ${stateLabel(phase)}${reason === '' ? '' : ` (${reason})`}`];
}

function backupLine({ backup }: ClusterStatus): readonly string[] {
  const last = backup?.lastSuccess;
  const next = backup?.nextAtMs == null ? '' : `; the next is due at ${new Date(backup.nextAtMs).toISOString()}`;
  if (last != null) return [`Backup    ${last.id}, taken at ${new Date(last.atMs).toISOString()}${next}`];
  return backup?.repository == null ? [] : ['Backup    none yet'];
}

function jobLines({ jobs }: ClusterStatus): readonly string[] {
  if (jobs === undefined || jobs.count === 0) return [];
  const counts = `Jobs      ${jobs.count}: ${jobs.running} running, ${jobs.paused} paused, ${jobs.failing} failing`;
  if (jobs.lastProblem === null) return [counts];
  const { job, run } = jobs.lastProblem;
  return [counts, `          last problem: "${job}", due at ${new Date(run.dueMs).toISOString()}, ${run.status}: ${run.reason ?? ''}`];
}

function healthOf({ status, processes, problems }: StatusReport): string {
  if (processes.some(({ role, pid }) => role === 'gateway' && pid === null)) return 'unavailable';
  if (isQuorumLost(status)) return 'unavailable';
  if (status.tags.includes('paused')) return 'paused';
  if (!status.whole) return status.exposure.container === null ? 'unavailable' : 'degraded';
  return problems.length + warningsOf(status).length === 0 ? 'healthy' : 'serving, with problems';
}

function section(title: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
}

function containerTable({ containers }: ClusterStatus, verbose: boolean): string {
  const rows = containers
    .toSorted((a, b) => ((a.name ?? '~') < (b.name ?? '~') ? -1 : 1))
    .map(({ name, state, agent, address, etcdMember, sinceMs, taskId, kernels }) => [
      name ?? '-',
      verbose ? state : stateLabel(state),
      agent ?? '-',
      address ?? '-',
      etcdMember,
      `${Math.round((Date.now() - sinceMs) / 1000)} s`,
      kernelCount(kernels),
      ...(verbose ? [taskId] : []),
    ]);
  return table([['NAME', 'STATE', 'AGENT', 'ADDRESS', 'ETCD', 'SINCE', 'KERNELS', ...(verbose ? ['TASK'] : [])], ...rows]);
}

function kernelCount(kernels: ContainerStatus['kernels']): string {
  const busy = kernels?.filter((kernel) => kernel.busy).length ?? 0;
  return busy === 0 ? String(kernels?.length ?? '-') : `${kernels?.length} (${busy} busy)`;
}

/** The innermost state of the first region, in words: `alive.member.hostingJupyter` is "hosting jupyter". */
function stateLabel(path: string): string {
  const innermost = path.replace(/;.*/, '').replace(/.*\./, '');
  return innermost.replace(/[A-Z]/g, (capital) => ` ${capital.toLowerCase()}`);
}

function daemonRoles(processes: StatusReport['processes'], activePid: number): readonly Role[] {
  return processes
    .filter(({ role }) => role.startsWith('daemon'))
    .map(({ role, pid }) => ({ role, state: pid === null ? 'stopped' : pid === activePid ? 'active' : 'standby' }));
}

/** Formats the roles of a service's instances, unless it has only one. */
function rolesLine(instances: readonly Role[]): readonly string[] {
  return instances.length < 2 ? [] : [instances.map(({ role, state }) => `${role} ${state}`).join(', ')];
}
