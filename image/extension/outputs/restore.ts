/** Puts runs that the server has held back into a page. It overwrites no code but that from which a run's own code was derived. */
import type { ICellModel } from '@jupyterlab/cells';
import type { INotebookModel } from '@jupyterlab/notebook';
import type { Run } from './api.ts';
import { checksum } from './checksum.ts';
import { sourceOf } from './code.ts';

const hasCodeOf = (cell: ICellModel, { source }: Run): boolean => cell.type === 'code' && sourceOf(cell) === source.trim();

/** Whether the cell is still as it was saved before the user edited and ran it. */
function isAncestorOf(cell: ICellModel, { hint }: Run): boolean {
  const sources = [hint?.saved?.source, ...(hint?.earlier ?? [])].flatMap((source) => source?.trim() ?? []);
  return cell.type === 'code' && (checksum(sourceOf(cell)) === hint?.previous || sources.includes(sourceOf(cell)));
}

/** Whether a run of another path comes from this notebook. Cells without stored ids get new ones in each page, so their code decides. */
export function belongsTo(model: INotebookModel, run: Run, base: string | undefined): boolean {
  if (base !== undefined && run.hint?.base === base) return true;
  const hasStoredIds = model.nbformatMinor >= 5 && model.getMetadata('jupytext') === undefined;
  return Array.from(model.cells).some((cell) => {
    const isRelated = sourceOf(cell) !== '' && (hasCodeOf(cell, run) || isAncestorOf(cell, run));
    return (isRelated && (cell.id === run.cellId || !hasStoredIds)) || (cell.id === run.hint?.after?.id && cell.id.length >= 8);
  });
}

/**
 * Finds or adds a cell with the code of each run.
 * @param taken the ids of cells that show a newer run
 */
export function cellsFor(model: INotebookModel, runs: readonly Run[], taken: Iterable<string>): Map<Run, ICellModel> {
  const used = new Set(taken);
  const found = new Map<Run, ICellModel>();
  // In the order of the notebook, a new cell comes after the new cell that it follows.
  for (const run of runs.toSorted((one, other) => (one.hint?.index ?? 0) - (other.hint?.index ?? 0))) {
    const cells = Array.from(model.cells);
    const own = cells.find(({ id }) => id === run.cellId);
    const free = (own ? [own] : byDistance(cells, run)).filter(({ id }) => !used.has(id));
    const cell = free.find((one) => hasCodeOf(one, run)) ?? free.find((one) => isAncestorOf(one, run)) ?? insert(model, run, own);
    if (!hasCodeOf(cell, run)) cell.sharedModel.setSource(run.source);
    used.add(cell.id);
    found.set(run, cell);
  }
  return found;
}

/** A cell that the page had added is in no file, however much another one resembles it. */
function byDistance(cells: readonly ICellModel[], { hint }: Run): ICellModel[] {
  if (hint?.previous === null) return [];
  const distance = (cell: ICellModel): number => Math.abs(cells.indexOf(cell) - (hint?.index ?? 0));
  return cells.toSorted((one, other) => distance(one) - distance(other));
}

/** @param own the cell with the run's id, which has other code */
function insert({ cells, sharedModel }: INotebookModel, { cellId, source, hint }: Run, own: ICellModel | undefined): ICellModel {
  const anchor = Array.from(cells).findIndex(({ id }) => id === (own?.id ?? hint?.after?.id));
  const index = anchor >= 0 ? anchor + 1 : Math.min(hint?.index ?? Infinity, cells.length);
  const keepsId = own === undefined && /^[\w-]{1,64}$/.test(cellId);
  sharedModel.insertCell(index, { ...(keepsId && { id: cellId }), cell_type: 'code', source, metadata: { trusted: true } });
  return cells.get(index);
}
