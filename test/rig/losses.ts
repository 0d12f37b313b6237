/**
 * What a cluster loses one after the other, its followers, or all at once, by its power or its framework. Played on the rig that
 * `cluster.test.ts` has brought up.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readOwn } from '../../src/embedded/mesos/credentials.ts';
import { membersOf, removeCgroups, rigCgroup } from '../../src/targets/local/cgroups.ts';
import { readRig, rigPaths } from '../../src/targets/local/description.ts';
import { linksOf, namespacesOf } from '../../src/targets/local/leftovers.ts';
import { mesosCredentials } from '../../src/targets/local/mesos-credentials.ts';
import { removeFolder, unmountUnder } from '../../src/targets/local/mounts.ts';
import { tryCommand } from '../../src/util/process.ts';
import { slowTest } from '../extent.ts';
import { until } from '../patience.ts';
import { leadingMaster } from './leading-master.ts';

export interface Node {
  readonly containerId: string;
  readonly leader: boolean;
}

export interface LosingCluster {
  readonly name: string;
  /** The same `up` again. */
  readonly up: () => Promise<{ readonly nodes: readonly Node[] }>;
  /** Resolves when all conditions hold. */
  readonly mended: () => Promise<void>;
  readonly kill: (containerId: string) => Promise<unknown>;
  /** What a script printed that ran in a container as the user of notebooks. */
  readonly inside: (containerId: string, script: string) => Promise<string>;
  /** The same of one that ran as root: etcd answers no other user. */
  readonly asRoot: (containerId: string, script: string) => Promise<string>;
}

/** `REGENT_KILLS=30 REGENT_LOSSES=5 ./regent test rig --full`: so many followers, and so often all at once. */
const kills = Number(process.env['REGENT_KILLS'] ?? 3);
const times = Number(process.env['REGENT_LOSSES'] ?? 1);

/** The look at the storage writes them and takes them away. */
const notProbes = '-not -name ".probe-*"';

export function loseEverything({ name, up, mended, kill, inside, asRoot }: LosingCluster): void {
  const leaderOf = (nodes: readonly Node[]): string => nodes.find(({ leader }) => leader)?.containerId ?? assert.fail('there is no leader');
  const shared = (id: string): Promise<string> =>
    inside(id, `cd /shared/notebooks && find . -type f ${notProbes} | sort | xargs -d "\\n" sha256sum`);
  const etcdClusterOf = async (id: string): Promise<string> =>
    /"cluster_id":(\d+)/.exec(await asRoot(id, 'etcdctl endpoint status -w json'))?.[1] ?? assert.fail('etcd does not say its cluster');

  slowTest(`${kills} followers killed one after the other leave no address behind`, async () => {
    for (let killed = 0; killed < kills; killed += 1) {
      const victim = (await up()).nodes.find(({ leader }) => !leader)?.containerId ?? assert.fail('there is no follower');
      await kill(victim);
      const isReplaced = async (): Promise<boolean> => (await up()).nodes.every(({ containerId }) => containerId !== victim);
      await until(`${victim}, the ${killed + 1}th, is replaced`, isReplaced, 60_000);
    }
    // C2 compares what Calico keeps with what runs.
    await mended();
  });

  const powerLosses = [
    ['a power loss', () => Promise.resolve()],
    ['a power loss after which the machine starts anew', startMachineAnew],
  ] as const;

  for (let time = 1; time <= times; time += 1) {
    const which = times === 1 ? '' : ` (${time} of ${times})`;

    for (const [loss, afterwards] of powerLosses) {
      slowTest(`${loss}: the same up ends whole, with the files as they were${which}`, async () => {
        const { nodes: before } = await up();
        const text = createHash('sha256').update(`${loss}${which}`).digest('hex');
        await inside(leaderOf(before), `mkdir -p /shared/notebooks/kept && echo ${text} > "/shared/notebooks/kept/${text}.txt"`);
        const files = await shared(leaderOf(before));
        await losePower(name);
        await afterwards(name);
        const { nodes } = await up();
        assertOthers(nodes, before);
        assert.equal(await shared(leaderOf(nodes)), files);
        await mended();
      });
    }

    slowTest(`a framework torn down in Mesos: a new etcd forms, and Jupyter answers again${which}`, async () => {
      const { nodes: before } = await up();
      const cluster = await etcdClusterOf(leaderOf(before));
      const rig = readRig(name) ?? assert.fail('there is no rig');
      const master = await leadingMaster(rig);
      const headers = readOwn(mesosCredentials(rig.runDir).agent);
      const { frameworks } = (await (await fetch(`${master}/frameworks`, { headers })).json()) as { frameworks: readonly { id: string }[] };
      assert.equal(frameworks.length, 1);
      const answer = await fetch(`${master}/teardown`, {
        method: 'POST',
        headers,
        body: new URLSearchParams({ frameworkId: frameworks[0]?.id ?? '' }),
      });
      assert.equal(answer.status, 200, await answer.text());
      await mended();
      const { nodes } = await up();
      assertOthers(nodes, before);
      assert.notEqual(await etcdClusterOf(leaderOf(nodes)), cluster);
    });
  }
}

function assertOthers(nodes: readonly Node[], before: readonly Node[]): void {
  assert.equal(nodes.length, before.length);
  for (const { containerId } of nodes) assert.ok(!before.some((former) => former.containerId === containerId), `${containerId} lives`);
}

/** Every process of the rig and of its containers at once; what forks meanwhile, too. */
export async function losePower(name: string): Promise<void> {
  const isDark = (): boolean => {
    const left = membersOf(name);
    for (const pid of left) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has ended meanwhile.
      }
    }
    return left.length === 0;
  };
  await until('no process of the rig lives', isDark);
}

/** Takes away what no machine has after its start: mounts, namespaces, links, control groups and what was in /run. */
export async function startMachineAnew(name: string): Promise<void> {
  const { run, state } = rigPaths(name);
  for (const folder of [run, state]) await unmountUnder(folder);
  for (const namespace of namespacesOf(name)) await tryCommand('ip', ['netns', 'delete', namespace]);
  for (const link of linksOf(name)) await tryCommand('ip', ['link', 'delete', link]);
  removeCgroups(rigCgroup(name));
  await removeFolder(run);
}
