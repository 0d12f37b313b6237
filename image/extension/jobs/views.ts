/** The panel's elements. They hold no listeners: a control names its action, job and run in data attributes. */
import { PageConfig } from '@jupyterlab/coreutils';
import { formatTime } from '../time.ts';
import { element } from '../versions/element.ts';
import { isActive, type Job, type Run } from './api.ts';
import { badge, durationMsOf, formatDuration, hint, row, warning } from './parts.ts';

export type Action = 'select' | 'run' | 'runWith' | 'edit' | 'pause' | 'resume' | 'remove' | 'notebook' | 'result' | 'log' | 'cancel';

function control(node: HTMLElement, action: Action, { id }: Job, run?: number): HTMLElement {
  Object.assign(node.dataset, { action, job: id, run: run ?? '' });
  return node;
}

const spoken = (label: string, { name }: Job, run?: number): string => `${label} ${run === undefined ? name : `run ${run}`}`;
const button = (label: string, action: Action, job: Job, run?: number): HTMLElement =>
  control(element('button', { ariaLabel: spoken(label, job, run) }, label), action, job, run);

/** Builds the address as src/domain/jobs/health.ts does. */
function reportLink(job: Job, run?: number): HTMLElement {
  const href = `${PageConfig.getBaseUrl()}reports/${encodeURIComponent(job.name)}${run === undefined ? '' : `/${run}-${job.id.slice(-8)}`}`;
  return element('a', { href, target: '_blank', ariaLabel: spoken('Report of', job, run) }, 'Report');
}

const nextOf = ({ isPaused, nextMs, timezone }: Job): string =>
  isPaused ? 'Paused' : nextMs === null ? '' : formatTime(nextMs, { timeZone: timezone });

/** Returns one bar for each recent run, whose height shows its duration. */
function bars(job: Job): HTMLElement {
  const runs = job.recent ?? job.runs;
  const longestMs = Math.max(1, ...runs.map(durationMsOf));
  const drawn = runs.map((run) => {
    const bar = element('span', {
      className: `regent-mod-${run.status}`,
      title: `Run ${run.number}: ${run.status} ${formatDuration(run)}`,
    });
    bar.style.height = `${Math.round(25 + (75 * durationMsOf(run)) / longestMs)}%`;
    return control(bar, 'log', job, run.number);
  });
  return element('div', { className: 'regent-job-bars', role: 'img', ariaLabel: runs.map(({ status }) => status).join(', ') }, ...drawn);
}

export function jobRow(job: Job, isSelected: boolean): HTMLElement {
  const name = element('button', { ariaLabel: `Show ${job.name}`, className: job.isFailing ? 'regent-job-problem' : '' }, job.name);
  const latest = job.runs.flatMap((run) => [badge(run.status), hint(formatDuration(run))]);
  const schedule = hint(job.isPaused ? 'Paused' : job.description);
  schedule.classList.toggle(
    'regent-mod-warning',
    [job, ...job.runs].some(({ warnings }) => warnings?.length),
  );
  return control(Object.assign(row([name, schedule], [bars(job)], latest), { ariaCurrent: String(isSelected) }), 'select', job);
}

export function jobSummary(job: Job): readonly HTMLElement[] {
  const pause = job.isPaused ? button('Resume', 'resume', job) : button('Pause', 'pause', job);
  const actions = [
    button('Run Now', 'run', job),
    button('Run With…', 'runWith', job),
    reportLink(job),
    button('Edit…', 'edit', job),
    pause,
    button('Remove…', 'remove', job),
  ];
  const facts = {
    Notebook: [button(job.notebook, 'notebook', job)],
    Schedule: [job.description],
    'Next run': [nextOf(job)],
    Parameters: Object.entries(job.parameters).map(([name, value]) => element('code', {}, `${name}=${value}`)),
    'Mailed to': [job.mailTo?.join(', ') ?? ''],
    'Added by': [job.owner ?? ''],
  };
  const known = Object.entries(facts).filter(([, content]) => content.some(Boolean));
  return [
    element('h2', {}, job.name),
    element('div', { className: 'regent-job-actions' }, ...actions),
    element('dl', {}, ...known.flatMap(([term, content]) => [element('dt', {}, term), element('dd', {}, ...content)])),
    ...(job.warnings ?? []).map(warning),
  ];
}

function notesOf({ timezone }: Job, { status, attempt, notBeforeMs, isAdHoc, parameters = {}, unsentTo }: Run): readonly HTMLElement[] {
  const start = status === 'queued' && notBeforeMs !== undefined ? `, starts ${formatTime(notBeforeMs, { timeZone: timezone })}` : '';
  const notes = [
    attempt > 1 && `Attempt ${attempt}${start}`,
    isAdHoc && ['Ad hoc', ...Object.entries(parameters).map(([name, value]) => `${name}=${value}`)].join(', '),
    unsentTo && `Not yet mailed to ${unsentTo.join(', ')}`,
  ];
  return notes.flatMap((note) => (note ? hint(note) : []));
}

export function runRow(job: Job, run: Run): HTMLElement {
  const { number, status, dueMs, lastDueMs, startedMs, reason, result } = run;
  const actions = [
    ...(startedMs === null ? [] : [button('Log', 'log', job, number)]),
    ...(result === null ? [] : [button('Result', 'result', job, number)]),
    ...(isActive(run) ? [button('Cancel', 'cancel', job, number)] : result === null ? [] : [reportLink(job, number)]),
  ];
  const zone = { timeZone: job.timezone };
  const due = formatTime(dueMs, zone) + (lastDueMs > dueMs ? ` to ${formatTime(lastDueMs, zone)}` : '');
  return row(
    [String(number)],
    [due, ...notesOf(job, run), hint(reason ?? ''), ...(run.warnings ?? []).map(warning)],
    [badge(status)],
    [formatDuration(run)],
    actions,
  );
}
