/** The runs of one open notebook: it describes its own to the journal, and shows those of other pages. */
import { Notification } from '@jupyterlab/apputils';
import type { ICellModel, ICodeCellModel } from '@jupyterlab/cells';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { INotebookModel } from '@jupyterlab/notebook';
import type { Kernel, KernelMessage } from '@jupyterlab/services';
import { Signal } from '@lumino/signaling';
import {
  change,
  complete,
  follow,
  partial,
  pendingChanges,
  type FileState,
  type Hint,
  type Lineage,
  type Position,
  type Run,
} from './api.ts';
import { checksum } from './checksum.ts';
import { Code, sourceOf } from './code.ts';
import { Poller } from './poller.ts';
import { belongsTo, cellsFor } from './restore.ts';
import { ShownRun } from './shown-run.ts';

export type NotebookContext = DocumentRegistry.IContext<INotebookModel>;

/** Taken when the notebook is serialized, because cells go on running while it is saved. */
export interface PendingSave {
  readonly path: string;
  readonly positions: Record<string, Position | null>;
  readonly base: string | undefined;
  onDone(base: string | undefined): void;
}

/** After a load, this many polls ask for runs of other paths. They go on only if this notebook has some. */
const pollsForOtherPaths = 3;

export class NotebookRuns {
  readonly context: NotebookContext;
  readonly changed: Signal<this, void> = new Signal(this);
  /** The server's last report. */
  reported: readonly Run[] = [];
  readonly #poller = new Poller(() => this.#poll());
  /** By cell id. */
  readonly #shown = new Map<string, ShownRun>();
  readonly #own = new Set<string>();
  /** Runs that this page has replaced or discarded. */
  readonly #past = new Set<string>();
  /** Runs that the server had merged into the file when this page read it. */
  #loaded: ReadonlySet<string> = new Set();
  /** Discarded since the last save. The next save names them, in case the request to discard them has failed. */
  readonly #discarded = new Set<ShownRun>();
  /** Runs of another state of the notebook. They are shown only if the user restores them. */
  readonly #skipped = new Set<string>();
  /** Own runs of which the supervisor's buffer has dropped messages. The journal has more. */
  readonly #incomplete = new Set<string>();
  /** The run of each request for input that this page has not answered. Another page may have. */
  readonly #unanswered = new Map<string, string>();
  /** Changes that are sent together, at the end of the current task. */
  readonly #queued = { clear: [] as string[], discard: [] as string[] };
  /** The code as this page last read or saved it, and the hash of that file. */
  #saved: Code;
  #base: string | undefined;
  /** The present code, until it is edited. */
  #code: Code | undefined;
  #pollsForOtherPaths = 0;
  /** Counts the events that outdate a poll in flight. */
  #generation = 0;
  #isEnabled = false;

  constructor(context: NotebookContext) {
    this.context = context;
    this.#saved = new Code(context.model);
    const { model, sessionContext } = context;
    sessionContext.kernelChanged.connect((_, { newValue }) => newValue && this.#watch(newValue));
    sessionContext.connectionStatusChanged.connect(() => this.#poller.wake());
    this.#onCellsChanged(Array.from(model.cells));
    model.cells.changed.connect((_, { newValues }) => this.#onCellsChanged(newValues));
    let isDirty = false;
    model.stateChanged.connect(() => (isDirty = model.dirty));
    // Output that arrives during a save leaves the document modified. Closing with Save disposes it in the task in which the save ends.
    let hasJustSaved = false;
    context.saveState.connect((_, state) => {
      hasJustSaved = state === 'completed';
      setTimeout(() => (hasJustSaved = false));
    });
    // Closing the browser disposes nothing, so this is Discard.
    context.disposed.connect(() => isDirty && !hasJustSaved && this.#discardOwn(() => true));
  }

  shownRun(runId: string): ShownRun | undefined {
    for (const run of this.#shown.values()) if (run.id === runId) return run;
    return undefined;
  }

  /** The runs that the user can restore. */
  get offered(): readonly Run[] {
    return this.reported.filter(({ id, isUnsaved }) => this.#skipped.has(id) && (isUnsaved || this.#own.has(id)));
  }

  /** The indices of the cells that are running or queued. */
  unfinishedCells(which: 'own' | 'all'): number[] {
    return Array.from(this.context.model.cells).flatMap(({ id }, index) => {
      const shown = this.#shown.get(id);
      return shown?.isUnfinished && (which === 'all' || this.#own.has(shown.id)) ? [index] : [];
    });
  }

  /** @param state undefined if the server keeps no outputs */
  onLoaded(state: FileState | undefined): void {
    this.#discardOwn(({ id, isUnfinished }) => !isUnfinished && !state?.placed[id]);
    this.#isEnabled = state !== undefined;
    this.#saved = new Code(this.context.model);
    this.#base = state?.base;
    this.#pollsForOtherPaths = pollsForOtherPaths;
    for (const runs of [this.#shown, this.#past, this.#skipped]) runs.clear();
    this.#loaded = new Set(Object.keys(state?.lineage?.runs ?? {}));
    const cells = Array.from(this.context.model.cells);
    for (const [id, [index, revision]] of Object.entries(state?.placed ?? {})) {
      if (cells[index]) this.#show(new ShownRun(id, cells[index].id, sourceOf(cells[index]), revision));
    }
    this.#invalidate();
  }

  prepareSave(): PendingSave | undefined {
    if (!this.#isEnabled) return undefined;
    const code = new Code(this.context.model);
    const position = ({ cellId, revision, source, isUnfinished }: ShownRun): Position | null =>
      code.source(cellId) === source || (isUnfinished && code.source(cellId) !== undefined) ? [code.ids.indexOf(cellId), revision] : null;
    const discarded = Array.from(this.#discarded);
    return {
      path: this.context.path,
      positions: Object.fromEntries([
        ...discarded.map(({ id }) => [id, null] as const),
        ...Array.from(this.#shown.values(), (run) => [run.id, position(run)] as const),
      ]),
      base: this.#base,
      onDone: (base) => {
        this.#saved = code;
        this.#base = base;
        for (const run of discarded) if (!run.isUnfinished || !run.isDirect) this.#discarded.delete(run);
      },
    };
  }

  /** Whether a save of this page loses nothing of what these merges wrote. */
  covers({ runs }: Lineage): boolean {
    return Object.entries(runs).every(([id, needed]) => {
      const shown = this.shownRun(id);
      return shown ? shown.revision === complete || shown.revision >= needed : this.#past.has(id) || this.#loaded.has(id);
    });
  }

  onCleared(cellId: string): void {
    const shown = this.#shown.get(cellId);
    shown?.onCleared();
    if (shown) this.#queue('clear', shown.id);
  }

  /** Shows the offered runs, with their code. They stay in the journal until the page is saved. */
  restore(): void {
    const { model } = this.context;
    const taken = Array.from(this.#shown.values()).flatMap(({ cellId, isDirect }) => (isDirect ? [cellId] : []));
    for (const [{ id, source }, cell] of cellsFor(model, this.offered, taken)) {
      this.#skipped.delete(id);
      this.#show(new ShownRun(id, cell.id, source));
    }
    model.dirty = true;
    this.changed.emit();
    this.#invalidate();
  }

  /** Ends the report of lost or offered runs, in every page. */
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

  #queue(action: 'clear' | 'discard', runId: string): void {
    if (this.#queued[action].push(runId) > 1) return;
    queueMicrotask(() => {
      change(action, this.context.path, this.#queued[action].splice(0));
      this.#invalidate();
    });
  }

  #onCellsChanged(added: readonly ICellModel[]): void {
    this.#code = undefined;
    for (const cell of added) cell.sharedModel.changed.connect((_, { sourceChange }) => sourceChange && this.#onEdited(cell));
    // Undo reconnects a deleted cell to its run, but the journal has erased it.
    if (Array.from(this.#discarded).some((run) => run.isDirect && run.isUnfinished && added.some(({ id }) => id === run.cellId)))
      Notification.warning('This cell was deleted while it ran, so its output is kept only while the page stays open.', {
        autoClose: false,
      });
    // A move removes a cell and adds it again, and a reload replaces all cells.
    queueMicrotask(() => {
      if (this.context.isDisposed) return;
      for (const run of this.#shown.values()) if (this.#presentCode().source(run.cellId) === undefined) this.#discard(run);
    });
  }

  /** A running cell keeps its run through an edit. */
  #onEdited(cell: ICellModel): void {
    this.#code = undefined;
    const shown = this.#shown.get(cell.id);
    if (shown && !shown.isUnfinished && shown.source !== sourceOf(cell)) this.#discard(shown);
  }

  #presentCode(): Code {
    return (this.#code ??= new Code(this.context.model));
  }

  #discard(run: ShownRun): void {
    this.#shown.delete(run.cellId);
    this.#past.add(run.id);
    this.#discarded.add(run);
    this.#queue('discard', run.id);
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
      const hint = this.#isEnabled && typeof cellId === 'string' && this.#hint(cellId);
      if (!hint) return requestExecute(content, disposeOnDone, metadata);
      const future = requestExecute(content, disposeOnDone, { ...metadata, regent: hint });
      void this.#track(new ShownRun(future.msg.header.msg_id, cellId, content.code, partial), future.done);
      return future;
    };
    kernel.anyMessage.connect((_, { msg }) => this.#onMessage(msg));
  }

  #hint(cellId: string): Hint | undefined {
    const code = this.#presentCode();
    const [index, saved] = [code.ids.indexOf(cellId), this.#saved.source(cellId)];
    const [above, replaces] = [code.ids[index - 1], this.#shown.get(cellId)?.id];
    if (index < 0) return undefined;
    return {
      path: this.context.path,
      ...(this.#base !== undefined && { base: this.#base }),
      code: code.checksum,
      slot: code.slots.indexOf(cellId),
      index,
      previous: saved === undefined ? null : checksum(saved),
      ...(replaces !== undefined && { replaces }),
      after: above === undefined ? null : { id: above, source: '', ordinal: 0 },
      saved: null,
      earlier: [],
    };
  }

  async #track(run: ShownRun, done: Promise<unknown>): Promise<void> {
    const previous = this.#shown.get(run.cellId);
    run.isDirect = true;
    this.#own.add(run.id);
    this.#show(run);
    this.#generation += 1;
    if (this.reported.some(({ id, cellId }) => id === previous?.id || cellId === run.cellId)) this.#poller.wake();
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
    const cursors = {
      ...Object.fromEntries(Array.from(this.#skipped, (id) => [id, null])),
      ...Object.fromEntries(Array.from(this.#shown.values(), ({ id, cursor }) => [id, cursor])),
    };
    const report = await follow(this.context.path, cursors, this.#pollsForOtherPaths > 0);
    if (generation !== this.#generation || this.context.isDisposed) return true;
    const runs = this.#ofThisNotebook(report.runs);
    this.#pollsForOtherPaths = runs.some((run) => this.#isOfOtherPath(run)) ? pollsForOtherPaths : this.#pollsForOtherPaths - 1;
    this.#apply(runs, report.isCurrent);
    // The server leaves a run that has ended to the page that sent it, but after a reload from disk this page does not show it.
    const isReplaced = (cellId: string): boolean => this.#shown.get(cellId)?.isDirect === true;
    const ended = this.offered.filter(({ id, cellId }) => this.#own.has(id) && !isReplaced(cellId) && !runs.some((run) => run.id === id));
    this.reported = [...runs, ...ended];
    this.changed.emit();
    return !report.isCurrent || runs.some(({ id, state }) => state !== 'ended' && !this.shownRun(id)?.isDirect);
  }

  /** A server of 0.4.0 names no path. */
  #isOfOtherPath({ path }: Partial<Run>): boolean {
    return path !== undefined && path !== this.context.path;
  }

  /** Another path counts with all of its runs, if one of them is recognized. */
  #ofThisNotebook(runs: readonly Run[]): Run[] {
    const isKnown = (run: Run): boolean => !this.#isOfOtherPath(run) || this.#skipped.has(run.id) || this.shownRun(run.id) !== undefined;
    const paths = new Set(runs.filter((run) => isKnown(run) || belongsTo(this.context.model, run, this.#base)).map(({ path }) => path));
    return runs.filter(({ path }) => paths.has(path));
  }

  /** The server or the other page saves these outputs, unless they are held back. Otherwise two tabs would overwrite each other. */
  #apply(runs: readonly Run[], isCurrent: boolean): void {
    const { model } = this.context;
    for (const run of runs) if (!this.shownRun(run.id) && !this.#skipped.has(run.id) && !this.#past.has(run.id)) this.#adopt(run);
    const isForThisPage = ({ id, isConflict }: Run): boolean => this.#own.has(id) || (isConflict && this.shownRun(id) !== undefined);
    const needsSave = model.dirty || runs.some((run) => run.pieces && isForThisPage(run));
    for (const cell of model.cells) {
      const shown = this.#shown.get(cell.id);
      const run = runs.find(({ id }) => id === shown?.id);
      if (shown && !shown.isDirect && cell.type === 'code' && (run || (isCurrent && shown.isUnfinished)))
        shown.update(cell as ICodeCellModel, run);
    }
    model.dirty = needsSave;
  }

  #adopt(run: Run): void {
    const cellId = this.#isOfOtherPath(run) ? undefined : this.#cellThatRan(run);
    const present = this.#shown.get(cellId ?? run.cellId);
    if (present?.isDirect && present.isUnfinished) return;
    if (cellId !== undefined && this.#presentCode().source(cellId) === run.source.trim())
      this.#show(new ShownRun(run.id, cellId, run.source));
    else this.#skipped.add(run.id);
  }

  /** Undefined unless the file that this page has read is the notebook that ran. */
  #cellThatRan({ hint, cellId, isConflict }: Run): string | undefined {
    if (hint?.base === undefined) return isConflict ? undefined : cellId;
    return hint.base === this.#base && hint.code === this.#saved.checksum ? this.#saved.slots[hint.slot ?? -1] : undefined;
  }
}
