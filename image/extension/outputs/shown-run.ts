/** A run whose output is shown in a cell of this page. */
import type { ICodeCellModel } from '@jupyterlab/cells';
import type { IOutput } from '@jupyterlab/nbformat';
import { complete, partial, type Cursor, type Run } from './api.ts';

export class ShownRun {
  readonly id: string;
  readonly cellId: string;
  /** The code that ran, without surrounding whitespace. */
  readonly source: string;
  /** The revision of the output that the cell shows, or `partial` or `complete`. */
  revision: number;
  /** Whether JupyterLab receives the output from the kernel, because this page sent the request. Otherwise it comes from the journal. */
  isDirect = false;
  /** True until the page knows that it has ended. */
  isUnfinished: boolean;
  /** Whether the cell's output is this run's, and not that of an earlier one. */
  #hasReceived: boolean;
  #pieces = new Map<number, IOutput>();
  #heldRevision = partial;
  #outputs: readonly IOutput[] | null = null;

  /** @param revision undefined if the cell has none of the run's output */
  constructor(id: string, cellId: string, source: string, revision?: number) {
    this.id = id;
    this.cellId = cellId;
    this.source = source.trim();
    this.revision = revision ?? partial;
    this.isUnfinished = revision !== complete;
    this.#hasReceived = revision !== undefined;
  }

  get cursor(): Cursor {
    return this.isDirect ? null : [this.revision, this.#heldRevision];
  }

  onCleared(): void {
    this.#heldRevision = partial;
    this.#outputs = null;
  }

  /** @param run undefined if the server has nothing more to report */
  update(cell: ICodeCellModel, run: Run | undefined): void {
    if (run?.pieces) {
      this.#pieces = new Map(run.pieces.map(([number, , output]) => [number, output ?? (this.#pieces.get(number) as IOutput)]));
      this.revision = this.#heldRevision = run.revision;
      const outputs = joinStreams(this.#pieces.values());
      // The journal of a dead container lacks the last seconds of output. Keep the cell's output if this page has received more.
      const hasMore =
        (run.lost || run.isStale) && this.#hasReceived && JSON.stringify(cell.outputs.toJSON()).length > JSON.stringify(outputs).length;
      if (!hasMore) this.#render(cell, outputs);
      // The `execution` metadata holds the timestamps of the cell's previous run.
      if (!this.#hasReceived) cell.deleteMetadata('execution');
      cell.executionCount = run.count;
      this.#hasReceived = true;
    }
    this.isUnfinished = run !== undefined && run.state !== 'ended';
    cell.executionState = this.isUnfinished ? 'running' : 'idle';
  }

  /** Leaves unchanged outputs alone, so that plots and widgets keep their state. */
  #render(cell: ICodeCellModel, outputs: readonly IOutput[]): void {
    let before = this.#outputs;
    const hasSameKind = (old: IOutput, k: number): boolean =>
      old.output_type === outputs[k]?.output_type && old['name'] === outputs[k]['name'];
    if (before?.length !== cell.outputs.length || !before.every(hasSameKind)) {
      cell.outputs.clear();
      before = [];
    }
    cell.trusted = true;
    for (const [k, output] of outputs.entries()) {
      const old = before[k];
      if (old === undefined) cell.outputs.add(output);
      else if (output.output_type === 'stream' ? old['text'] !== output['text'] : old !== output) cell.outputs.set(k, output);
    }
    this.#outputs = outputs;
  }
}

function joinStreams(pieces: Iterable<IOutput>): IOutput[] {
  const outputs: IOutput[] = [];
  for (const piece of pieces) {
    const last = outputs.at(-1);
    if (last?.output_type === 'stream' && last['name'] === piece['name']) {
      outputs[outputs.length - 1] = { ...last, text: `${last['text'] as string}${piece['text'] as string}` };
    } else outputs.push(piece);
  }
  return outputs;
}
