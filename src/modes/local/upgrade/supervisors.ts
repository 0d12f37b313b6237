/** Reaches the kernel supervisors of a local cluster of any release, also while its daemons are stopped. */
import { kernelCommands } from '../../../adapters/ssh/kernels.ts';
import { lastLine } from '../../../adapters/ssh/output.ts';
import { RegentError } from '../../../domain/errors.ts';
import { maxKernelWaitMs } from '../../../domain/jupyter/kernels.ts';
import type { ReachableNode } from '../../../domain/mesos/observations.ts';
import { limits } from '../../../machines/shared/limits.ts';
import type { NodeShell } from '../../../ports/node-shell.ts';
import { readStatus } from '../access/api.ts';
import { socketPath } from '../access/cluster-files.ts';
import { readDescription } from '../description.ts';
import { containerPids } from '../final-snapshot/replication-block.ts';
import { openRootShells, type RootShell } from '../final-snapshot/root-shells.ts';

export interface Supervisor extends Pick<NodeShell, 'listKernels' | 'saveKernels'> {
  /** Only names the container in messages. */
  readonly node: ReachableNode;
}

/** Returns a function that finds the containers that run at the time of its call. One that is lost afterwards has no kernels. */
export function supervisorsOf(name: string): () => Promise<readonly Supervisor[]> {
  const hostnames = new Map<string, string>();

  async function openShells(): Promise<readonly RootShell[]> {
    const cluster = readDescription(name);
    return cluster === null || containerPids(name).length === 0 ? [] : openRootShells(cluster);
  }

  function commandsOf(shell: RootShell, timeoutMs: number): ReturnType<typeof kernelCommands> {
    return kernelCommands({
      async run({ taskId }, operation, command) {
        const { exitCode, stdout, stderr } = await shell.run(['/bin/bash', '--norc', '-c', command], { input: '', timeoutMs });
        if (exitCode === 0) return stdout;
        if (!(await openShells()).some(({ id }) => id === shell.id)) return '';
        throw new RegentError('REGENT_NODE_FAILED', `${operation} in ${taskId} failed (${exitCode}): ${lastLine(stderr)}`);
      },
    });
  }

  return async () => {
    for (const { name: hostname, taskId, containerId } of (await readStatus(socketPath(name)))?.containers ?? [])
      for (const id of [taskId, containerId?.slice(0, 12) ?? taskId]) hostnames.set(id, hostname ?? taskId);
    return (await openShells()).map((shell) => ({
      node: { taskId: hostnames.get(shell.id) ?? shell.id, address: '' },
      listKernels: commandsOf(shell, limits.kernelPollMs).listKernels,
      saveKernels(node, deadline, signal) {
        const timeoutMs = Math.min(deadline.withinMs + deadline.extraMs + limits.kernelPollMs, maxKernelWaitMs);
        return commandsOf(shell, timeoutMs).saveKernels(node, deadline, signal);
      },
    }));
  };
}
