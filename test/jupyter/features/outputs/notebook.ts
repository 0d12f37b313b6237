/** A notebook on the fleet's share. It is read from the file, because a read through Jupyter would itself merge. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../../../support/deadline.ts';
import type { Fleet } from '../kernels/fleet.ts';

export interface Cell {
  readonly id?: string;
  readonly source: string | string[];
  readonly execution_count: number | null;
  readonly metadata: { readonly trusted?: boolean };
  readonly outputs: readonly { readonly output_type: string; readonly text?: string | string[]; readonly data?: object }[];
}

const joined = (text: string | string[]): string => [text].flat().join('');

/** Python that creates the file NAME.reached, and waits for the file NAME. */
export const gate = (name: string): string =>
  `import os, time; open("${name}.reached", "w").close()\nwhile not os.path.exists("${name}"): time.sleep(0.02)`;

/** Waits for a value, and shows the difference if it does not come. */
export async function becomes<T>(read: () => T | Promise<T>, expected: T): Promise<void> {
  await until('the value arrives', async () => isDeepStrictEqual(await read(), expected), 40_000, 100).catch(async () =>
    assert.deepEqual(await read(), expected),
  );
}

export class Notebook {
  readonly fleet: Fleet;
  path: string;

  private constructor(fleet: Fleet, path: string) {
    this.fleet = fleet;
    this.path = path;
  }

  /** The cells have the ids c0, c1 and so on, from format 4.5. */
  static async create(fleet: Fleet, path: string, sources: readonly string[], minor = 5): Promise<Notebook> {
    const cells = sources.map((source, k) => {
      return { cell_type: 'code', ...(minor >= 5 && { id: `c${k}` }), metadata: {}, source, execution_count: null, outputs: [] };
    });
    const metadata = { kernelspec: { name: 'python3', display_name: 'Python 3 (ipykernel)', language: 'python' } };
    await fleet.api('PUT', `contents/${path}`, { type: 'notebook', content: { cells, metadata, nbformat: 4, nbformat_minor: minor } });
    return new Notebook(fleet, path);
  }

  get file(): string {
    return this.#onShare(this.path);
  }

  get text(): string {
    return readFileSync(this.file, 'utf8');
  }

  get cells(): readonly Cell[] {
    return (JSON.parse(this.text) as { cells: Cell[] }).cells;
  }

  get sources(): readonly string[] {
    return this.cells.map(({ source }) => joined(source));
  }

  get counts(): readonly (number | null)[] {
    return this.cells.map((cell) => cell.execution_count);
  }

  get printed(): readonly string[] {
    return this.cells.map(({ outputs }) => outputs.map(({ text }) => joined(text ?? '')).join(''));
  }

  /** Reads it through Jupyter, which first merges whatever is due. */
  async read(): Promise<readonly Cell[]> {
    return (await this.fleet.api<{ content: { cells: Cell[] } }>('GET', `contents/${this.path}`)).content.cells;
  }

  /** The code of the runs that a new page would show or offer. */
  async reportedSources(): Promise<readonly string[]> {
    type Report = { runs: { source: string; isUnsaved?: boolean; isConflict: boolean }[] };
    const { runs } = await this.fleet.api<Report>('POST', 'regent/outputs/follow', { path: this.path, cursors: {} });
    return runs.filter((run) => run.isUnsaved === true || run.isConflict).map(({ source }) => source);
  }

  async reaches(gateName: string): Promise<void> {
    await until(`a cell reaches ${gateName}`, () => existsSync(this.#onShare(`${gateName}.reached`)), 90_000, 20);
  }

  pass(gateName: string): void {
    writeFileSync(this.#onShare(gateName), '');
  }

  #onShare(path: string): string {
    return join(this.fleet.share, 'notebooks', path);
  }
}

export const isInJournals = ({ leader }: Fleet, word: string): boolean =>
  leader.container.inside(`grep -rlsF '${word}' /shared/.jupyter/outputs; true`) !== '';

export async function shutDownKernels(fleet: Fleet): Promise<void> {
  const sessions = await fleet.api<{ id: string }[]>('GET', 'sessions');
  await Promise.all(sessions.map(({ id }) => fleet.api('DELETE', `sessions/${id}`)));
}

export async function untilIdle(fleet: Fleet): Promise<void> {
  const states = (): Promise<{ execution_state: string }[]> => fleet.api('GET', 'kernels');
  await becomes(async () => (await states()).every((kernel) => kernel.execution_state === 'idle'), true);
}
