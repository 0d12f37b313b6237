/**
 * Containers of the Mesos containerizer on agents of this machine: what runs is asked of each agent (operator API, GET_CONTAINERS),
 * commands go inside by the way of the process' namespaces, because Mesos has nothing like Docker's exec that needs no framework.
 */
import { readlinkSync } from 'node:fs';
import { RegentError } from '../../domain/errors.ts';
import type { ContainerEngine } from '../../ports/container-engine.ts';
import { childrenOf, findBelow } from '../processes.ts';
import { askAgent, type AgentAccess } from './agent.ts';
import { runInside } from './enter.ts';

interface ContainerMessage {
  readonly container_id?: { readonly value: string };
  readonly container_status?: { readonly executor_pid?: number };
}

/**
 * Its commands reject with `REGENT_MESOS_UNREACHABLE`, `REGENT_MESOS_REFUSED` or `REGENT_MESOS_CONTAINER`.
 *
 * @param agents `host:port` of each agent; its processes are seen from here
 * @param access how the masters are asked; agents are asked likewise
 * @param withinMs deadline of an agent's answer
 */
export function createMesosContainers(agents: readonly string[], access: AgentAccess, withinMs = 10_000): ContainerEngine {
  const containersOf = (agent: string): Promise<readonly { id: string; pid: number }[]> =>
    askAgent(
      agent,
      access,
      {
        what: 'its containers',
        path: '/api/v1',
        call: { type: 'GET_CONTAINERS' },
        read(answer) {
          const { get_containers } = answer as { get_containers?: { containers?: readonly ContainerMessage[] } };
          return (get_containers?.containers ?? []).flatMap(({ container_id, container_status }) => {
            const pid = container_status?.executor_pid;
            // One that is being made or taken away has no process.
            return container_id === undefined || pid === undefined ? [] : [{ id: container_id.value, pid }];
          });
        },
      },
      withinMs,
    );

  async function pidOf(id: string): Promise<number> {
    const found = (await all()).find((container) => container.id === id);
    if (found === undefined) throw new RegentError('REGENT_MESOS_CONTAINER', `no agent runs the container ${id}`);
    return found.pid;
  }

  const all = async (): Promise<readonly { id: string; pid: number }[]> => (await Promise.all(agents.map(containersOf))).flat();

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
      const victim = program === undefined ? pid : findBelow(pid, program);
      if (victim === null) throw new RegentError('REGENT_MESOS_CONTAINER', `no ${program} runs in the container ${id}`);
      process.kill(victim, signal);
    },

    // Each command is a process of its own.
    close: () => undefined,
  };
}

/**
 * The first process below a container's that sees the image as its root: Mesos' executor, above it, sees the agent's files.
 *
 * @returns `null` while there is none
 */
function taskProcess(containerPid: number): number | null {
  const outside = mountNamespace(containerPid);
  let generation: readonly number[] = [containerPid];
  while (generation.length > 0) {
    const children = generation.flatMap(childrenOf);
    const found = children.find((pid) => ![null, outside].includes(mountNamespace(pid)));
    if (found !== undefined) return found;
    generation = children;
  }
  return null;
}

function mountNamespace(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/mnt`);
  } catch {
    // It has ended meanwhile.
    return null;
  }
}
