/** Runs scripts from the places that attacks come from: a container, another account, and root as the control. */
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { createDockerEngine } from '../../../src/adapters/docker/engine.ts';
import { runInside } from '../../../src/adapters/mesos-containerizer/enter.ts';
import { readClusterFiles, socketPath } from '../../../src/modes/local/access/cluster-files.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { readDescription, type LocalCluster } from '../../../src/modes/local/description.ts';
import { tryRead } from '../../../src/util/files.ts';
import { name } from '../rig/test-cluster.ts';
import { readStatus } from '../../../src/modes/local/access/api.ts';

export interface Result {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

const notebookUser: string = '1000:1000';

/** Runs a program on the host as root. The status is -1 if it was killed or could not start. */
function run(program: string, args: readonly string[], timeoutMs = 60_000): Promise<Result> {
  return new Promise((resolve) => {
    execFile(program, args, { timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: 64 * 1024 ** 2 }, (error, out, err) =>
      resolve({ status: error === null ? 0 : typeof error.code === 'number' ? error.code : -1, out, err }),
    );
  });
}

export function attackedCluster(): LocalCluster {
  const cluster = readDescription(name);
  if (cluster === null) throw new Error(`no cluster called ${name} is up`);
  return cluster;
}

/** The daemon's status. Rejects if the daemon does not respond within 3 s. */
export async function status(): Promise<ClusterStatus> {
  const answer = await readStatus(socketPath(name));
  if (answer === null) throw new Error('the daemon does not answer');
  return answer;
}

/** Runs a shell script in a container, by default as the notebook user. */
export async function inside(containerId: string, script: string, user = notebookUser, timeoutMs = 60_000): Promise<Result> {
  const command = ['sh', '-c', script];
  if (!usesMesosContainerizer())
    return run('docker', ['-H', attackedCluster().dockerHost, 'exec', '-u', user, await engineId(containerId), ...command], timeoutMs);
  const pid = await initPid(containerId);
  if (user !== notebookUser) {
    // The host's `env`, because a test replaces the container's.
    const environment = ['-i', 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin', 'HOME=/root'];
    return run('env', [...environment, 'nsenter', `--target=${pid}`, '--all', '--root', '--wd', ...command], timeoutMs);
  }
  const { exitCode, stdout, stderr } = await runInside(pid, command, timeoutMs);
  return { status: exitCode ?? -1, out: stdout, err: stderr };
}

export const usesMesosContainerizer = (): boolean => readClusterFiles(name).settings['containerizer'] === 'mesos';

/** The host's pid of a container's tini. */
export async function initPid(containerId: string): Promise<number> {
  const id = usesMesosContainerizer() ? containerId : await engineId(containerId);
  const isInit = (pid: string): boolean =>
    tryRead(`/proc/${pid}/comm`) === 'tini\n' && tryRead(`/proc/${pid}/cgroup`)?.includes(id) === true;
  const pid = readdirSync('/proc').find(isInit);
  if (pid === undefined) throw new Error(`no container ${containerId} runs`);
  return Number(pid);
}

/** Docker's id for a Mesos container id. */
export async function engineId(containerId: string): Promise<string> {
  const found = (await createDockerEngine(attackedCluster().dockerHost).list()).find(
    ({ id, names }) => id === containerId || names.includes(`mesos-${containerId}`),
  );
  if (found === undefined) throw new Error(`no container ${containerId} runs`);
  return found.id;
}

/** The id of the leader's container. */
export const leader = (): Promise<string> => findContainer((taskId, leading) => taskId === leading);
/** The id of a follower's container. */
export const follower = (): Promise<string> => findContainer((taskId, leading) => taskId !== leading);

async function findContainer(isWanted: (taskId: string | null, leading: string | null) => boolean): Promise<string> {
  const { containers, leader: leading } = await status();
  const id = containers.find(({ taskId }) => isWanted(taskId, leading))?.containerId;
  if (id == null) throw new Error('there is no such container now');
  return id;
}

/** Runs a shell script on the host as an unprivileged account. */
export const asNobody = (script: string, timeoutMs?: number): Promise<Result> =>
  run('setpriv', ['--reuid=65534', '--regid=65534', '--clear-groups', 'sh', '-c', `cd /; ${script}`], timeoutMs);

export const asRoot = (script: string): Promise<Result> => run('sh', ['-c', script]);
