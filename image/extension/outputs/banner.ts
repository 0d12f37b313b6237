/** The banner above a notebook. It reports runs that lost their kernel, that the server could not merge, or that another page started. */
import { NotebookActions, type NotebookPanel } from '@jupyterlab/notebook';
import { Widget } from '@lumino/widgets';
import type { Run } from './api.ts';
import { sourceOf } from './code.ts';
import type { LostRun } from './losses.ts';
import { cellNames, describeLoss, excerpt, type LostCell } from './lost-cells.ts';
import type { NotebookRuns } from './notebook-runs.ts';
import { isForeign } from './restore.ts';

interface Message {
  readonly text: string;
  readonly actions: Readonly<Record<string, () => void>>;
  /** The text gets several lines instead of one. */
  readonly isLong?: boolean;
}

const mostExcerpts = 3;
const doubleClickMs = 500;

export class Banner extends Widget {
  readonly #panel: NotebookPanel;
  readonly #runs: NotebookRuns;
  #message: Message | undefined;
  #isFrozen = false;

  constructor(panel: NotebookPanel, runs: NotebookRuns) {
    super();
    this.#panel = panel;
    this.#runs = runs;
    this.addClass('regent-OutputsBanner');
    this.node.setAttribute('role', 'status');
    this.hide();
  }

  refresh(): void {
    if (this.#isFrozen || this.isDisposed) return;
    const before = this.#message;
    const lost = this.#runs.lostCells;
    const isKnown = this.#runs.losses.process.variables !== 'pending';
    for (const [index, cell] of this.#panel.content.widgets.entries())
      cell.toggleClass('regent-mod-mayHaveRun', isKnown && ['interrupted', 'started', 'queued'].includes(lost.get(index)?.fate ?? ''));
    const message = this.#offer() ?? this.#lost(lost) ?? this.#progress();
    this.#message = message;
    if (message?.text === before?.text) return;
    const text = Object.assign(document.createElement('span'), { textContent: message?.text, title: message?.text });
    const buttons = Object.keys(message?.actions ?? {}).map((label) => {
      const button = Object.assign(document.createElement('button'), { textContent: label });
      button.addEventListener('click', () => this.#act(label));
      return button;
    });
    this.node.replaceChildren(text, ...buttons);
    this.toggleClass('regent-mod-warning', buttons.length > 0);
    this.toggleClass('regent-mod-long', message?.isLong === true);
    this.setHidden(message === undefined);
    this.parent?.fit();
  }

  /** The banner stays for a moment. Otherwise the second half of a double click would hit what moves there, such as Delete Cell. */
  #act(label: string): void {
    this.#isFrozen = true;
    for (const button of this.node.querySelectorAll('button')) button.disabled = true;
    setTimeout(() => {
      this.#isFrozen = false;
      for (const button of this.node.querySelectorAll('button')) button.disabled = false;
      this.refresh();
    }, doubleClickMs);
    this.#message?.actions[label]?.();
  }

  #lost(lost: ReadonlyMap<number, LostRun>): Message | undefined {
    if (lost.size === 0) return undefined;
    const { content, sessionContext } = this.#panel;
    const { process } = this.#runs.losses;
    const cells = Array.from(lost, ([index, { fate }]) => ({
      index,
      fate,
      source: content.widgets[index]?.model.sharedModel.source ?? '',
    }));
    // Without variables, the notebook starts over. Otherwise the requests continue in their order.
    if (process.variables === 'lost') cells.sort((one, other) => one.index - other.index);
    const reason = Array.from(lost.values()).findLast((run) => run.reason)?.reason ?? undefined;
    const dismiss = (): void => this.#runs.settle('dismiss', Array.from(lost.values()));
    const run = (chosen: readonly LostCell[]) => (): void => {
      const widgets = chosen.flatMap(({ index }) => content.widgets[index] ?? []);
      // This also withdraws the offer from other pages.
      dismiss();
      void sessionContext.ready.then(() => NotebookActions.runCells(content, widgets, sessionContext));
    };
    const unfinished = cells.filter(({ fate }) => fate !== 'finished');
    const mayResume = process.variables === 'lost' && unfinished.length > 0 && unfinished.length < cells.length;
    const offers = {
      [cells.length > 1 ? 'Run these cells' : 'Run this cell']: run(cells),
      ...(mayResume && { 'Skip finished cells': run(unfinished) }),
    };
    const actions = { ...(!reason && process.variables !== 'pending' && offers), Dismiss: dismiss };
    return { text: describeLoss(cells, process, reason, this.#hasCode), actions, isLong: true };
  }

  #offer(): Message | undefined {
    const { offered, context } = this.#runs;
    if (offered.length === 0) return undefined;
    const cells = offered.length > 1 ? `${offered.length} cells` : '1 cell';
    const paths = Array.from(new Set(offered.map(({ path }) => path))).filter((path) => path !== context.path);
    const origin = paths.length > 0 ? `in ${paths.join(', ')}` : offered.every(isForeign) ? 'in another editor' : 'earlier';
    const excerpts = [...offered.slice(0, mostExcerpts).map(excerpt), ...(offered.length > mostExcerpts ? ['…'] : [])];
    const text = `This file lacks the code or output of ${cells} that ran ${origin}: ${excerpts.join(', ')}`;
    return { text, actions: { Restore: () => this.#runs.restore(), Discard: () => this.#runs.settle('discard', offered) } };
  }

  #progress(): Message | undefined {
    const followed = this.#runs.reported.filter((run) => this.#index(run) >= 0 && !this.#runs.shownRun(run.id)?.isDirect);
    const sentences = (['running', 'queued'] as const).flatMap((state) => {
      const runs = followed.filter((run) => run.state === state);
      return runs.length > 0 ? [`${this.#names(runs)} ${runs.length > 1 ? 'are' : 'is'} ${state}.`] : [];
    });
    return sentences.length > 0 ? { text: sentences.join(' '), actions: {} } : undefined;
  }

  #index({ id }: Run): number {
    const cellId = this.#runs.shownRun(id)?.cellId;
    return this.#panel.content.widgets.findIndex(({ model }) => model.id === cellId);
  }

  #names(runs: readonly Run[]): string {
    return cellNames(
      runs.map((run) => this.#index(run)),
      this.#hasCode,
    );
  }

  readonly #hasCode = (index: number): boolean => {
    const model = this.#panel.content.widgets[index]?.model;
    return model?.type === 'code' && sourceOf(model) !== '';
  };
}
