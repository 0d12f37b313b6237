/** The parts of the Mesos v1 operator API that Regent uses (Mesos documentation, "Operator HTTP API"). */
import { RegentError, UsageError, errorMessageOf } from '../../domain/errors.ts';
import { parseMasters } from '../../domain/masters.ts';
import type { Need } from '../../domain/placement.ts';
import { decode, encode, type Message } from '../../protocols/mesos/codec.ts';
import type { MesosAccess } from './access.ts';
import { dockerIdOf } from './events.ts';
import { findLeader } from './find-leader.ts';
import { createMasterHttp, readBytes, readText } from './http.ts';

export interface OperatorTask {
  readonly taskId: string;
  readonly agentId: string;
  readonly hostname: string;
  readonly state: string;
  readonly address: string | null;
  readonly containerId: string | null;
}

type Value = { readonly value: string };
interface StatusMessage {
  readonly state?: string;
  readonly data?: string;
  readonly container_status?: {
    readonly container_id?: Value;
    readonly network_infos?: readonly { readonly ip_addresses?: readonly { readonly ip_address?: string }[] }[];
  };
}

const defaultTimeoutMs = 10_000;
const next = 'Check that the Mesos masters are running, then retry.';

/**
 * Sends a call to the leading master. Rejects with `REGENT_MESOS_REFUSED` or `REGENT_MESOS_UNREACHABLE`.
 *
 * @param access the masters' address, or their full connection settings
 * @param timeoutMs applies to each master
 */
export async function callOperator(access: string | MesosAccess, call: Message, timeoutMs: number = defaultTimeoutMs): Promise<Message> {
  const { masters, ...credentials }: MesosAccess = typeof access === 'string' ? { masters: access } : access;
  const http = createMasterHttp({ ...credentials, encoding: 'json', timeoutMs: timeoutMs });
  let reason: unknown = new UsageError(`${masters} is not a valid Mesos master address`);
  try {
    for (const base of await masterUrls(masters, credentials.ca, timeoutMs)) {
      try {
        const { statusCode, body } = await http.open(
          `${base}/api/v1`,
          encode('master.Call', call, 'json'),
          AbortSignal.timeout(timeoutMs),
          () => undefined,
        );
        if (statusCode !== 200)
          throw new RegentError(
            'REGENT_MESOS_REFUSED',
            `the Mesos master at ${base} refused ${String(call['type'])}: ${statusCode} ${await readText(body)}`,
            { next },
          );
        return decode('master.Response', await readBytes(body), 'json');
      } catch (error) {
        reason =
          error instanceof RegentError
            ? error
            : new RegentError('REGENT_MESOS_UNREACHABLE', `cannot query the Mesos master at ${base}: ${errorMessageOf(error)}`, {
                cause: error,
                next,
              });
      }
    }
    throw reason;
  } finally {
    await http.close();
  }
}

/** The URLs to try in order. With ZooKeeper, that is only the leading master's. */
async function masterUrls(given: string, ca: string | undefined, timeoutMs: number): Promise<readonly string[]> {
  const masters = parseMasters(given);
  if (masters === null) return [];
  return masters.kind === 'urls' ? masters.urls : [await findLeader(masters, ca === undefined ? 'http' : 'https', timeoutMs)];
}

/** The hostnames of the active agents. */
export async function activeAgents(access: string | MesosAccess): Promise<readonly string[]> {
  const { agents = [] } = (await callOperator(access, { type: 'GET_AGENTS' }))['get_agents'] as {
    agents?: readonly { active: boolean; agent_info: { hostname: string } }[];
  };
  return agents.filter(({ active }) => active).map(({ agent_info }) => agent_info.hostname);
}

/** Each agent's total resources, including those in use. Empty if the master shows none for some agent. */
export async function agentCapacities(access: MesosAccess, timeoutMs: number): Promise<readonly Need[]> {
  const { agents = [] } = (await callOperator(access, { type: 'GET_AGENTS' }, timeoutMs))['get_agents'] as {
    agents?: readonly { total_resources?: readonly { name: string; scalar?: { value: number } }[] }[];
  };
  const capacities = agents.map(({ total_resources: resources = [] }) => {
    const millis = (kind: string): number =>
      resources.reduce((sum, { name, scalar }) => sum + (name === kind ? Math.round((scalar?.value ?? 0) * 1000) : 0), 0);
    return { cpusMillis: millis('cpus'), memMillis: millis('mem') };
  });
  return capacities.every(({ cpusMillis, memMillis }) => cpusMillis > 0 && memMillis > 0) ? capacities : [];
}

/** The active tasks of all frameworks with that name. */
export async function frameworkTasks(access: string | MesosAccess, frameworkName: string): Promise<readonly OperatorTask[]> {
  const state = (await callOperator(access, { type: 'GET_STATE' }))['get_state'] as {
    get_tasks?: { tasks?: readonly Message[] };
    get_frameworks?: { frameworks?: readonly { framework_info: { name: string; id: Value } }[] };
    get_agents?: { agents?: readonly { agent_info: { hostname: string; id: Value } }[] };
  };
  const ids = (state.get_frameworks?.frameworks ?? [])
    .filter(({ framework_info }) => framework_info.name === frameworkName)
    .map(({ framework_info }) => framework_info.id.value);
  const agents = new Map((state.get_agents?.agents ?? []).map(({ agent_info }) => [agent_info.id.value, agent_info.hostname]));
  return (state.get_tasks?.tasks ?? [])
    .filter((task) => ids.includes((task['framework_id'] as Value).value))
    .map((task) => {
      const statuses = (task['statuses'] as readonly StatusMessage[] | undefined) ?? [];
      // A master may drop a status's `data`. Mesos' container id is then used, which is part of the Docker container's name.
      const running = statuses.findLast(({ data }) => data !== undefined) ?? statuses.findLast(({ state }) => state === 'TASK_RUNNING');
      const agentId = (task['agent_id'] as Value).value;
      return {
        taskId: (task['task_id'] as Value).value,
        agentId,
        hostname: agents.get(agentId) ?? '',
        state: String(task['state']),
        address: running?.container_status?.network_infos?.[0]?.ip_addresses?.[0]?.ip_address ?? null,
        containerId:
          (running?.data === undefined ? null : dockerIdOf(running.data)) ?? running?.container_status?.container_id?.value ?? null,
      };
    });
}
