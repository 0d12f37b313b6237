/** Runs scripts from the places that attacks come from: a container, another account, and root as the control. */
import { execFile } from 'node:child_process';
import { createDockerEngine } from '../../src/adapters/docker/engine.ts';
import { socketPath } from '../../src/targets/local/access/cluster-files.ts';
import type { ClusterStatus } from '../../src/domain/status.ts';
import { readDescription, type LocalCluster } from '../../src/targets/local/description.ts';
import { name } from '../rig/test-cluster.ts';
import { readStatus } from '../../src/targets/local/access/api.ts';

export interface Result {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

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
export async function inside(containerId: string, script: string, user = '1000:1000', timeoutMs = 60_000): Promise<Result> {
  const { dockerHost } = attackedCluster();
  return run('docker', ['-H', dockerHost, 'exec', '-u', user, await engineId(containerId), 'sh', '-c', script], timeoutMs);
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
export const asNobody = (script: string): Promise<Result> =>
  run('setpriv', ['--reuid=65534', '--regid=65534', '--clear-groups', 'sh', '-c', `cd /; ${script}`]);

export const asRoot = (script: string): Promise<Result> => run('sh', ['-c', script]);
