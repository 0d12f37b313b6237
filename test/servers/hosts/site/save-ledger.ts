/** Records the saves of one sequential writer, and checks what it reads back. */

interface Versions {
  /** `null` until a save has been acknowledged. */
  acknowledged: string | null;
  /** Later saves with an unknown outcome. Each may take effect until the next acknowledged save. */
  readonly pending: Set<string>;
}

export class SaveLedger {
  readonly #files = new Map<string, Versions>();
  #count = 0;

  get files(): readonly string[] {
    return [...this.#files.keys()];
  }

  /** Returns unique content. It spans several pages, and all versions have the same size, which hides a change from some caches. */
  begin(file: string): string {
    this.#count += 1;
    const content = `save ${String(this.#count).padStart(10, '0')}\n`.repeat(1_000);
    const versions = this.#files.get(file) ?? { acknowledged: null, pending: new Set() };
    versions.pending.add(content);
    this.#files.set(file, versions);
    return content;
  }

  acknowledge(file: string, content: string): void {
    this.#files.set(file, { acknowledged: content, pending: new Set() });
  }

  /** Describes the violation if the content is lost, stale or torn. `null` content is a missing file. */
  check(file: string, content: string | null): string | null {
    const { acknowledged = null, pending } = this.#files.get(file) ?? {};
    if (content === acknowledged || (content !== null && pending?.has(content) === true)) return null;
    return `${file}: read ${summary(content)}, expected ${summary(acknowledged)}`;
  }
}

const summary = (content: string | null): string =>
  content === null ? 'no file' : `${JSON.stringify(content.slice(0, 15))} (${content.length} bytes)`;
