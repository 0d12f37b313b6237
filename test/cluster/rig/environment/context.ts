/** What the environment tests need of a running, healthy cluster whose `base-url` is `baseUrl`. */
import assert from 'node:assert/strict';
import { shellQuote } from '../../../../src/util/shell.ts';
import { observeRoles } from '../../../../src/operations/verify/chaos/faults.ts';
import { execIn } from '../../../../src/operations/verify/cluster-view.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import { until } from '../../../support/deadline.ts';

export const baseUrl = '/team/nb/';

export type GetWorld = () => ChaosCluster;

/** The output of a command that must succeed. */
export async function outputOf(running: Promise<{ exitCode: number | null; stdout: string; stderr: string }>): Promise<string> {
  const { exitCode, stdout, stderr } = await running;
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout.trim();
}

/** Runs a shell command in the container NAME-k, through an SSH login from the leader. */
export async function login(world: ChaosCluster, k: number, command: string): Promise<string> {
  const { leader } = await until('etcd has a leader', () => observeRoles(world, Math.random).catch(() => null), 60_000);
  return outputOf(execIn(world, leader.id, `ssh -n ${world.name}-${k} ${shellQuote(command)}`, { timeoutMs: 1_200_000 }));
}
