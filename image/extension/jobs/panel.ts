/** Lists the jobs beside the settings and runs of the selected one. */
import { Dialog, showDialog, showErrorMessage } from '@jupyterlab/apputils';
import { Widget } from '@lumino/widgets';
import { ignoreDoubleClicks } from '../double-click.ts';
import { element } from '../versions/element.ts';
import { call, messageOf, type Job } from './api.ts';
import { jobsIcon } from './icon.ts';
import { showLog } from './log-dialog.ts';
import { hint, input, table, updateChildren } from './parts.ts';
import { showRunDialog } from './run-dialog.ts';
import { showJobDialog } from './schedule-dialog.ts';
import { jobRow, jobSummary, runRow, type Action } from './views.ts';

const refreshEveryMs = 2_000;
const noJobs = 'No jobs. Open a notebook, and choose Schedule Notebook in the Run menu.';

const byName = new Intl.Collator(undefined, { numeric: true });
const failingFirst = (a: Job, b: Job): number => Number(b.isFailing) - Number(a.isFailing) || byName.compare(a.name, b.name);
const searchTextOf = ({ name, notebook, owner, isPaused, isFailing, runs }: Job): string =>
  [name, notebook, owner, isPaused ? 'paused' : '', isFailing ? 'failing' : '', runs[0]?.status].join(' ').toLowerCase();

export class JobsPanel extends Widget {
  selectedId: string | null = null;
  readonly #open: (path: string) => Promise<unknown>;
  readonly #filter = input('', { type: 'search', ariaLabel: 'Filter jobs', placeholder: 'Filter by name, owner or state' });
  readonly #counts = hint('Loading…');
  readonly #notice = element('div', { role: 'status', className: 'regent-job-problem' });
  readonly #rows = element('tbody', {});
  readonly #summary = element('div', {});
  readonly #runs = element('tbody', {});
  readonly #panes = element('div', { className: 'regent-job-panes', hidden: true });
  /** For the jobs that 0.5.0 stored, by id. A check starts a process, so each job gets only one. */
  readonly #typeWarnings = new Map<string, readonly string[]>();
  /** The actions whose requests are under way. Another click on their buttons does nothing. */
  readonly #pending = new Set<string>();
  #jobs: readonly Job[] = [];
  #selected: Job | null = null;
  #timer: number | undefined;
  /** Responses can arrive out of order, and only that to the latest request is shown. */
  #requests = 0;

  constructor(open: (path: string) => Promise<unknown>) {
    super();
    this.#open = open;
    this.addClass('regent-jobs');
    this.title.label = 'Jobs';
    this.title.icon = jobsIcon;
    const runs = table('Runs', ['Run', 'Due', 'Status', 'Took', 'Open'], this.#runs);
    this.#panes.append(
      element('section', { className: 'regent-job-list' }, table('Jobs', ['Job', 'Recent runs', 'Latest'], this.#rows)),
      element('section', { className: 'regent-job-details' }, this.#summary, runs),
    );
    this.node.append(element('header', {}, this.#filter, this.#counts, this.#notice), this.#panes);
    this.#filter.addEventListener('input', () => this.#render());
    this.node.addEventListener('click', ({ target }) => void this.#onClick(target as Element));
    ignoreDoubleClicks(this.node);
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
      const jobs = (await call('list')).jobs.toSorted(failingFirst);
      const name = (jobs.find(({ id }) => id === this.selectedId) ?? jobs[0])?.name;
      const selected = name === undefined ? null : this.#withTypeWarnings((await call('show', { job: name })).job);
      if (request !== this.#requests) return;
      const isOther = selected?.id !== this.#selected?.id;
      this.#jobs = jobs;
      this.#selected = selected;
      this.selectedId ??= selected?.id ?? null;
      this.#notice.textContent = '';
      this.#render();
      if (isOther) this.#rows.querySelector('[aria-current=true]')?.scrollIntoView({ block: 'nearest' });
    } catch (error) {
      if (request === this.#requests) this.#notice.textContent = messageOf(error);
    }
    if (request === this.#requests) this.#timer = setTimeout(() => this.update(), refreshEveryMs);
  }

  #withTypeWarnings(job: Job): Job {
    if (job.rulesVersion !== undefined || job.warnings === undefined || Object.keys(job.parameters).length === 0) return job;
    if (!this.#typeWarnings.has(job.id)) {
      this.#typeWarnings.set(job.id, []);
      void call('check', { job: job.name })
        .catch((error: unknown) => ({ warnings: [`cannot check the parameters: ${messageOf(error)}`] }))
        .then(({ warnings }) => this.#typeWarnings.set(job.id, warnings));
    }
    return { ...job, warnings: [...job.warnings, ...(this.#typeWarnings.get(job.id) ?? [])] };
  }

  #render(): void {
    const selected = this.#selected;
    const words = this.#filter.value.toLowerCase().split(/\s+/);
    const shown = this.#jobs.filter((job) => words.every((word) => searchTextOf(job).includes(word)));
    const total = this.#jobs.length;
    const count = `${shown.length < total ? `${shown.length} of ` : ''}${total} ${total === 1 ? 'job' : 'jobs'}`;
    this.#counts.textContent = selected === null ? noJobs : `${count}, ${shown.filter(({ isFailing }) => isFailing).length} failing`;
    this.#panes.hidden = selected === null;
    if (selected === null) return;
    const focused = this.#panes.contains(document.activeElement) ? document.activeElement?.ariaLabel : null;
    const rows = shown.map((job) => jobRow(job, job.id === selected.id));
    updateChildren(this.#rows, rows);
    updateChildren(this.#summary, jobSummary(selected));
    updateChildren(this.#runs, selected.runs.map((run) => runRow(selected, run)).toReversed());
    if (focused) this.#panes.querySelector<HTMLElement>(`[aria-label="${CSS.escape(focused)}"]`)?.focus({ preventScroll: true });
  }

  async #onClick(target: Element): Promise<void> {
    const { action, job: id, run } = target.closest<HTMLElement>('[data-action]')?.dataset ?? {};
    const job = [this.#selected, ...this.#jobs].find((each) => each?.id === id);
    const key = `${action} ${id} ${run}`;
    if (!job || this.#pending.has(key)) return;
    this.#pending.add(key);
    this.selectedId = job.id;
    await this.#perform(action as Action, job, Number(run)).catch((error: unknown) => showErrorMessage(job.name, messageOf(error)));
    this.#pending.delete(key);
    this.update();
  }

  async #perform(action: Action, job: Job, run: number): Promise<unknown> {
    if (action === 'select') return undefined;
    if (action === 'edit') return showJobDialog(job.notebook, job);
    if (action === 'runWith') return showRunDialog(job);
    if (action === 'log') return showLog(job.name, run);
    if (action === 'notebook') return this.#open(job.notebook);
    if (action === 'result') return this.#open(job.runs.find(({ number }) => number === run)?.result ?? '');
    if (action === 'remove') {
      const buttons = [Dialog.cancelButton(), Dialog.warnButton({ label: 'Remove' })];
      const body = `Remove the job "${job.name}" and its history? The notebook and the results stay.`;
      if (!(await showDialog({ title: 'Remove Job', body, buttons, defaultButton: 0 })).button.accept) return undefined;
    }
    return call(action, { job: job.name, ...(action === 'cancel' && { run }) });
  }
}
