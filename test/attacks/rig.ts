/**
 * The one rig that all attacks are made on, and the places that they are made from. `test/run.ts` hands this file to Node's test runner,
 * which brings the rig up before the first file and takes it away after the last. To try one attack again and again, bring a cluster up
 * yourself and name it: `REGENT_ATTACKED=mine node --test test/attacks/containers.test.ts`.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { createDockerEngine } from '../../src/adapters/docker/engine.ts';
import { socketPath } from '../../src/targets/local/access/cluster-files.ts';
import { readStatus } from '../../src/targets/local/access/daemon-client.ts';
import type { ClusterStatus } from '../../src/domain/status.ts';
import { readRig, type RigDescription } from '../../src/targets/local/description.ts';

const root = join(import.meta.dirname, '../..');
const variable = 'REGENT_ATTACKED';

export interface Ran {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

/** A program of this machine, as root; what it says, and how it ended. */
function run(program: string, args: readonly string[], timeoutMs = 60_000): Promise<Ran> {
  return new Promise((resolve) => {
    execFile(program, args, { cwd: root, timeout: timeoutMs, killSignal: 'SIGKILL', maxBuffer: 64 * 1024 ** 2 }, (error, out, err) =>
      resolve({ status: error === null ? 0 : typeof error.code === 'number' ? error.code : -1, out, err }),
    );
  });
}

export const regent = (...args: readonly string[]): Promise<Ran> =>
  run(process.execPath, [join(root, 'src/cli/main.ts'), ...args], 240_000);

let isOurs = false;

export async function globalSetup(): Promise<void> {
  if (process.env[variable] !== undefined) return;
  const name = `a${process.pid.toString(36)}`;
  process.env[variable] = name;
  isOurs = true;
  const { status, err } = await regent('up', '--name', name, '--quiet');
  if (status === 0) return;
  await globalTeardown();
  throw new Error(err);
}

export async function globalTeardown(): Promise<void> {
  if (isOurs) await regent('down', '--name', clusterName(), '--purge', '--quiet');
}

export function clusterName(): string {
  const name = process.env[variable];
  if (name === undefined) throw new Error('there is no rig to attack: run ./regent test attacks');
  return name;
}

export function attackedRig(): RigDescription {
  const rig = readRig(clusterName());
  if (rig === null) throw new Error(`no cluster called ${clusterName()} is up`);
  return rig;
}

/** What the daemon says of the cluster; rejects where it does not answer within 3 s. */
export async function status(): Promise<ClusterStatus> {
  const answer = await readStatus(socketPath(clusterName()));
  if (answer === null) throw new Error('the daemon does not answer');
  return answer;
}

/** A shell script in a container, as the notebook's user unless another is named. */
export async function inside(containerId: string, script: string, user = '1000:1000', timeoutMs = 60_000): Promise<Ran> {
  const { dockerHost } = attackedRig();
  return run('docker', ['-H', dockerHost, 'exec', '-u', user, await engineId(containerId), 'sh', '-c', script], timeoutMs);
}

/** The engine's id of a container that Mesos knows by its own. */
export async function engineId(containerId: string): Promise<string> {
  const found = (await createDockerEngine(attackedRig().dockerHost).list()).find(
    ({ id, names }) => id === containerId || names.includes(`mesos-${containerId}`),
  );
  if (found === undefined) throw new Error(`no container ${containerId} runs`);
  return found.id;
}

/** The id of the leader's container. */
export const leader = (): Promise<string> => findContainer((taskId, leading) => taskId === leading);
/** The id of some other container. */
export const follower = (): Promise<string> => findContainer((taskId, leading) => taskId !== leading);

async function findContainer(isWanted: (taskId: string | null, leading: string | null) => boolean): Promise<string> {
  const { containers, leader: leading } = await status();
  const id = containers.find(({ taskId }) => isWanted(taskId, leading))?.containerId;
  if (id == null) throw new Error('there is no such container now');
  return id;
}

/** A shell script on this machine as an account without any rights. */
export const asNobody = (script: string): Promise<Ran> =>
  run('setpriv', ['--reuid=65534', '--regid=65534', '--clear-groups', 'sh', '-c', `cd /; ${script}`]);

export const asRoot = (script: string): Promise<Ran> => run('sh', ['-c', script]);
