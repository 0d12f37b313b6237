/** Records the operations of several clients on registers: etcd keys whose histories are checked for linearizability one by one. */
import { isLinearizable, type Operation, type Value } from './linearizability.ts';

/** A write without a response may take effect at any later time. Many of them weaken the check, so clients then move to a new register. */
const maxUnacknowledged = 4;
const maxOperations = 500;

export class RegisterHistories {
  /** The current history of each register, by register number. */
  #active: Operation[][] = [[]];
  /** The histories that a rollback ended. */
  readonly #ended: { readonly register: number; readonly history: Operation[]; readonly endMs: number }[] = [];

  /** The number of writes without a response in the current register. */
  #unanswered = 0;

  /** Returns the register to use next. Starts a new one if the current history is too long or has too many writes without a response. */
  current(): number {
    if ((this.#active.at(-1)?.length ?? 0) >= maxOperations || this.#unanswered >= maxUnacknowledged) {
      this.#active.push([]);
      this.#unanswered = 0;
    }
    return this.#active.length - 1;
  }

  /** Records an operation that has finished or timed out. The caller omits reads that got no response. */
  note(register: number, operation: Operation): void {
    const overlapped = this.#ended.filter((ended) => ended.register === register && operation.calledMs <= ended.endMs);
    if (overlapped.length === 0) this.#active[register]?.push(operation);
    // A write that overlaps a rollback may have taken effect on either side of it, so both histories get it with an unknown outcome.
    else if (operation.kind !== 'read')
      for (const history of [...overlapped.map((ended) => ended.history), this.#active[register]]) history?.push(unanswered(operation));
    if (operation.returnedMs === null || overlapped.length > 0) this.#countUnanswered();
  }

  /** Records a permitted rollback, such as a snapshot restore. Each register starts a new history with the value that `held` returns. */
  wentBack(nowMs: number, held: (register: number) => Value): void {
    this.#active = this.#active.map((history, register) => {
      this.#ended.push({ register, history, endMs: nowMs });
      const value = held(register);
      const late = history.filter(({ returnedMs }) => returnedMs === null);
      return value === null ? late : [{ kind: 'write', value, calledMs: nowMs, returnedMs: nowMs }, ...late];
    });
    this.#countUnanswered();
  }

  #countUnanswered(): void {
    this.#unanswered = (this.#active.at(-1) ?? []).filter(({ returnedMs }) => returnedMs === null).length;
  }

  get size(): { readonly operations: number; readonly registers: number } {
    const all = [...this.#ended.map(({ history }) => history), ...this.#active];
    return { operations: all.reduce((sum, { length }) => sum + length, 0), registers: this.#active.length };
  }

  /** Returns the numbers of the registers whose history is not linearizable. */
  impossible(): readonly number[] {
    const all = [...this.#ended, ...this.#active.map((history, register) => ({ register, history }))];
    return [...new Set(all.flatMap(({ register, history }) => (isLinearizable(history) ? [] : [register])))];
  }
}

function unanswered(operation: Exclude<Operation, { kind: 'read' }>): Operation {
  return operation.kind === 'write' ? { ...operation, returnedMs: null } : { ...operation, done: null, returnedMs: null };
}
