/**
 * A copy of the keys that the active daemon wrote, or read when it took over. No other daemon writes them, so a missing key was deleted by
 * another client and must be restored. A lost route would restart the epochs, and a lost intent or framework id would orphan tasks.
 */
import type { Operation } from '../clients/etcd-json.ts';

export class Mirror {
  readonly #values = new Map<string, string>();

  /** Call this before sending a write, so that the keys it deletes are not restored while it is in flight. */
  forgetDeleted(operations: readonly Operation[]): void {
    for (const operation of operations) if ('delete' in operation) this.#values.delete(operation.delete);
  }

  /** Call this after a write has succeeded. */
  recordWritten(operations: readonly Operation[]): void {
    for (const operation of operations) if ('put' in operation) this.#values.set(operation.put, operation.value);
  }

  recordRead(keys: readonly { readonly key: string; readonly value: string }[]): void {
    this.#values.clear();
    for (const { key, value } of keys) this.#values.set(key, value);
  }

  get(key: string): string | null {
    return this.#values.get(key) ?? null;
  }

  /** @param present the keys that exist in the store */
  missing(present: ReadonlySet<string>): readonly { readonly key: string; readonly value: string }[] {
    return [...this.#values].filter(([key]) => !present.has(key)).map(([key, value]) => ({ key, value }));
  }

  /** Whether every stored entry matches the mirror. Entries that are missing from the store are ignored. */
  matchesStored(stored: readonly { readonly key: string; readonly value: string }[]): boolean {
    return stored.every(({ key, value }) => this.#values.get(key) === value);
  }
}
