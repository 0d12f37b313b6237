/**
 * Passes the state of runs along with each read and save of a notebook. JupyterLab's document context drops non-standard fields of a
 * contents model, so this wraps both the contents manager and the notebook model. The two wrappers see the same content object, which
 * serves as the key.
 */
import type { Contents } from '@jupyterlab/services';
import { pendingChanges, type FileState, type Lineage } from './api.ts';
import type { NotebookRuns, PendingSave } from './notebook-runs.ts';

type Model = Contents.IModel & { readonly regent_outputs?: FileState; readonly regent_base?: string | null };

export class ContentsBridge {
  readonly #open = new Set<NotebookRuns>();
  readonly #reads = new WeakMap<object, FileState>();
  readonly #saves = new WeakMap<object, PendingSave>();
  /** Maps the hash of each merged file that this page has seen to the file's hash before the merges. */
  readonly #origins = new Map<string, string>();

  constructor(contents: Contents.IManager) {
    const [get, save] = [contents.get.bind(contents), contents.save.bind(contents)];
    contents.get = async (path, options) => {
      if (options?.type === 'notebook') await pendingChanges();
      return this.#onRead(await get(path, options));
    };
    contents.save = async (path, options) => {
      const pending = this.#saves.get(options?.content as object);
      if (pending?.path !== path) return save(path, options);
      const model = { ...options, regent_outputs: pending.positions, regent_base: pending.base };
      const saved: Model = await save(path, model);
      pending.onDone(saved.regent_base ?? undefined);
      return saved;
    };
  }

  /** Call this before the notebook is loaded. */
  add(runs: NotebookRuns): void {
    const { model, disposed } = runs.context;
    const [fromJSON, toJSON] = [model.fromJSON.bind(model), model.toJSON.bind(model)];
    model.fromJSON = (content) => {
      fromJSON(content);
      runs.onLoaded(this.#reads.get(content as object));
    };
    model.toJSON = () => {
      const [content, pending] = [toJSON(), runs.prepareSave()];
      if (pending) this.#saves.set(content as object, pending);
      return content;
    };
    this.#open.add(runs);
    disposed.connect(() => this.#open.delete(runs));
  }

  #onRead(model: Model): Contents.IModel {
    const state = model.regent_outputs;
    if (state?.lineage && model.hash) this.#origins.set(model.hash, state.lineage.origin);
    if (state && model.format === 'json') this.#reads.set(model.content as object, state);
    return state?.lineage && model.content === null ? this.#hideMerges(model, state.lineage) : model;
  }

  /**
   * Before a save, JupyterLab checks whether the file has changed on disk. If the server has only merged output that this page also shows,
   * this reports the file as unchanged, so that the user gets no conflict dialog.
   */
  #hideMerges(model: Model, lineage: Lineage): Contents.IModel {
    const runs = Array.from(this.#open).find(({ context }) => context.path === model.path);
    const known = runs?.context.contentsModel;
    if (!known || !runs.covers(lineage)) return model;
    // After the user has chosen Overwrite, JupyterLab has no hash and compares modification times.
    if (!known.hash) return { ...model, last_modified: new Date(lineage.modifiedMs).toISOString() };
    return [known.hash, this.#origins.get(known.hash)].includes(lineage.origin) ? { ...model, hash: known.hash } : model;
  }
}
