/** Tracks the runs of one open notebook. It adds a hint to this page's execute requests, and shows the output of other pages' runs. */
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
import { Losses, type LostRun } from './losses.ts';
import { Poller } from './poller.ts';
import { belongsTo, cellsFor } from './restore.ts';
import { ShownRun } from './shown-run.ts';

export type NotebookContext = DocumentRegistry.IContext<INotebookModel>;

/** The state of the runs when the notebook was serialized. Cells keep running during a save, so it cannot be read later. */
export interface PendingSave {
  readonly path: string;
  readonly positions: Record<string, Position | null>;
  readonly base: string | undefined;
  onDone(base: string | undefined): void;
}

/** After a load, this many polls also ask for runs that were recorded under other paths. A poll that finds one resets the count. */
const pollsForOtherPaths = 3;

export class NotebookRuns {
  readonly context: NotebookContext;
  readonly changed: Signal<this, void> = new Signal(this);
  /** The server's last report. */
  reported: readonly Run[] = [];
  readonly losses: Losses = new Losses();
  readonly #poller = new Poller(() => this.#poll());
  /** The run that each cell shows, by cell id. */
  readonly #shown = new Map<string, ShownRun>();
  readonly #own = new Set<string>();
  /** Runs that this page has replaced or discarded. */
  readonly #past = new Set<string>();
  /** Runs that the server had merged into the file when this page read it. */
  #loaded: ReadonlySet<string> = new Set();
  /** Runs that were discarded since the last save. The next save lists them, in case the request to discard them has failed. */
  readonly #discarded = new Set<ShownRun>();
  /** Runs whose code does not match this page's notebook. They are shown only if the user restores them. */
  readonly #skipped = new Set<string>();
  /** This page's runs for which the kernel's supervisor has dropped buffered messages. Their output is fetched from the journal. */
  readonly #incomplete = new Set<string>();
  /** Maps each input request that this page has not answered to its run. Another page may have answered it. */
  readonly #unanswered = new Map<string, string>();
  /** Changes that are sent together, at the end of the current task. */
  readonly #queued = { clear: [] as string[], discard: [] as string[] };
  /** The code as this page last read or saved it, and the hash of that file. */
  #saved: Code;
  #base: string | undefined;
  /** A cache of the current code. Every edit clears it. */
  #code: Code | undefined;
  #pollsForOtherPaths = 0;
  /** Incremented by every change that makes the response to a pending poll stale. */
  #generation = 0;
  #isEnabled = false;
  #hasLosses = false;

  constructor(context: NotebookContext) {
    this.context = context;
    this.#saved = new Code(context.model);
    const { model, sessionContext } = context;
    sessionContext.kernelChanged.connect((_, { newValue }) => newValue && this.#watch(newValue));
    sessionContext.statusChanged.connect((_, status) => {
      if (status === 'restarting') this.losses.onRestart();
      else if (status === 'autorestarting') this.losses.onLost();
      else return;
      this.changed.emit();
      this.#invalidate();
    });
    this.losses.load(context.path);
    const storeLosses = (): void => this.losses.store(context.path);
    addEventListener('pagehide', storeLosses);
    context.disposed.connect(() => removeEventListener('pagehide', storeLosses));
    sessionContext.connectionStatusChanged.connect(() => this.#poller.wake());
    this.#onCellsChanged(Array.from(model.cells));
    model.cells.changed.connect((_, { newValues }) => this.#onCellsChanged(newValues));
    let isDirty = false;
    model.stateChanged.connect(() => (isDirty = model.dirty));
    // Output that arrives during a save leaves the document dirty, even if the user closes it with Save. That case is recognized by timing:
    // the document is disposed in the same event loop task in which the save completes.
    let hasJustSaved = false;
    context.saveState.connect((_, state) => {
      hasJustSaved = state === 'completed';
      setTimeout(() => (hasJustSaved = false));
    });
    // Closing the browser disposes nothing, so a document that is disposed while dirty was closed with Discard.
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

  /** The lost runs that cells of this page would repeat, by the cell's index, in the order of their requests. */
  get lostCells(): Map<number, LostRun> {
    const code = this.#presentCode();
    const cellIds = new Map(Array.from(this.#shown.values(), ({ id, cellId }) => [id, cellId]));
    const cellOf = ({ id, request }: LostRun): string | undefined => {
      if (cellIds.has(id) || request === undefined) return cellIds.get(id);
      // If the file stores no cell ids, a reload has changed them.
      const cellId = code.source(request.cellId) === undefined ? (code.ids[request.index] ?? '') : request.cellId;
      const isReplaced = ![undefined, request.replaces].includes(this.#shown.get(cellId)?.id);
      return !isReplaced && checksum(code.source(cellId) ?? '') === request.checksum ? cellId : undefined;
    };
    const found = this.losses.runs.map((run) => [code.ids.indexOf(cellOf(run) ?? ''), run] as const);
    return new Map(found.filter(([index]) => index >= 0));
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

  /** Whether this page can save over the server's merges without losing any of the merged output. */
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

  /** Dismisses lost runs or discards offered ones on the server, which removes them from the banner of every page. */
  settle(action: 'dismiss' | 'discard', runs: readonly { readonly id: string }[]): void {
    const ids = runs.map(({ id }) => id);
    this.losses.forget(ids);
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
    // Undoing the deletion of a running cell resumes its output in this page, but the journal has already erased the run.
    if (Array.from(this.#discarded).some((run) => run.isDirect && run.isUnfinished && added.some(({ id }) => id === run.cellId)))
      Notification.warning('This cell was deleted while it ran, so its output is kept only while the page stays open.', {
        autoClose: false,
      });
    // Discard the runs of deleted cells. The check is deferred, because a move or a reload removes cells and adds them again.
    queueMicrotask(() => {
      if (this.context.isDisposed) return;
      for (const run of this.#shown.values()) if (this.#presentCode().source(run.cellId) === undefined) this.#discard(run);
    });
  }

  /** Editing a cell discards its finished run. An unfinished run is kept. */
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

  /** Adds a hint to each execute request. It wraps `requestExecute`, because JupyterLab has no hook for a request's metadata. */
  #watch(kernel: Kernel.IKernelConnection): void {
    this.losses.onRestart();
    this.#invalidate();
    const requestExecute = kernel.requestExecute.bind(kernel);
    kernel.requestExecute = (content, disposeOnDone, metadata) => {
      const cellId = metadata?.['cellId'];
      const hint = this.#isEnabled && typeof cellId === 'string' && this.#hint(cellId);
      if (!hint) return requestExecute(content, disposeOnDone, metadata);
      const future = requestExecute(content, disposeOnDone, { ...metadata, regent: hint });
      const [id, { index = 0, replaces }] = [future.msg.header.msg_id, hint];
      this.losses.onSent({ id, cellId, index, replaces, checksum: checksum(content.code.trim()), seen: 'queued' });
      void this.#track(new ShownRun(id, cellId, content.code, partial), future.done);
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
      after: above === undefined ? null : { id: above },
    };
  }

  async #track(run: ShownRun, done: Promise<unknown>): Promise<void> {
    const previous = this.#shown.get(run.cellId);
    run.isDirect = true;
    this.#own.add(run.id);
    this.#show(run);
    this.#generation += 1;
    if (this.#hasLosses || this.reported.some(({ id, cellId }) => id === previous?.id || cellId === run.cellId)) this.#poller.wake();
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

  #onMessage(message: KernelMessage.IMessage): void {
    const { header, parent_header: parent } = message;
    if (!('msg_id' in parent)) return;
    this.losses.onMessage(message, parent.msg_id);
    if (header.msg_type === 'input_request') this.#unanswered.set(header.msg_id, parent.msg_id);
    if (header.msg_type === 'input_reply') this.#unanswered.delete(parent.msg_id);
    if (header.msg_id.startsWith('regent-dropped-')) this.#incomplete.add(parent.msg_id);
    const isForeign = parent.msg_type === 'execute_request' && !this.shownRun(parent.msg_id)?.isDirect;
    const mayUpdateFollowed = header.msg_type === 'update_display_data' && Array.from(this.#shown.values()).some((run) => !run.isDirect);
    if (isForeign || mayUpdateFollowed) this.#poller.wake();
  }

  async #poll(): Promise<boolean> {
    await pendingChanges();
    // Without kept outputs, the page asks only whether a restarted kernel has its variables.
    if (this.context.isDisposed || !(this.#isEnabled || this.#awaitsKernel)) return false;
    const generation = this.#generation;
    const cursors = {
      ...Object.fromEntries(Array.from(this.#skipped, (id) => [id, null])),
      ...Object.fromEntries(Array.from(this.#shown.values(), ({ id, cursor }) => [id, cursor])),
    };
    const { path, sessionContext } = this.context;
    const kernel = sessionContext.session?.kernel?.id;
    const knowsKernel = kernel !== undefined || sessionContext.isReady;
    const report = await follow({ path, cursors, elsewhere: this.#pollsForOtherPaths > 0, kernel, suspects: this.losses.suspects });
    if (generation !== this.#generation || this.context.isDisposed) return true;
    if (report.loss && report.isCurrent) change('dismiss', path, this.losses.update(report.loss, knowsKernel));
    this.#hasLosses = this.losses.runs.length > 0;
    const runs = this.#isEnabled ? this.#ofThisNotebook(report.runs) : [];
    this.#pollsForOtherPaths = runs.some((run) => this.#isOfOtherPath(run)) ? pollsForOtherPaths : this.#pollsForOtherPaths - 1;
    this.#apply(runs, report.isCurrent);
    // The server stops reporting a finished run, because it expects the page that started the run to save it. After a reload from disk this
    // page no longer shows that output, so it keeps offering the run itself.
    const isReplaced = (cellId: string): boolean => this.#shown.get(cellId)?.isDirect === true;
    const ended = this.offered.filter(({ id, cellId }) => this.#own.has(id) && !isReplaced(cellId) && !runs.some((run) => run.id === id));
    this.reported = [...runs, ...ended];
    this.changed.emit();
    const isFollowing = runs.some(({ id, state }) => state !== 'ended' && !this.shownRun(id)?.isDirect);
    return !report.isCurrent || isFollowing || (report.loss !== undefined && this.#awaitsKernel);
  }

  get #awaitsKernel(): boolean {
    return this.losses.process.variables === 'pending' && Boolean(this.context.sessionContext.session?.kernel);
  }

  #isOfOtherPath({ path }: Run): boolean {
    return path !== this.context.path;
  }

  /** Filters the runs of other paths. If one run of a path belongs to this notebook, all runs of that path are kept. */
  #ofThisNotebook(runs: readonly Run[]): Run[] {
    const isKnown = (run: Run): boolean => !this.#isOfOtherPath(run) || this.#skipped.has(run.id) || this.shownRun(run.id) !== undefined;
    const paths = new Set(runs.filter((run) => isKnown(run) || belongsTo(this.context.model, run, this.#base)).map(({ path }) => path));
    return runs.filter(({ path }) => paths.has(path));
  }

  /**
   * Shows the reported output. Another page's output does not make the document dirty, because that page or the server saves it, and two
   * tabs would otherwise overwrite each other. The exception is a run that the server could not merge.
   */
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

  /** Returns the id of the run's cell, or undefined if the file that this page has read is not the notebook in which it ran. */
  #cellThatRan({ hint, cellId, isConflict }: Run): string | undefined {
    if (hint?.base === undefined) return isConflict ? undefined : cellId;
    return hint.base === this.#base && hint.code === this.#saved.checksum ? this.#saved.slots[hint.slot ?? -1] : undefined;
  }
}
