/** Reaches the kernel supervisors of a local cluster of any release, also while its daemons are stopped. */
import { supervisorOver, type Supervisor } from '../../../operations/evacuate.ts';
import { readStatus } from '../access/api.ts';
import { socketPath } from '../access/cluster-files.ts';
import { readDescription } from '../description.ts';
import { containerPids } from '../final-snapshot/replication-block.ts';
import { openRootShells, type RootShell } from '../final-snapshot/root-shells.ts';

/** Returns a function that finds the containers that run at the time of its call. One that is lost afterwards has no kernels. */
export function supervisorsOf(name: string): () => Promise<readonly Supervisor[]> {
  const hostnames = new Map<string, string>();

  async function openShells(): Promise<readonly RootShell[]> {
    const cluster = readDescription(name);
    return cluster === null || containerPids(name).length === 0 ? [] : openRootShells(cluster);
  }

  return async () => {
    for (const { name: hostname, taskId, containerId } of (await readStatus(socketPath(name)))?.containers ?? [])
      for (const id of [taskId, containerId?.slice(0, 12) ?? taskId]) hostnames.set(id, hostname ?? taskId);
    return (await openShells()).map((shell) =>
      supervisorOver(hostnames.get(shell.id) ?? shell.id, async (command, timeoutMs) => {
        const result = await shell.run(['/bin/bash', '--norc', '-c', command], { input: '', timeoutMs });
        const isLost = result.exitCode !== 0 && !(await openShells()).some(({ id }) => id === shell.id);
        return isLost ? { ...result, exitCode: 0, stdout: '' } : result;
      }),
    );
  };
}
