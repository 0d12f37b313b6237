/** Checks the flags of Mesos agents that Regent does not start: their containerizer, and the guarantees of docs/reference/security.md. */
import { localAddresses } from '../../adapters/local-addresses.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { agentsOf } from '../../adapters/mesos/operator.ts';
import { agentFlagsOf, type AgentLogin } from '../../adapters/mesos-containerizer/agent.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { containerizerFix } from '../../domain/mesos/missing-containerizer.ts';
import { closeAgentsFix } from '../../domain/mesos/open-agents.ts';
import { principalSteps } from '../../domain/mesos/refusals.ts';
import type { Settings } from '../../domain/settings.ts';
import { hostCgroupVersion, type CgroupVersion } from '../apache-mesos.ts';
import { error, ok, skipped, warning, type Finding, type Problem } from './result.ts';

type Flags = Readonly<Record<string, string>>;

export interface AgentHosts {
  /** `null` if the agents may be on other hosts. Mesos does not report it. */
  readonly cgroupVersion: CgroupVersion | null;
  /** Whether the agents start their executors through `executorWrapper`. */
  readonly hasExecutorWrapper: boolean;
  /** Whether, without the setting, the agents' flags choose the containerizer. Otherwise it is docker. */
  readonly detectsContainerizer?: boolean;
  readonly localLogin?: AgentLogin | undefined;
}

interface Gap extends Problem {
  readonly id: string;
  /** Set if the gap depends on a fact that is unknown. */
  readonly isUncertain?: true;
}

const restart =
  "and restart the agents one at a time. That stops the tasks of other frameworks that do not checkpoint. Regent's containers keep " +
  'running with their old isolators.';

const listOf = (flags: Flags, flag: string): readonly string[] => (flags[flag] ?? '').split(',').map((item) => item.trim());

/** The guarantees that an agent with these flags does not give. */
export function missingGuarantees(flags: Flags, { cgroupVersion, hasExecutorWrapper }: AgentHosts): readonly Gap[] {
  const isolators = listOf(flags, 'isolation').flatMap((name) => (name === 'cgroups' ? ['cgroups/cpu', 'cgroups/mem'] : name));
  const has = (name: string): boolean => isolators.includes(name) || (name.startsWith('cgroups/') && isolators.includes('cgroups/all'));
  const needs = (id: string, name: string, message: string): readonly Gap[] =>
    has(name) ? [] : [{ id, message, fix: `Add ${name} to --isolation, ${restart}` }];
  const oomGap = {
    id: 'agent-oom',
    message: 'on cgroup v2, Mesos destroys the whole container if one kernel exceeds mem',
    fix: hasExecutorWrapper
      ? `Remove cgroups/mem from --isolation, ${restart}`
      : 'No flag prevents this. Leave room in mem, or let `./regent deploy` install the agents.',
  };
  const possibleOomGap: Gap = {
    id: 'agent-cgroup',
    message: `the cgroup version is not checked; ${oomGap.message}`,
    fix: "Run this on an agent's host. Version 1 needs no action.",
    isUncertain: true,
  };
  const apiGap = {
    id: 'agent-api',
    message: "the agent's API runs any command as root without a login, so no container starts where it can reach that",
    fix: closeAgentsFix,
  };
  return [
    ...needs('agent-pid-namespace', 'namespaces/pid', "containers see the host's processes"),
    ...needs('agent-ipc-namespace', 'namespaces/ipc', "containers share the host's IPC namespace, and /dev/shm can exceed mem"),
    ...needs('agent-capabilities', 'linux/capabilities', "a container's root keeps all capabilities"),
    ...needs('agent-processes', 'cgroups/pids', 'a container can start any number of processes and threads'),
    ...needs('agent-cpu', 'cgroups/cpu', 'containers have no CPU weight'),
    ...(cgroupVersion === 2 && hasExecutorWrapper ? [] : needs('agent-memory', 'cgroups/mem', 'mem is no limit, and containers may swap')),
    ...(cgroupVersion !== 1 && has('cgroups/mem') ? [cgroupVersion === 2 ? oomGap : possibleOomGap] : []),
    ...(['readonly', 'readwrite'].every((realm) => flags[`authenticate_http_${realm}`] === 'true') ? [] : [apiGap]),
  ];
}

/** Names the agents that cannot launch the cluster's containers. That is an error if they are all `total` agents. */
function checkContainerizer(
  given: Settings['containerizer'],
  agents: readonly { hostname: string; flags: Flags }[],
  total: number,
): readonly Finding[] {
  const wanted = given ?? 'docker';
  const lacking = agents.filter(({ flags }) => !listOf(flags, 'containerizers').includes(wanted)).map(({ hostname }) => hostname);
  if (lacking.length === 0) return [];
  const setting = given === undefined ? 'containerizer is not set, and its default is docker' : `containerizer is ${given}`;
  const message = `${lacking.join(', ')}: no container can start, because ${setting}, which their --containerizers lacks`;
  return [{ id: 'agent-containerizer', ...(lacking.length === total ? error : warning)(message, `${containerizerFix(wanted)}.`) }];
}

/** One finding per problem. Nothing without masters, which another check reports. */
export async function examineAgents({ mesos, ...settings }: Settings, hosts: AgentHosts): Promise<readonly Finding[]> {
  if (mesos === undefined) return [];
  const isDetected = settings.containerizer === undefined && hosts.detectsContainerizer === true;
  const usesMesos = isDetected || settings.containerizer === 'mesos';
  const access = await Promise.try(() => readMesosAccess({ ...settings, mesos })).catch(() => null);
  if (access === null) return [];
  const agents = await agentsOf(access).catch(() => []);
  const errors: string[] = [];
  const replies = await Promise.all(
    agents.map(async ({ hostname, address, port }) => {
      const flags = await agentFlagsOf(`${address}:${port}`, { ...access, localLogin: hosts.localLogin }).catch(
        (cause: unknown): Flags | undefined =>
          // The embedded agent serves no flags.
          errorMessageOf(cause).includes(': 404 ') ? { containerizers: 'docker' } : void errors.push(errorMessageOf(cause)),
      );
      return flags === undefined ? [] : [{ hostname, address, flags }];
    }),
  );
  const read = replies.flat().toSorted((one, other) => one.hostname.localeCompare(other.hostname));
  // An agent without Docker is examined too, because the fix is to use its Mesos containerizer.
  const examined = read.filter(({ flags }) => {
    const offered = listOf(flags, 'containerizers');
    return offered.includes('mesos') && (usesMesos || !offered.includes('docker'));
  });
  const own = localAddresses();
  const gaps = examined.flatMap(({ hostname, address, flags }) => {
    const cgroupVersion = hosts.cgroupVersion ?? (own.includes(address) ? hostCgroupVersion() : null);
    return missingGuarantees(flags, { ...hosts, cgroupVersion }).map((gap) => ({ ...gap, hostname }));
  });
  const credentials = `Give them the credentials of mesos-principal.${access.principal === undefined ? ` ${principalSteps}` : ''}`;
  const missing = [...Map.groupBy(gaps, ({ id }) => id).values()].flatMap((same) =>
    same.slice(0, 1).map(({ id, message, fix, isUncertain = false }) => ({
      id,
      ...(isUncertain ? skipped : id === 'agent-api' ? error : warning)(
        `${same.map(({ hostname }) => hostname).join(', ')}: ${message}`,
        id === 'agent-api' ? `${fix} ${credentials}` : fix,
      ),
    })),
  );
  const findings = [...(isDetected ? [] : checkContainerizer(settings.containerizer, read, agents.length)), ...missing];
  if (errors.length > 0) {
    const fix = errors.some((message) => /: 40[13] /.test(message))
      ? `Check the agents' --http_credentials. ${credentials}`
      : "Run this where the agents' ports are reachable.";
    return [...findings, { id: 'agent-flags', ...skipped(`flags not read from ${errors.length} of ${agents.length}: ${errors[0]}`, fix) }];
  }
  return findings.length > 0 || examined.length === 0 ? findings : [{ id: 'agent-flags', ...ok('they give every guarantee') }];
}
