/** The cells as this page last read or saved them: the common ancestor in a merge of code that was run with the file. */
import type { ICellModel } from '@jupyterlab/cells';
import type { INotebookModel } from '@jupyterlab/notebook';
import type { Hint, Place, Run } from './api.ts';

const mostEarlierSources = 8;

export type Snapshot = ReadonlyMap<string, NonNullable<Hint['saved']>>;

export class SavedCells {
  readonly #model: INotebookModel;
  readonly #earlier = new Map<string, string[]>();
  #saved: Snapshot = new Map();

  constructor(model: INotebookModel) {
    this.#model = model;
  }

  snapshot(): Snapshot {
    const counts = new Map<string, number>();
    return new Map(
      Array.from(this.#model.cells, ({ id, type, sharedModel }) => {
        const source = sharedModel.getSource();
        const ordinal = counts.get(source) ?? 0;
        counts.set(source, ordinal + 1);
        return [id, { source, ordinal, type }];
      }),
    );
  }

  reset(saved: Snapshot): void {
    this.#saved = saved;
    this.#earlier.clear();
  }

  /** Notes a source that may reach the file, by a merge or by a save in progress. */
  note(cellId: string, source: string): void {
    const others = (this.#earlier.get(cellId) ?? []).filter((other) => other !== source);
    if (source !== this.#saved.get(cellId)?.source) this.#earlier.set(cellId, [source, ...others].slice(0, mostEarlierSources));
  }

  hint(path: string, cellId: string): Hint {
    const saved = this.#saved.get(cellId) ?? null;
    return { path, saved, earlier: this.#earlier.get(cellId) ?? [], after: saved ? null : this.#predecessor(cellId) };
  }

  /** The cell for a run of another page. It takes over the run's code, unless the cell has changed in another way. */
  adopt({ cellId, source, hint }: Run): ICellModel | undefined {
    const cell = this.#find(cellId, hint ? hint.saved : { source, ordinal: 0 });
    if (cell === undefined) return hint && !hint.saved && !this.#saved.has(cellId) ? this.#insert(cellId, source, hint.after) : undefined;
    const present = cell.sharedModel.getSource();
    const isUnedited = present === (this.#earlier.get(cell.id)?.[0] ?? this.#saved.get(cell.id)?.source);
    const isAncestor = hint !== null && [hint.saved?.source, ...hint.earlier].includes(present);
    if (cell.type !== 'code' || !(present === source || (isUnedited && isAncestor))) return undefined;
    if (present !== source) cell.sharedModel.setSource(source);
    this.note(cell.id, source);
    return cell;
  }

  #find(cellId: string, place: Place | null): ICellModel | undefined {
    const cells = Array.from(this.#model.cells);
    const found = cells.find(({ id }) => id === cellId);
    if (found || place === null || this.#model.nbformatMinor >= 5) return found;
    return cells.find(({ id }) => this.#saved.get(id)?.source === place.source && this.#saved.get(id)?.ordinal === place.ordinal);
  }

  #insert(id: string, source: string, after: Hint['after']): ICellModel {
    const { cells, sharedModel } = this.#model;
    const anchor = after && this.#find(after.id, after);
    const index = anchor ? Array.from(cells).indexOf(anchor) + 1 : after ? cells.length : 0;
    sharedModel.insertCell(index, { id, cell_type: 'code', source, metadata: { trusted: true } });
    this.note(id, source);
    return cells.get(index);
  }

  #predecessor(cellId: string): Hint['after'] {
    let found: Hint['after'] = null;
    for (const { id } of this.#model.cells) {
      if (id === cellId) break;
      const { source, ordinal } = this.#saved.get(id) ?? { source: this.#earlier.get(id)?.[0], ordinal: 0 };
      if (source !== undefined) found = { id, source, ordinal };
    }
    return found;
  }
}
