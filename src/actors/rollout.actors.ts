/** The effects of a rollout. */
import type { ReachableNode } from '../domain/mesos/observations.ts';
import type { Rollout } from '../domain/changes/rollout.ts';
import type { ClusterStore } from '../ports/cluster-store.ts';
import type { NodeShell } from '../ports/node-shell.ts';
import { effect } from './effect.ts';

export function defineRolloutActors(store: ClusterStore, shell: NodeShell) {
  return {
    saveRollout: effect<void, { rollout: Rollout }>(({ rollout }) => store.saveRollout(rollout)),
    checkContainer: effect<void, { node: ReachableNode }>(async ({ node }, signal) => {
      await shell.probeStorage(node, signal);
      signal.throwIfAborted();
      await shell.checkJupyter(node, signal);
    }),
  };
}
