/** The code of a notebook at one moment. The server writes a run's output only into a file with the same code. */
import type { ICellModel } from '@jupyterlab/cells';
import type { INotebookModel } from '@jupyterlab/notebook';
import { checksum } from './checksum.ts';

export const sourceOf = (cell: ICellModel): string => cell.sharedModel.getSource().trim();

export class Code {
  /** The ids of all cells. */
  readonly ids: readonly string[];
  /** The ids of the code cells that are not empty. A cell's position here is its slot. */
  readonly slots: readonly string[];
  readonly #sources: ReadonlyMap<string, string>;
  #checksum: number | undefined;

  constructor(model: INotebookModel) {
    const cells = Array.from(model.cells);
    this.ids = cells.map(({ id }) => id);
    this.#sources = new Map(cells.filter(({ type }) => type === 'code').map((cell) => [cell.id, sourceOf(cell)]));
    this.slots = this.ids.filter((id) => this.#sources.get(id));
  }

  /** The same value as `code_checksum` in merge.py. */
  get checksum(): number {
    return (this.#checksum ??= checksum(this.slots.map((id) => this.#sources.get(id)).join('\0')));
  }

  /** Returns the cell's code without surrounding whitespace, or undefined if it is not a code cell. */
  source(cellId: string): string | undefined {
    return this.#sources.get(cellId);
  }
}
