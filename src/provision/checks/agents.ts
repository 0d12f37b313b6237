/** The guarantees of docs/reference/security.md that depend on the flags of Mesos agents which Regent does not start. */
import { localAddresses } from '../../adapters/local-addresses.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { agentsOf } from '../../adapters/mesos/operator.ts';
import { agentFlagsOf } from '../../adapters/mesos-containerizer/agent.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import type { Settings } from '../../domain/settings.ts';
import { hostCgroupVersion, type CgroupVersion } from '../apache-mesos.ts';
import { ok, skipped, warning, type Finding, type Problem } from './result.ts';

type Flags = Readonly<Record<string, string>>;

export interface AgentHosts {
  /** `null` if the agents may be on other hosts. Mesos does not report it. */
  readonly cgroupVersion: CgroupVersion | null;
  /** Whether the agents start their executors through `executorWrapper`. */
  readonly hasExecutorWrapper: boolean;
}

interface Gap extends Problem {
  readonly id: string;
  /** Set if the gap depends on a fact that is unknown. */
  readonly isUncertain?: true;
}

const listOf = (flags: Flags, flag: string): readonly string[] => (flags[flag] ?? '').split(',').map((item) => item.trim());

/** The guarantees that an agent with these flags does not give. */
export function missingGuarantees(flags: Flags, { cgroupVersion, hasExecutorWrapper }: AgentHosts): readonly Gap[] {
  const isolators = listOf(flags, 'isolation').flatMap((name) => (name === 'cgroups' ? ['cgroups/cpu', 'cgroups/mem'] : name));
  const has = (name: string): boolean => isolators.includes(name) || (name.startsWith('cgroups/') && isolators.includes('cgroups/all'));
  const needs = (id: string, name: string, message: string): readonly Gap[] =>
    has(name) ? [] : [{ id, message, fix: `Add ${name} to --isolation, and restart the agents.` }];
  const oomGap = {
    id: 'agent-oom',
    message: 'on cgroup v2, Mesos destroys the whole container if one kernel exceeds mem',
    fix: hasExecutorWrapper
      ? 'Remove cgroups/mem from --isolation, and restart the agents.'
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
    message: "a notebook can use the agent's API, which runs any command as root on the host",
    fix: 'Start the agents with --authenticate_http_readonly, --authenticate_http_readwrite and --http_credentials.',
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

/** One finding per missing guarantee. Nothing without the Mesos containerizer, or without masters, which another check reports. */
export async function examineAgents({ mesos, ...settings }: Settings, hosts: AgentHosts): Promise<readonly Finding[]> {
  if (mesos === undefined || settings.containerizer !== 'mesos') return [];
  const access = await Promise.try(() => readMesosAccess({ ...settings, mesos })).catch(() => null);
  if (access === null) return [];
  const agents = await agentsOf(access).catch(() => []);
  const errors: string[] = [];
  const replies = await Promise.all(
    agents.map(async ({ hostname, address, port }) => {
      const flags = await agentFlagsOf(`${address}:${port}`, access).catch((cause: unknown) => void errors.push(errorMessageOf(cause)));
      return flags !== undefined && listOf(flags, 'containerizers').includes('mesos') ? [{ hostname, address, flags }] : [];
    }),
  );
  const examined = replies.flat().toSorted((one, other) => one.hostname.localeCompare(other.hostname));
  const own = localAddresses();
  const gaps = examined.flatMap(({ hostname, address, flags }) => {
    const cgroupVersion = hosts.cgroupVersion ?? (own.includes(address) ? hostCgroupVersion() : null);
    return missingGuarantees(flags, { ...hosts, cgroupVersion }).map((gap) => ({ ...gap, hostname }));
  });
  const findings = [...Map.groupBy(gaps, ({ id }) => id).values()].flatMap((same) =>
    same.slice(0, 1).map(({ id, message, fix, isUncertain = false }) => ({
      id,
      ...(isUncertain ? skipped : warning)(`${same.map(({ hostname }) => hostname).join(', ')}: ${message}`, fix),
    })),
  );
  if (errors.length > 0) {
    const fix = "Run this where the agents' ports are reachable, with a mesos-principal that they accept.";
    return [...findings, { id: 'agent-flags', ...skipped(`flags not read from ${errors.length} of ${agents.length}: ${errors[0]}`, fix) }];
  }
  return findings.length > 0 || examined.length === 0 ? findings : [{ id: 'agent-flags', ...ok('they give every guarantee') }];
}
