/**
 * Containers of the Mesos containerizer on this machine's agents. They are listed through the agents' operator API (GET_CONTAINERS).
 * Commands enter a container's namespaces directly, because Mesos has no equivalent of Docker's exec that works without a framework.
 */
import { readlinkSync } from 'node:fs';
import { RegentError } from '../../domain/errors.ts';
import type { ContainerEngine } from '../../ports/container-engine.ts';
import { attempt } from '../../util/attempt.ts';
import { findDescendant, findNearest, startTicksOf } from '../processes.ts';
import { queryAgent, type AgentAccess, type AgentQuery } from './agent.ts';
import { runInside } from './enter.ts';

interface ContainerMessage {
  readonly container_id?: { readonly value: string };
  readonly container_status?: { readonly executor_pid?: number };
}

type Container = { readonly id: string; readonly pid: number };

const containersQuery: AgentQuery<readonly Container[]> = {
  what: 'its containers',
  path: '/api/v1',
  call: { type: 'GET_CONTAINERS' },
  read(response) {
    const { get_containers } = response as { get_containers?: { containers?: readonly ContainerMessage[] } };
    return (get_containers?.containers ?? []).flatMap(({ container_id, container_status }) => {
      const pid = container_status?.executor_pid;
      // A container that is being created or destroyed has no process.
      return container_id === undefined || pid === undefined ? [] : [{ id: container_id.value, pid }];
    });
  },
};

/**
 * Creates a container engine for the Mesos containerizer. The engine's methods reject with `REGENT_MESOS_UNREACHABLE`,
 * `REGENT_MESOS_REFUSED` or `REGENT_MESOS_CONTAINER`.
 * @param agents `host:port` of each agent, whose processes must be visible from this one
 * @param access the masters' connection settings, which also apply to agents
 * @param requestTimeoutMs timeout of a request to an agent
 */
export function createMesosContainers(agents: readonly string[], access: AgentAccess, requestTimeoutMs = 10_000): ContainerEngine {
  let executors = new Map<string, { readonly pid: number; readonly startTime: string | null }>();

  async function all(): Promise<readonly Container[]> {
    const containers = (await Promise.all(agents.map((agent) => queryAgent(agent, access, containersQuery, requestTimeoutMs)))).flat();
    executors = new Map(containers.map(({ id, pid }) => [id, { pid, startTime: startTicksOf(pid) }]));
    return containers;
  }

  /**
   * Returns the pid of a container's executor. Asks no agent while the listed executor lives: commands in containers compete with the
   * agents for the CPU, and can starve them.
   */
  async function pidOf(id: string): Promise<number> {
    const known = executors.get(id);
    if (known !== undefined && known.startTime !== null && known.startTime === startTicksOf(known.pid)) return known.pid;
    const found = (await all()).find((container) => container.id === id);
    if (found === undefined) throw new RegentError('REGENT_MESOS_CONTAINER', `no agent runs the container ${id}`);
    return found.pid;
  }

  return {
    async list() {
      return (await all()).map(({ id }) => ({ id, names: [], state: 'running' }));
    },

    async exec(id, command, { timeoutMs = 10_000 } = {}) {
      const pid = taskProcess(await pidOf(id));
      if (pid === null) throw new RegentError('REGENT_MESOS_CONTAINER', `no process of the image runs in the container ${id}`);
      return runInside(pid, command, timeoutMs);
    },

    async kill(id, signal, program) {
      const pid = await pidOf(id);
      const victim = program === undefined ? pid : findDescendant(pid, program);
      if (victim === null) throw new RegentError('REGENT_MESOS_CONTAINER', `no ${program} runs in the container ${id}`);
      process.kill(victim, signal);
    },

    // Nothing stays open, because each command runs in its own process.
    close: () => undefined,
  };
}

/**
 * The nearest descendant in another mount namespace, whose root is the image. Mesos' executor, its ancestor, sees the agent's files.
 *
 * @returns `null` if there is none yet
 */
function taskProcess(containerPid: number): number | null {
  const outside = mountNamespace(containerPid);
  return findNearest(containerPid, (pid) => pid !== containerPid && ![null, outside].includes(mountNamespace(pid)));
}

/** `null` if the process has exited. */
const mountNamespace = (pid: number): string | null => attempt(() => readlinkSync(`/proc/${pid}/ns/mnt`));
