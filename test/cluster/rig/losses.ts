/** Repeated and total losses: of followers, of power and of the Mesos framework. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createHash } from 'node:crypto';
import { readAuthHeaders } from '../../../src/stand-ins/mesos/credentials.ts';
import { clusterPids, removeCgroups, cgroupsOf } from '../../../src/modes/local/host/cgroups.ts';
import { readDescription, clusterPaths } from '../../../src/modes/local/description.ts';
import { linksOf, namespacesOf } from '../../../src/modes/local/host/leftovers.ts';
import { mesosCredentials } from '../../../src/modes/local/control-plane/mesos-credentials.ts';
import { removeFolder, unmountUnder } from '../../../src/modes/local/host/mounts.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { until } from '../../support/deadline.ts';
import { slow } from '../../support/tags.ts';
import { leadingMaster } from './leading-master.ts';

export interface Node {
  readonly containerId: string;
  readonly leader: boolean;
}

export interface Cluster {
  readonly name: string;
  /** Repeats the first `up`. */
  readonly up: () => Promise<{ readonly nodes: readonly Node[] }>;
  /** Resolves when all conditions hold. */
  readonly repaired: () => Promise<void>;
  readonly kill: (containerId: string) => Promise<unknown>;
  /** Runs a script in a container as the notebook user, and returns its output. */
  readonly inside: (containerId: string, script: string) => Promise<string>;
  /** The same as root. */
  readonly asRoot: (containerId: string, script: string) => Promise<string>;
}

/** `REGENT_KILLS=30 REGENT_LOSSES=5 ./regent test rig --full` sets the number of killed followers, and of total losses. */
const kills = Number(process.env['REGENT_KILLS'] ?? 3);
const times = Number(process.env['REGENT_LOSSES'] ?? 1);

/** The storage probe creates and deletes these files. */
const notProbes = '-not -name ".probe-*"';

export function lossTests({ name, up, repaired, kill, inside, asRoot }: Cluster): void {
  const leaderOf = (nodes: readonly Node[]): string => nodes.find(({ leader }) => leader)?.containerId ?? assert.fail('there is no leader');
  const shared = (id: string): Promise<string> =>
    inside(id, `cd /shared/notebooks && find . -type f ${notProbes} | sort | xargs -d "\\n" sha256sum`);
  const etcdClusterOf = async (id: string): Promise<string> =>
    /"cluster_id":(\d+)/.exec(await asRoot(id, 'etcdctl endpoint status -w json'))?.[1] ?? assert.fail('etcd reports no cluster id');

  test(`${kills} followers killed one after the other leave no address behind`, slow, async () => {
    for (let killed = 0; killed < kills; killed += 1) {
      const victim = (await up()).nodes.find(({ leader }) => !leader)?.containerId ?? assert.fail('there is no follower');
      await kill(victim);
      const isReplaced = async (): Promise<boolean> => (await up()).nodes.every(({ containerId }) => containerId !== victim);
      await until(`${victim}, the ${killed + 1}th, is replaced`, isReplaced, 60_000);
    }
    // C2 compares Calico's allocations with the running containers.
    await repaired();
  });

  const powerLosses = [
    ['a power loss', () => Promise.resolve()],
    ['a power loss and a reboot', rebootHost],
  ] as const;

  for (let time = 1; time <= times; time += 1) {
    const which = times === 1 ? '' : ` (${time} of ${times})`;

    for (const [loss, afterwards] of powerLosses) {
      test(`${loss}: up makes the cluster healthy again, with the same files${which}`, slow, async () => {
        const { nodes: before } = await up();
        const text = createHash('sha256').update(`${loss}${which}`).digest('hex');
        await inside(leaderOf(before), `mkdir -p /shared/notebooks/kept && echo ${text} > "/shared/notebooks/kept/${text}.txt"`);
        const files = await shared(leaderOf(before));
        await losePower(name);
        await afterwards(name);
        const { nodes } = await up();
        assertAllReplaced(nodes, before);
        assert.equal(await shared(leaderOf(nodes)), files);
        await repaired();
      });
    }

    test(`a framework torn down in Mesos: a new etcd forms, and Jupyter answers again${which}`, slow, async () => {
      const { nodes: before } = await up();
      const cluster = await etcdClusterOf(leaderOf(before));
      const local = readDescription(name) ?? assert.fail('there is no rig');
      const master = await leadingMaster(local);
      const headers = readAuthHeaders(mesosCredentials(local.runDir).agent);
      const { frameworks } = (await (await fetch(`${master}/frameworks`, { headers })).json()) as { frameworks: readonly { id: string }[] };
      assert.equal(frameworks.length, 1);
      const answer = await fetch(`${master}/teardown`, {
        method: 'POST',
        headers,
        body: new URLSearchParams({ frameworkId: frameworks[0]?.id ?? '' }),
      });
      assert.equal(answer.status, 200, await answer.text());
      await repaired();
      const { nodes } = await up();
      assertAllReplaced(nodes, before);
      assert.notEqual(await etcdClusterOf(leaderOf(nodes)), cluster);
    });
  }
}

function assertAllReplaced(nodes: readonly Node[], before: readonly Node[]): void {
  assert.equal(nodes.length, before.length);
  for (const { containerId } of nodes) assert.ok(!before.some((former) => former.containerId === containerId), `${containerId} lives`);
}

/** Kills every process of the cluster and its containers, including those that are forked meanwhile. */
export async function losePower(name: string): Promise<void> {
  const killAll = (): boolean => {
    const left = clusterPids(name);
    for (const pid of left) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has already exited.
      }
    }
    return left.length === 0;
  };
  await until('no process of the cluster is left', killAll);
}

/** Removes what a reboot would: the cluster's mounts, namespaces, links, cgroups and files in /run. */
export async function rebootHost(name: string): Promise<void> {
  const { run, state } = clusterPaths(name);
  for (const folder of [run, state]) await unmountUnder(folder);
  for (const namespace of namespacesOf(name)) await tryCommand('ip', ['netns', 'delete', namespace]);
  for (const link of linksOf(name)) await tryCommand('ip', ['link', 'delete', link]);
  for (const group of cgroupsOf(name)) removeCgroups(group);
  await removeFolder(run);
}
