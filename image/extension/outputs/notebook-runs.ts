/** The runs of one open notebook: it describes its own to the journal, and shows those of other pages. */
import type { ICodeCellModel } from '@jupyterlab/cells';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { INotebookModel } from '@jupyterlab/notebook';
import type { Kernel, KernelMessage } from '@jupyterlab/services';
import { Signal } from '@lumino/signaling';
import { change, complete, follow, pendingChanges, type FileState, type Lineage, type Position, type Run } from './api.ts';
import { Poller } from './poller.ts';
import { SavedCells } from './saved-cells.ts';
import { ShownRun } from './shown-run.ts';

export type NotebookContext = DocumentRegistry.IContext<INotebookModel>;

/** Taken when the notebook is serialized, because cells go on running while it is saved. */
export interface PendingSave {
  readonly path: string;
  readonly positions: Record<string, Position | null>;
  onStart(): void;
  onDone(): void;
}

export class NotebookRuns {
  readonly context: NotebookContext;
  readonly changed: Signal<this, void> = new Signal(this);
  /** The server's last report. */
  reported: readonly Run[] = [];
  readonly #saved: SavedCells;
  readonly #poller = new Poller(() => this.#poll());
  /** By cell id. */
  readonly #shown = new Map<string, ShownRun>();
  readonly #own = new Set<string>();
  /** Runs whose output this page does not need: it was in the file, or the cell has run again. */
  readonly #past = new Set<string>();
  /** Runs that fit no cell of this page. */
  readonly #skipped = new Set<string>();
  /** Own runs of which the supervisor's buffer has dropped messages. The journal has more. */
  readonly #incomplete = new Set<string>();
  /** The run of each request for input that this page has not answered. Another page may have. */
  readonly #unanswered = new Map<string, string>();
  readonly #cleared: string[] = [];
  /** Counts the events that outdate a poll in flight. */
  #generation = 0;
  #isEnabled = false;

  constructor(context: NotebookContext) {
    this.context = context;
    this.#saved = new SavedCells(context.model);
    const { model, sessionContext } = context;
    sessionContext.kernelChanged.connect((_, { newValue }) => newValue && this.#watch(newValue));
    sessionContext.connectionStatusChanged.connect(() => this.#poller.wake());
    let isDirty = false;
    model.stateChanged.connect(() => (isDirty = model.dirty));
    // Closing the browser disposes nothing. A modified document is disposed only after Discard.
    context.disposed.connect(() => isDirty && this.#discardOwn(() => true));
  }

  shownRun(runId: string): ShownRun | undefined {
    for (const run of this.#shown.values()) if (run.id === runId) return run;
    return undefined;
  }

  /** @param state undefined if the server keeps no outputs */
  onLoaded(state: FileState | undefined, isEmpty: boolean): void {
    this.#discardOwn(({ id, isUnfinished }) => !isUnfinished && !state?.placed[id]);
    this.#isEnabled = state !== undefined;
    // JupyterLab gives an empty notebook a cell that the file does not have.
    this.#saved.reset(isEmpty ? new Map() : this.#saved.snapshot());
    for (const runs of [this.#shown, this.#past, this.#skipped]) runs.clear();
    for (const id of Object.keys(state?.lineage?.runs ?? {})) this.#past.add(id);
    const cells = Array.from(this.context.model.cells);
    for (const [id, [index, revision]] of Object.entries(state?.placed ?? {})) {
      if (cells[index]) this.#show(new ShownRun(id, cells[index].id, revision));
    }
    this.#invalidate();
  }

  prepareSave(): PendingSave | undefined {
    if (!this.#isEnabled) return undefined;
    const snapshot = this.#saved.snapshot();
    const ids = Array.from(snapshot.keys());
    const position = ({ cellId, revision }: ShownRun): Position | null =>
      snapshot.get(cellId)?.type === 'code' ? [ids.indexOf(cellId), revision] : null;
    return {
      path: this.context.path,
      positions: Object.fromEntries(Array.from(this.#shown.values(), (run) => [run.id, position(run)])),
      onStart: () => snapshot.forEach(({ source }, cellId) => this.#saved.note(cellId, source)),
      onDone: () => this.#saved.reset(snapshot),
    };
  }

  /** Whether a save of this page loses nothing of what these merges wrote. */
  covers({ runs }: Lineage): boolean {
    return Object.entries(runs).every(([id, needed]) => {
      const shown = this.shownRun(id);
      return shown ? shown.revision === complete || shown.revision >= needed : this.#past.has(id);
    });
  }

  onCleared(cellId: string): void {
    const shown = this.#shown.get(cellId);
    if (shown === undefined) return;
    shown.onCleared();
    if (this.#cleared.push(shown.id) > 1) return;
    queueMicrotask(() => {
      change('clear', this.context.path, this.#cleared.splice(0));
      this.#invalidate();
    });
  }

  /** Ends the report of lost or conflicting runs, in every page. */
  settle(action: 'dismiss' | 'discard', runs: readonly Run[]): void {
    const ids = runs.map(({ id }) => id);
    change(action, this.context.path, ids);
    this.reported = this.reported.filter(({ id }) => !ids.includes(id));
    this.changed.emit();
    this.#invalidate();
  }

  #invalidate(): void {
    this.#generation += 1;
    this.#poller.wake();
  }

  #discardOwn(isDiscarded: (run: ShownRun) => boolean): void {
    const ids = Array.from(this.#shown.values()).flatMap((run) => (this.#own.has(run.id) && isDiscarded(run) ? [run.id] : []));
    change('discard', this.context.path, ids);
  }

  #show(run: ShownRun): void {
    const previous = this.#shown.get(run.cellId);
    if (previous) this.#past.add(previous.id);
    this.#shown.set(run.cellId, run);
  }

  /** JupyterLab's cell executor has no hook for the metadata of a request. */
  #watch(kernel: Kernel.IKernelConnection): void {
    const requestExecute = kernel.requestExecute.bind(kernel);
    kernel.requestExecute = (content, disposeOnDone, metadata) => {
      const cellId = metadata?.['cellId'];
      if (!this.#isEnabled || typeof cellId !== 'string') return requestExecute(content, disposeOnDone, metadata);
      const future = requestExecute(content, disposeOnDone, { ...metadata, regent: this.#saved.hint(this.context.path, cellId) });
      this.#saved.note(cellId, content.code);
      void this.#track(new ShownRun(future.msg.header.msg_id, cellId), future.done);
      return future;
    };
    kernel.anyMessage.connect((_, { msg }) => this.#onMessage(msg));
  }

  async #track(run: ShownRun, done: Promise<unknown>): Promise<void> {
    const previous = this.#shown.get(run.cellId);
    run.isDirect = run.isUnfinished = true;
    this.#own.add(run.id);
    this.#show(run);
    this.#generation += 1;
    // Without cell ids, the server cannot tell that the new run replaces the lost one.
    const lost = this.reported.filter(({ id, lost }) => lost && id === previous?.id);
    if (lost.length > 0) this.settle('dismiss', lost);
    const [{ status }] = await Promise.allSettled([done]);
    const wasAsked = Array.from(this.#unanswered.values()).includes(run.id);
    if (wasAsked) this.context.sessionContext.session?.kernel?.removeInputGuard();
    if (status === 'fulfilled' && !wasAsked && !this.#incomplete.delete(run.id)) {
      run.revision = complete;
      run.isUnfinished = false;
      return;
    }
    run.isDirect = false;
    this.#invalidate();
  }

  #onMessage({ header, parent_header: parent }: KernelMessage.IMessage): void {
    if (!('msg_id' in parent)) return;
    if (header.msg_type === 'input_request') this.#unanswered.set(header.msg_id, parent.msg_id);
    if (header.msg_type === 'input_reply') this.#unanswered.delete(parent.msg_id);
    if (header.msg_id.startsWith('regent-dropped-')) this.#incomplete.add(parent.msg_id);
    const isForeign = parent.msg_type === 'execute_request' && !this.shownRun(parent.msg_id)?.isDirect;
    const mayUpdateFollowed = header.msg_type === 'update_display_data' && Array.from(this.#shown.values()).some((run) => !run.isDirect);
    if (isForeign || mayUpdateFollowed) this.#poller.wake();
  }

  async #poll(): Promise<boolean> {
    await pendingChanges();
    if (!this.#isEnabled || this.context.isDisposed) return false;
    const generation = this.#generation;
    const { runs, isCurrent } = await follow(this.context.path, {
      ...Object.fromEntries(Array.from(this.#skipped, (id) => [id, null])),
      ...Object.fromEntries(Array.from(this.#shown.values(), ({ id, cursor }) => [id, cursor])),
    });
    if (generation !== this.#generation || this.context.isDisposed) return true;
    this.#apply(runs, isCurrent);
    this.reported = runs;
    this.changed.emit();
    return !isCurrent || runs.some(({ id, state }) => state !== 'ended' && !this.shownRun(id)?.isDirect);
  }

  /** The server or the other page saves these outputs. If this page did too, two tabs would overwrite each other. */
  #apply(runs: readonly Run[], isCurrent: boolean): void {
    const { model } = this.context;
    const needsSave = model.dirty || runs.some(({ id, pieces }) => pieces && this.#own.has(id));
    for (const run of runs) if (!this.shownRun(run.id) && !this.#skipped.has(run.id) && !run.isConflict) this.#adopt(run);
    for (const cell of model.cells) {
      const shown = this.#shown.get(cell.id);
      const run = runs.find(({ id }) => id === shown?.id);
      if (shown && !shown.isDirect && cell.type === 'code' && (run || (isCurrent && shown.isUnfinished)))
        shown.update(cell as ICodeCellModel, run);
    }
    model.dirty = needsSave;
  }

  #adopt(run: Run): void {
    const present = this.#shown.get(run.cellId);
    if (present?.isDirect && present.isUnfinished) return;
    const cell = this.#past.has(run.id) ? undefined : this.#saved.adopt(run);
    if (cell) this.#show(new ShownRun(run.id, cell.id));
    else this.#skipped.add(run.id);
  }
}
