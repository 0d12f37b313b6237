/** The test cluster's etcd, accessed from inside its containers. */
import assert from 'node:assert/strict';
import type { ContainerStatus } from '../../../../src/domain/monitoring/status.ts';
import { openChaosCluster } from '../../../../src/modes/local/chaos/cluster.ts';
import { readDescription } from '../../../../src/modes/local/description.ts';
import { tryCommand, type CommandResult } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import { healthy, name } from '../test-cluster.ts';

/** The output of a command that must succeed. */
export async function succeeds(running: Promise<CommandResult>): Promise<string> {
  const { exitCode, stdout, stderr } = await running;
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout.trim();
}

export const docker = (...args: string[]): Promise<CommandResult> =>
  tryCommand('docker', ['-H', readDescription(name)?.dockerHost ?? assert.fail('not up'), ...args], { timeoutMs: 600_000 });
export const eventually = <T>(what: string, check: () => Promise<T>): Promise<NonNullable<T>> => until(what, check, 120_000, 250);
export const idOf = (container: ContainerStatus | undefined): string => container?.containerId ?? assert.fail('no such container');

/** Waits until the cluster is healthy without the killed containers, and returns its containers, the leader first. */
export async function members(killed: readonly string[] = []): Promise<readonly ContainerStatus[]> {
  return (await healthy(killed)).containers.toSorted((a, b) => (a.name ?? '').localeCompare(b.name ?? ''));
}

/** @param id default: the leader */
export const exec = async (user: string, script: string, id?: string): Promise<CommandResult> =>
  docker('exec', '-u', user, id ?? idOf((await members())[0]), 'sh', '-ec', script);
export const asRoot = (script: string, id?: string): Promise<string> => succeeds(exec('root', script, id));
export const asUser = (script: string): Promise<string> => succeeds(exec('regent', script));
export const read = (key: string): Promise<string> => asRoot(`etcdctl get ${key} --print-value-only`);
/** @returns the revision of the write */
export const put = async (key: string, value: string): Promise<number> =>
  JSON.parse(await asRoot(`etcdctl put -w json ${key} ${value}`)).header.revision;

export async function inWorld<T>(use: (world: Awaited<ReturnType<typeof openChaosCluster>>) => Promise<T>) {
  const world = await openChaosCluster(name);
  try {
    return await use(world);
  } finally {
    await world.close();
  }
}

/** Writes with a client certificate, not through the containers' `etcdctl`. */
export function writeDirectly(to: ContainerStatus | undefined, count: number, entry: (k: number) => readonly [string, string]) {
  const endpoint = { taskId: to?.taskId ?? '', address: to?.address ?? assert.fail('no address') };
  let next = 0;
  return inWorld(({ registers }) =>
    Promise.all(
      Array.from({ length: 8 }, async () => {
        while (next < count) {
          const [key, value] = entry(next++);
          // A busy machine can miss a deadline, after which the client reconnects.
          await registers.write(endpoint, key, value).catch((error: unknown) => {
            assert.doesNotMatch(String(error), /space exceeded/);
            return eventually(`etcd takes a write after ${String(error)}`, () =>
              registers.write(endpoint, key, value).then(
                () => true,
                () => false,
              ),
            );
          });
        }
      }),
    ),
  );
}
