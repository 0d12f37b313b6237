/** What Regent's containers are doing, in words and marks for operators. */
import type { StateWords } from '#inspector/state-words.ts';
import { standingIn, type Standing } from '#inspector/web/model/waiting.ts';
import type { ClusterFacts, ContainerFacts } from '../facts.ts';

export type Tone = StateWords['tone'];

/** Where a container stands: what its state says, and what etcd says of a member. */
export function standingOf({ phase, state, words, etcd, hostsJupyter }: ContainerFacts): Standing {
  const standing = standingIn(words ?? wordsOfPhase(phase, hostsJupyter), state);
  if (phase !== 'member') return standing;
  if (!etcd.healthy) return { tone: 'busy', word: `${etcd.role === 'leader' ? 'Leader' : 'Follower'}, unresponsive` };
  // Who leads is being found out, and it led before.
  if (hostsJupyter && etcd.role !== 'leader') return { tone: 'busy', word: 'Hosting Jupyter' };
  return standing;
}

const phaseTones: Readonly<Record<string, Tone>> = { wanted: 'idle', member: 'good', outOfReach: 'bad', condemned: 'bad', lost: 'bad' };

/** Recordings of format 1 have no labels on their states. */
function wordsOfPhase(phase: string, hostsJupyter: boolean): StateWords {
  const name = phase === 'member' && hostsJupyter ? 'hosting Jupyter' : phase === 'outOfReach' ? 'unreachable' : phase;
  return { name, tone: phaseTones[phase] ?? 'busy' };
}

/** Its name, or the one that it takes over from the one in whose place it stands. */
export function titleOf({ name, replaces, slot }: ContainerFacts, { names, name: cluster }: ClusterFacts): string {
  if (name !== null) return name;
  const inherited = replaces === null ? -1 : names.indexOf(replaces);
  return inherited < 0 ? `container ${slot}` : `${cluster}-${inherited} to be`;
}
