/** Turns what a trial observed into findings: at least one for each agent, and each problem with its next step. */
import type { DaemonSettings } from '../../../daemon/settings.ts';
import { containerizerFix } from '../../../domain/mesos/missing-containerizer.ts';
import type { TrialAgent } from '../../../domain/mesos/trial.ts';
import type { TrialContext } from '../../../machines/mesos/trial.machine.ts';
import { error, ok, skipped, warning, type Finding, type Result } from '../../../host/checks/result.ts';

export type TrialReport = Pick<TrialContext, 'agents' | 'probes' | 'stderr' | 'failure' | 'leftover'>;
type Settings = Pick<DaemonSettings, 'image' | 'network' | 'networkPolicy'>;
type Running = Extract<TrialAgent, { state: 'running' }>;

const repeat = 'then repeat this command';
const seePolicy = 'see "Calico policy and addresses" in docs/operations/existing-cluster.md';
const checkFelix =
  'The executor must also reach its agent: check that Felix runs, with DefaultEndpointToHostAction set to Return or Accept.';
const mountShare = 'Mount the shared file system at PATH/share on that agent, where PATH is its attribute storage or the setting `storage`';

export function trialFindings(report: TrialReport, settings: Settings): readonly Finding[] {
  const { agents, failure, leftover } = report;
  const removal = `the removal of the trial is unconfirmed: ${leftover}`;
  const leftovers = leftover === null ? [] : [{ id: 'trial', ...warning(removal, 'Remove what remains. Its name contains "-trial-".') }];
  if (failure !== null) return [{ id: 'trial', ...error(`no agent is checked: ${failure}`, `Fix that cause, ${repeat}.`) }, ...leftovers];
  const findings = agents
    .toSorted((one, other) => one.hostname.localeCompare(other.hostname, 'en', { numeric: true }))
    .flatMap((agent) => findingsOf(agent, report, settings).map((each) => ({ ...each, message: `${agent.hostname}: ${each.message}` })));
  const none = error('no agent is checked, because none offered room for a container', `Add or free an agent, ${repeat}.`);
  return [...findings, ...(agents.every(({ state }) => state === 'unoffered') ? [{ id: 'trial', ...none }] : []), ...leftovers];
}

function findingsOf(agent: TrialAgent, report: TrialReport, settings: Settings): readonly Finding[] {
  if (agent.state === 'unoffered') {
    const fix = 'Check that it is active and not drained, and has free CPUs and memory for `mesos-roles`.';
    return [{ id: 'trial', ...skipped(`not checked: ${agent.why}`, fix) }];
  }
  const stderr = report.stderr[agent.taskId] ?? '';
  const withStderr = (message: string): string => (stderr === '' ? message : `${message}; stderr: ${quote(stderr)}`);
  if (agent.state === 'failed') {
    if (agent.lacks !== undefined)
      return [{ id: 'trial-launch', ...error(`the agent lacks the ${agent.lacks} containerizer`, `${containerizerFix(agent.lacks)}.`) }];
    const { id, cause, fix } = diagnose([agent.why, stderr], settings);
    return [{ id, ...error(withStderr(`${cause}: ${quote(shorten(agent.why))}`), fix) }];
  }
  const probe = report.probes[agent.taskId];
  if (agent.state === 'running' && agent.address === null)
    return [{ id: 'trial-network', ...error('Mesos reports no address for the container', 'Add network/cni to --isolation.') }];
  if (agent.state === 'starting' || probe === undefined) {
    const fix = `Check in the agent's log that it can fetch and unpack the image. ${checkFelix}`;
    return [{ id: 'trial-launch', ...error(withStderr('the container did not start in time'), fix) }];
  }
  if (probe.kind === 'unreachable') return [{ id: 'trial-network', ...unreachable(agent, probe.code, settings) }];
  if (probe.kind === 'noLogin') {
    const fix = 'Check that `image` names an image that `./regent image` built, and that the agent has docker/runtime in --isolation.';
    return [{ id: 'trial-ssh', ...error(withStderr(`SSH to the container fails: ${quote(probe.why)}`), fix) }];
  }
  const problems: Finding[] = [];
  if (probe.closedPorts.length > 0) {
    const message = `this host reaches the container's SSH port, but not ${probe.closedPorts.join(', ')}`;
    problems.push({
      id: 'trial-network',
      ...error(message, `Open these ports to this host in your policies and firewalls; ${seePolicy}.`),
    });
  }
  if (probe.closedPeers.length > 0) {
    const peers = hostnamesOf(report, [...new Set(probe.closedPeers.map(({ taskId }) => taskId))]);
    const ports = [...new Set(probe.closedPeers.map(({ port }) => port))].join(', ');
    const fix = `Check the routes between the agents, and that each ingress policy for the containers ends with a Pass rule; ${seePolicy}.`;
    problems.push({ id: 'trial-network', ...error(`its container cannot reach those on ${peers} (ports ${ports})`, fix) });
  }
  const share = checkShare(agent, report);
  if (share.status !== 'ok') problems.push({ id: 'trial-share', ...share });
  return problems.length > 0 ? problems : [{ id: 'trial', ...ok(`image, network and SSH work, and ${share.message}`) }];
}

/** Recognizes the messages of Mesos, Docker and the daemon's own launch. The first match counts. */
function diagnose(texts: readonly string[], { image, network }: Settings): { id: string; cause: string; fix: string } {
  const known: readonly (readonly [pattern: RegExp, id: string, cause: string, fix: string])[] = [
    [/sysrq-trigger/, 'launch', 'the kernel lacks /proc/sysrq-trigger, which Mesos masks', 'Boot a kernel with CONFIG_MAGIC_SYSRQ.'],
    [
      /unknown (CNI )?network|no (CNI )?network/i,
      'network',
      `the agent has no CNI network "${network}"`,
      "Set `network` to the name in a file of the agent's --network_cni_config_dir.",
    ],
    [/\bCNI\b/, 'network', 'the CNI plugin failed', "Check the agent's CNI configuration, its Calico Node and the IP pool."],
    [/no shared storage path/, 'share', 'the path of the share is unknown', 'Set `storage`.'],
    [
      /HOST_PATH|not under a shared mount/,
      'share',
      "the share's parent folder cannot be bound",
      `${mountShare}. PATH must be on a shared mount.`,
    ],
    [
      /archive for image|no such image|manifest|curl|unexpected HTTP response|failed to (pull|fetch)|blob|layer/i,
      'image',
      `the agent cannot get the image "${image}"`,
      "Check `image`, and that the agent's --docker_registry is reachable and has it. `./regent image` prints the tag and the archive.",
    ],
    [
      /did not register|REGISTRATION_TIMEOUT/,
      'launch',
      'the executor did not register in time',
      `Raise --executor_registration_timeout for the first unpacking. ${checkFelix}`,
    ],
    [/REASON_TASK_UNAUTHORIZED/, 'launch', 'Mesos refuses the task', "Let `mesos-principal` run tasks as root, in the masters' --acls."],
  ];
  const [, id = 'launch', cause = 'the task ended', fix = "Read the agent's log, and check `image` and the agent's flags."] =
    texts.flatMap((text) => known.filter(([pattern]) => pattern.test(text)))[0] ?? [];
  return { id: `trial-${id}`, cause, fix };
}

function unreachable({ address }: Running, code: string, { networkPolicy }: Settings): Result {
  const route = "Add a route from this host to Calico's pool, and one back";
  if (code !== 'ETIMEDOUT') return error(`this host has no route to the container at ${address} (${code})`, `${route}.`);
  const policy =
    networkPolicy === 'write'
      ? 'Check that Felix runs there, and that no firewall or earlier Calico policy drops the packets.'
      : `Add a Calico policy that admits this host; ${seePolicy}.`;
  return error(
    `the container at ${address} does not respond to this host: a route is missing, or a policy drops it`,
    `${route}. ${policy}`,
  );
}

/** The share is the file system with the cluster's marker, or else the one that most agents see. After a tie, every agent is reported. */
function checkShare({ taskId }: Running, report: TrialReport): Result {
  const shares = new Map(Object.entries(report.probes).flatMap(([id, probe]) => (probe.kind === 'entered' ? [[id, probe.share]] : [])));
  const share = shares.get(taskId) ?? { why: 'not probed' };
  if ('why' in share)
    return error(`the share is not usable: ${quote(share.why)}`, `${mountShare}. Root or uid 1000 must be able to write.`);
  const views = new Map([...shares].flatMap(([id, each]) => ('sees' in each ? [[id, new Set([id, ...each.sees])]] : [])));
  const marked = [...shares].flatMap(([id, each]) => ('isMarked' in each && each.isMarked ? id : []));
  const groupOf = (id: string): readonly string[] => [...(views.get(id) ?? [])].filter((other) => views.get(other)?.has(id) === true);
  if (views.size === 1 && !share.isMarked) {
    const message = `the container works, but its share (${share.type}) could not be compared with another agent's`;
    return skipped(message, 'Repeat this command when a second agent passes.');
  }
  const group = groupOf(taskId);
  const outsiders = [...views.keys()].filter((id) => !group.includes(id));
  const rankOf = (id: string): number => (marked.includes(id) ? views.size : 0) + groupOf(id).length;
  const differs = `its share (${share.type}) is not the file system of ${hostnamesOf(report, outsiders)}`;
  if (outsiders.some((id) => rankOf(id) > rankOf(taskId))) return error(differs, `${mountShare}.`);
  if (outsiders.some((id) => rankOf(id) === rankOf(taskId)))
    return error(differs, 'Check PATH/share on these agents with findmnt, and mount the shared file system where it is missing.');
  return ok(group.length > 1 ? `${group.length} agents see the same share (${share.type})` : "the share has the cluster's marker");
}

function hostnamesOf({ agents }: TrialReport, taskIds: readonly string[]): string {
  const names = agents.flatMap((agent) => ('taskId' in agent && taskIds.includes(agent.taskId) ? agent.hostname : []));
  return names.toSorted().join(', ');
}

/** A failed CNI plugin appends its whole log to the cause. */
const shorten = (text: string): string => (text.length > 400 ? `${text.slice(0, 400)}…` : text);

/** Foreign text on one line. Double quotes keep it from being taken for a suggested command. */
const quote = (text: string): string =>
  `"${text
    .trim()
    .replaceAll(/\s*\n\s*/g, ' | ')
    .replaceAll('"', "'")}"`;
