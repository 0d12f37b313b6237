/** Status labels and colours for containers. */
import type { StateWords } from '#inspector/state-words.ts';
import { standingIn, type Standing } from '#inspector/web/model/waiting.ts';
import type { ContainerFacts } from '../facts.ts';

export type Tone = StateWords['tone'];

/** Returns a container's status label and tone. For a member, its etcd health overrides the label of its state. */
export function standingOf({ phase, state, words, etcd, hostsJupyter }: ContainerFacts): Standing {
  const standing = standingIn(words ?? wordsOfPhase(phase, hostsJupyter), state);
  if (phase !== 'member') return standing;
  if (!etcd.healthy) return { tone: 'busy', word: `${etcd.role === 'leader' ? 'Leader' : 'Follower'}, unresponsive` };
  // The previous leader still hosts Jupyter while the daemon determines the new one.
  if (hostsJupyter && etcd.role !== 'leader') return { tone: 'busy', word: 'Hosting Jupyter' };
  return standing;
}

const phaseTones: Readonly<Record<string, Tone>> = { wanted: 'idle', member: 'good', outOfReach: 'bad', condemned: 'bad', lost: 'bad' };

/** Recordings of format 1 have no labels on their states. */
function wordsOfPhase(phase: string, hostsJupyter: boolean): StateWords {
  const name = phase === 'member' && hostsJupyter ? 'hosting Jupyter' : phase === 'outOfReach' ? 'unreachable' : phase;
  return { name, tone: phaseTones[phase] ?? 'busy' };
}

/** Matches task ids, and captures the slot and the incarnation. */
export const taskIds = /\b[a-z][a-z0-9-]*-s(\d+)-g\w+-i(\d+)\b/g;

/**
 * A container's label throughout the page, such as `demo-0 (s2-i1)`. Hostnames move between containers when the leader changes, so the
 * label adds the slot and incarnation from the task id.
 */
export function labelOf({ name, taskId }: Pick<ContainerFacts, 'name' | 'taskId'>): string {
  const handle = taskId.replaceAll(taskIds, 's$1-i$2');
  return handle === taskId ? (name ?? taskId) : `${name ?? 'unnamed'} (${handle})`;
}

export function sayKernels(kernels: NonNullable<ContainerFacts['kernels']>): string {
  const busy = kernels.filter((kernel) => kernel.busy).length;
  return kernels.length === 0 ? 'none' : `${kernels.length} running${busy === 0 ? '' : `, ${busy} busy`}`;
}
