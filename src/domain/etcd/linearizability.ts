/**
 * Checks whether the history of one register is linearizable: each operation takes effect at one instant between its call and its response,
 * and returns what the register held at that instant (Herlihy and Wing, 1990). The search is Wing and Gong's, with the memoization from
 * Lowe, "Testing for linearizability" (2017).
 */

/** `null` is a register that was never written. */
export type Value = string | null;

export type Operation = {
  readonly calledMs: number;
  /** `null` if there was no response. A write may then take effect at any later time, or never. */
  readonly returnedMs: number | null;
} & (
  | { readonly kind: 'read'; readonly value: Value }
  | { readonly kind: 'write'; readonly value: string }
  /** A compare-and-swap against `expected`. `done` is whether it succeeded; `null` if there was no response. */
  | { readonly kind: 'swap'; readonly expected: Value; readonly value: string; readonly done: boolean | null }
);

/** A call or a response, in a doubly linked list. Both entries of an operation are unlinked once it is linearized. */
interface Entry {
  readonly bit: bigint;
  readonly operation: Operation;
  /** For a call, its response entry; `null` if this entry is a response. */
  readonly response: Entry | null;
  before: Entry | null;
  after: Entry | null;
}

/** Returns the register's value after the operation; `undefined` if the operation's result is impossible for the value `held`. */
function apply(held: Value, operation: Operation): Value | undefined {
  if (operation.kind === 'read') return operation.value === held ? held : undefined;
  if (operation.kind === 'write') return operation.value;
  const isSwapped = operation.expected === held;
  if (operation.done !== null && operation.done !== isSwapped) return undefined;
  return isSwapped ? operation.value : held;
}

/**
 * Whether a register's history is linearizable.
 * @param operations the history of one initially empty register; the caller omits reads that got no response
 */
export function isLinearizable(operations: readonly Operation[]): boolean {
  const head = entriesOf(operations);
  const seen = new Set<string>();
  const chosen: { readonly call: Entry; readonly held: Value }[] = [];
  let linearized = 0n;
  let held: Value = null;
  let entry = head.after;
  while (entry !== null) {
    if (entry.response !== null) {
      const next = apply(held, entry.operation);
      const key = next === undefined ? null : `${(linearized | entry.bit).toString(36)} ${next}`;
      if (next !== undefined && key !== null && !seen.has(key)) {
        seen.add(key);
        chosen.push({ call: entry, held });
        linearized |= entry.bit;
        held = next;
        unlink(entry);
        entry = head.after;
      } else entry = entry.after;
      continue;
    }
    // The search reached the response of an operation that is not linearized yet, so it must backtrack.
    const last = chosen.pop();
    if (last === undefined) return false;
    held = last.held;
    linearized ^= last.call.bit;
    relink(last.call);
    entry = last.call.after;
  }
  return true;
}

/** Builds the list in time order and returns its sentinel head. A missing response is placed at the end. */
function entriesOf(operations: readonly Operation[]): Entry {
  const timed = operations.flatMap((operation, k) => {
    const response: Entry = { bit: 1n << BigInt(k), operation, response: null, before: null, after: null };
    const call: Entry = { ...response, response };
    return [
      { atMs: operation.calledMs, entry: call },
      { atMs: operation.returnedMs ?? Infinity, entry: response },
    ];
  });
  // Calls sort before responses with the same timestamp, so that those operations count as concurrent.
  timed.sort((a, b) => (a.atMs === b.atMs ? Number(a.entry.response === null) - Number(b.entry.response === null) : a.atMs - b.atMs));
  const head: Entry = {
    bit: 0n,
    operation: { kind: 'read', value: null, calledMs: 0, returnedMs: 0 },
    response: null,
    before: null,
    after: null,
  };
  let last = head;
  for (const { entry } of timed) {
    last.after = entry;
    entry.before = last;
    last = entry;
  }
  return head;
}

function unlink(call: Entry): void {
  for (const entry of [call, call.response]) {
    if (entry?.before != null) entry.before.after = entry.after;
    if (entry?.after != null) entry.after.before = entry.before;
  }
}

/** Undoes `unlink`. The entries are relinked in reverse order, so that their saved neighbours are valid. */
function relink(call: Entry): void {
  for (const entry of [call.response, call]) {
    if (entry?.before != null) entry.before.after = entry;
    if (entry?.after != null) entry.after.before = entry;
  }
}
