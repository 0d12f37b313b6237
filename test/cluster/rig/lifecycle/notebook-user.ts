/** The test cluster's files and kernels, accessed as its notebook user. */
import assert from 'node:assert/strict';
import { observeRoles } from '../../../../src/operations/verify/chaos/faults.ts';
import { checkConditions } from '../../../../src/operations/verify/conditions.ts';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { allPass, passesQuickCheck } from '../../../../src/operations/verify/chaos/quick-check.ts';
import { execIn, type ObservedContainer } from '../../../../src/operations/verify/cluster-view.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import { longCellTimeout, until } from '../../../support/deadline.ts';

/** Waits until the cluster and its storage are healthy, and returns the containers, the leader first. */
export async function healthyContainers(world: ChaosCluster): Promise<readonly [ObservedContainer, ObservedContainer, ObservedContainer]> {
  const isHealthy = async (): Promise<boolean> =>
    (await passesQuickCheck(world, checkConditions)) && allPass(await checkConditions(world, ['C6']));
  await until('the cluster is healthy', isHealthy, 90_000, 250);
  const { leader, followers } = await observeRoles(world, Math.random);
  const [second, third] = followers;
  assert.ok(second !== undefined && third !== undefined);
  return [leader, second, third];
}

export async function agentOf(world: ChaosCluster, { taskId }: ObservedContainer): Promise<string> {
  return (await world.tasks()).find((task) => task.taskId === taskId)?.hostname ?? assert.fail(`${taskId} has no agent`);
}

/** Runs a script in the notebook folder and returns its output. */
export async function shell(world: ChaosCluster, { id }: ObservedContainer, script: string): Promise<string> {
  const { exitCode, stdout, stderr } = await execIn(world, id, `set -e; cd /shared/notebooks; ${script}`, { timeoutMs: 180_000 });
  assert.equal(exitCode, 0, stderr);
  return stdout.trim();
}

export async function api<T>({ outside, token }: ChaosCluster, method: string, path: string, body?: object): Promise<T> {
  const response = await outside.ask(`/api/${path}`, {
    method,
    headers: { authorization: `token ${token}` },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
  return JSON.parse(text) as T;
}

/** Runs code in a kernel, and returns its output. Only a request that keeps its history is a user's cell, and gets Regent's notices. */
export type RunCode = (code: string, keepsHistory?: boolean) => Promise<string>;

/** Opens a notebook's session. */
export async function startKernel(world: ChaosCluster, path: string): Promise<RunCode> {
  const { kernel } = await api<{ kernel: { id: string } }>(world, 'POST', 'sessions', { path, name: path, type: 'notebook' });
  const url = `${world.outside.socketUrl}/api/kernels/${kernel.id}/channels?token=${world.token}`;
  return async (code, keepsHistory = false) => (await runCell(url, code, keepsHistory, longCellTimeout)).trim();
}
