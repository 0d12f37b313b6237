/** The effects that concern kernels: the roster, and the evacuation of a container. */
import type { Roster, VersionedRoster } from '../domain/jupyter/kernel-lease.ts';
import { removalCost, type SaveDeadline, type SavedKernels, type Work } from '../domain/jupyter/kernels.ts';
import type { ReachableNode } from '../domain/mesos/observations.ts';
import type { ClusterStore } from '../ports/cluster-store.ts';
import type { NodeShell } from '../ports/node-shell.ts';
import { effect } from './effect.ts';

/** Numbers the rosters in the order in which they leave the daemon, so that Jupyter can discard a delayed one. */
export class RosterVersions {
  /** The daemon must load its state through this store, which captures the generation for the version numbers. */
  readonly store: ClusterStore;
  #generation = 0;
  #count = 0;

  constructor(store: ClusterStore) {
    this.store = {
      ...store,
      load: async () => {
        const stored = await store.load();
        this.#generation = Number(stored.generation);
        return stored;
      },
    };
  }

  stamp(roster: Roster): VersionedRoster {
    this.#count += 1;
    return { version: [this.#generation, this.#count], ...roster };
  }
}

export function defineSendRosterActor(shell: NodeShell, versions: RosterVersions) {
  return effect<void, { node: ReachableNode; roster: Roster }>(async ({ node, roster }, signal) => {
    await shell.sendRoster(node, versions.stamp(roster), signal);
  });
}

/** Omits the containers that fail to answer. */
export function defineListRemovalCostsActor(shell: NodeShell) {
  return effect<Readonly<Record<string, number>>, { nodes: readonly ReachableNode[] }>(async ({ nodes }, signal) => {
    const costOf = async (node: ReachableNode) => [node.taskId, removalCost(await shell.listKernels(node, signal))] as const;
    const results = await Promise.allSettled(nodes.map(costOf));
    return Object.fromEntries(results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])));
  });
}

export function defineEvacuationActors(shell: NodeShell) {
  return {
    listKernels: effect<readonly Work[], { node: ReachableNode }>(({ node }, signal) => shell.listKernels(node, signal)),
    saveKernels: effect<SavedKernels, { node: ReachableNode; deadline: SaveDeadline }>(({ node, deadline }, signal) =>
      shell.saveKernels(node, deadline, signal),
    ),
  };
}
