/** What a protocol must define to be played and searched: its nodes, its invariants, and how its state is displayed. */
import type { ExternalEvent, LabNode, Move, World } from './world.ts';

/**
 * An invariant of the protocol. The history that it needs is kept in `Ghost`, an auxiliary variable that no node sees (Lamport, "Specifying
 * Systems", section 6.4). `Ghost` must be small JSON, because it is part of the search's state key.
 */
export interface Property<Ghost> {
  readonly name: string;
  /** @returns a description of the violation, or `null` if the invariant holds */
  readonly broken: (before: World, after: World, ghost: Ghost) => string | null;
}

export interface Lab<Ghost = unknown> {
  readonly nodes: readonly LabNode[];
  readonly properties: readonly Property<Ghost>[];
  readonly ghost: Ghost;
  /** Computes the ghost state after a step. */
  readonly remember: (ghost: Ghost, before: World, after: World) => Ghost;
  /** One row per node, in the protocol's own terminology. */
  readonly table: (world: World) => readonly Readonly<Record<string, string>>[];
  /** A short description of a message, such as `requestVote C → A (term 1)`. */
  readonly label: (message: { readonly type: string; readonly from: string; readonly to: string }) => string;
  /** The external events that are possible now, such as commands, crashes and restarts. */
  readonly outside: (world: World) => readonly ExternalEvent[];
}

/** All moves that are possible in this state. */
export function movesOf(lab: Pick<Lab, 'outside'>, world: World, timersOf: (node: string) => Iterable<string>): readonly Move[] {
  return [
    ...world.flying.flatMap(({ id }): Move[] => [
      { kind: 'deliver', envelope: id },
      { kind: 'drop', envelope: id },
      { kind: 'duplicate', envelope: id },
    ]),
    ...Object.keys(world.nodes).flatMap((node) => [...timersOf(node)].map((timer): Move => ({ kind: 'timer', node, timer }))),
    ...lab.outside(world),
  ];
}
