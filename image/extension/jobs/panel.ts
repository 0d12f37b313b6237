/** Lists the jobs, and the runs of the selected one. */
import { Dialog, showDialog, showErrorMessage } from '@jupyterlab/apputils';
import { Widget } from '@lumino/widgets';
import { element } from '../versions/element.ts';
import { call, formatTime, messageOf, type Job, type Run } from './api.ts';

const refreshEveryMs = 2_000;

type Cell = Node | string;

function tableOf(caption: string, headings: readonly string[], rows: readonly (readonly Cell[])[]): HTMLElement {
  const head = element('tr', {}, ...headings.map((heading) => element('th', { scope: 'col' }, heading)));
  const body = rows.map((cells) => element('tr', {}, ...cells.map((cell) => element('td', {}, cell))));
  return element('table', {}, element('caption', {}, caption), element('thead', {}, head), element('tbody', {}, ...body));
}

function statusOf(run: Run | undefined): Cell {
  const isProblem = ['failed', 'lost', 'missed', 'unknown'].includes(run?.status ?? '');
  return element('span', { className: isProblem ? 'regent-job-problem' : '' }, run?.status ?? '');
}

export class JobsPanel extends Widget {
  selected: string | null = null;
  readonly #open: (path: string) => Promise<unknown>;
  readonly #notice = element('p', { role: 'status', className: 'regent-job-problem' });
  readonly #tables = element('div', {});
  #timer: number | undefined;
  /** Responses can arrive out of order, and only that to the latest request is shown. */
  #requests = 0;
  #shown = '';

  constructor(open: (path: string) => Promise<unknown>) {
    super();
    this.#open = open;
    this.addClass('regent-jobs');
    this.title.label = 'Jobs';
    this.node.append(this.#notice, this.#tables);
  }

  protected override onAfterShow(): void {
    this.update();
  }

  protected override onUpdateRequest(): void {
    clearTimeout(this.#timer);
    if (this.isVisible) void this.#refresh();
  }

  async #refresh(): Promise<void> {
    const request = ++this.#requests;
    try {
      const { jobs } = await call('list');
      const name = (jobs.find((job) => job.name === this.selected) ?? jobs[0])?.name;
      const selected = name === undefined ? null : (await call('show', { job: name })).job;
      if (request === this.#requests) this.#show(jobs, selected);
    } catch (error) {
      if (request === this.#requests) this.#notice.textContent = messageOf(error);
    }
    if (request === this.#requests) this.#timer = setTimeout(() => this.update(), refreshEveryMs);
  }

  #show(jobs: readonly Job[], selected: Job | null): void {
    this.#notice.textContent = '';
    const state = JSON.stringify([jobs, selected]);
    if (state === this.#shown) return;
    this.#shown = state;
    if (selected === null) return this.#tables.replaceChildren('No jobs. Open a notebook, and choose Schedule Notebook in the Run menu.');
    const focused = this.node.contains(document.activeElement) ? document.activeElement?.ariaLabel : null;
    const parameters = Object.entries(selected.parameters).map(([name, value]) => ` · ${name}=${value}`);
    const runs = selected.runs.toReversed().map((run) => this.#runRow(selected, run));
    const rows = jobs.map((job) => this.#jobRow(job));
    this.#tables.replaceChildren(
      tableOf('Jobs', ['Name', 'Notebook', 'Schedule', 'Next', 'Latest', 'Actions'], rows),
      tableOf(`Runs of ${selected.name}${parameters.join('')}`, ['Run', 'Due', 'Status', 'Reason', 'Actions'], runs),
    );
    [...this.#tables.querySelectorAll('button')].find(({ ariaLabel }) => ariaLabel === focused)?.focus();
  }

  #jobRow({ name, notebook, description, owner, isPaused, nextMs, runs }: Job): readonly Cell[] {
    const change = (label: string, action: 'run' | 'pause' | 'resume'): Node =>
      this.#button(label, name, async () => {
        this.selected = name;
        await call(action, { job: name });
      });
    const remove = this.#button('Remove…', name, async () => {
      const buttons = [Dialog.cancelButton(), Dialog.warnButton({ label: 'Remove' })];
      const body = `Remove the job "${name}" and its history? The notebook and the results stay.`;
      if ((await showDialog({ title: 'Remove Job', body, buttons, defaultButton: 0 })).button.accept) await call('remove', { job: name });
    });
    return [
      this.#button(name, 'runs', async () => (this.selected = name)),
      this.#button(notebook, `of ${name}`, () => this.#open(notebook)),
      owner === null ? description : `${description}, added by ${owner}`,
      isPaused ? 'paused' : nextMs === null ? '' : formatTime(nextMs),
      statusOf(runs.at(-1)),
      element('span', {}, change('Run Now', 'run'), isPaused ? change('Resume', 'resume') : change('Pause', 'pause'), remove),
    ];
  }

  #runRow({ name }: Job, run: Run): readonly Cell[] {
    const { number, status, dueMs, lastDueMs, reason, result } = run;
    const isActive = status === 'queued' || status === 'running';
    const actions = [
      ...(result === null ? [] : [this.#button('Open Result', `of run ${number}`, () => this.#open(result))]),
      ...(isActive ? [this.#button('Cancel', `run ${number}`, () => call('cancel', { job: name, run: number }))] : []),
    ];
    const due = formatTime(dueMs) + (lastDueMs > dueMs ? ` to ${formatTime(lastDueMs)}` : '');
    return [String(number), due, statusOf(run), reason ?? '', element('span', {}, ...actions)];
  }

  /** @param subject completes the label for screen readers */
  #button(label: string, subject: string, action: () => Promise<unknown>): HTMLButtonElement {
    const button = element('button', { textContent: label, ariaLabel: `${label} ${subject}` });
    const run = async (): Promise<void> => {
      await action().catch((error: unknown) => showErrorMessage(label.replace('…', ''), messageOf(error)));
      this.update();
    };
    button.addEventListener('click', () => void run());
    return button;
  }
}
