/** The dialog that adds or edits a job. */
import { Dialog, showDialog } from '@jupyterlab/apputils';
import { Widget } from '@lumino/widgets';
import { element } from '../versions/element.ts';
import { call, type Job, type Saved } from './api.ts';
import { FormDialog, type Form } from './form-dialog.ts';
import { ParameterFields } from './parameter-fields.ts';
import { field, fields, hint, input, select, warning } from './parts.ts';
import { ScheduleFields } from './schedule-fields.ts';

const minuteMs = 60_000;
/** The defaults are only shown. The daemon applies its own to a setting that is not sent. */
const numbers = [
  { key: 'timeoutMs', label: 'Timeout (minutes)', unit: minuteMs, fallback: 720 },
  { key: 'deadlineMs', label: 'Latest start (minutes late)', unit: minuteMs, fallback: 60 },
  { key: 'keep', label: 'Results to keep', unit: 1, fallback: 20 },
  { key: 'retries', label: 'Retries of a lost run', unit: 1, fallback: 0 },
  { key: 'failureRetries', label: 'Retries of a failed run', unit: 1, fallback: 0 },
  { key: 'retryDelayMs', label: 'Retry delay (minutes)', unit: minuteMs, fallback: 5 },
] as const;

function createForm(path: string, job: Job | undefined): Form<Saved> {
  const schedule = new ScheduleFields(job === undefined ? '0 6 * * *' : job.schedule, job?.timezone ?? '');
  const parameters = new ParameterFields(job?.parameters ?? {});
  const name = input(job?.name ?? '', { placeholder: job?.name ?? 'Same as the notebook' });
  const notebook = input(path);
  const mailTo = input(job?.mailTo?.join(', ') ?? '', { placeholder: 'Addresses, separated by commas' });
  const overlap = select({ skip: 'Skip the next run', allow: 'Run both' }, job?.overlap ?? 'skip');
  const limits = numbers.map((each) => {
    const shown = String((job?.[each.key] ?? each.fallback * each.unit) / each.unit);
    return { ...each, box: input(shown, { type: 'number', step: each.unit === 1 ? '1' : 'any', placeholder: shown }) };
  });
  notebook.addEventListener('change', () => void parameters.load(notebook.value));
  void parameters.load(path);

  let confirmedKeep = job?.keep ?? 0;
  /** Refuses a lower number of results once, because JupyterLab cannot show a second dialog above this one. */
  function confirmDeletion(): void {
    const keep = limits.find(({ key }) => key === 'keep')?.box.valueAsNumber ?? NaN;
    const excess = (job?.runs.filter(({ result }) => result !== null).length ?? 0) - keep;
    if (!(keep < confirmedKeep && excess > 0)) return;
    confirmedKeep = keep;
    throw new Error(`This deletes up to ${excess} of the oldest results. Choose Save again to confirm.`);
  }

  function save(): Promise<Saved> {
    confirmDeletion();
    const given = limits.filter(({ box }) => box.value !== '' && box.value !== box.defaultValue);
    const settings = {
      ...schedule.value,
      ...Object.fromEntries(given.map(({ key, unit, box }) => [key, Math.round(box.valueAsNumber * unit)])),
      ...(mailTo.value !== mailTo.defaultValue && { mailTo: mailTo.value.split(/[\s,;]+/).filter(Boolean) }),
      name: name.value.trim() || undefined,
      notebook: notebook.value,
      overlap: overlap.value,
      parameters: parameters.changes,
    };
    if (job === undefined) return call('add', settings);
    // Unchanged settings would overwrite what someone else has edited since the dialog opened.
    const changed = Object.entries(settings).filter(([key, value]) => value !== job[key as keyof Job]);
    return call('edit', { ...Object.fromEntries(changed), job: job.name });
  }

  const more = fields(...limits.map(({ label, box }) => field(label, box)), field('If a run is still going', overlap));
  const node = element(
    'div',
    { className: 'regent-job-form' },
    ...(job?.warnings ?? []).map(warning),
    fields(field('Name of the job', name, ...(job ? [hint("A new name changes the report's link.")] : [])), field('Notebook', notebook)),
    fields(field('Mail the report to', mailTo)),
    element('h3', {}, 'Schedule'),
    schedule.node,
    element('h3', {}, 'Parameters'),
    parameters.node,
    element('details', {}, element('summary', {}, 'More options'), more),
  );
  return { node, save, focus: 'select' };
}

/** Adds a job for the notebook, or edits `job`. Resolves to the saved job, or to `null` if the user cancels. */
export async function showJobDialog(notebook: string, job?: Job): Promise<Job | null> {
  const dialog = new FormDialog(job ? `Edit ${job.name}` : 'Schedule Notebook', job ? 'Save' : 'Schedule', createForm(notebook, job));
  await dialog.launch();
  const { saved } = dialog;
  if (saved !== null && saved.warnings.length > 0) {
    const body = new Widget({ node: element('div', { className: 'regent-job-form' }, ...saved.warnings.map(warning)) });
    await showDialog({ title: `Saved ${saved.job.name}`, body, buttons: [Dialog.okButton()] });
  }
  return saved?.job ?? null;
}
