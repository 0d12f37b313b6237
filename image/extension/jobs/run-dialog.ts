/** The dialog that runs a job once, with other parameters or for a past date. */
import { element } from '../versions/element.ts';
import { call, type Job } from './api.ts';
import { FormDialog } from './form-dialog.ts';
import { ParameterFields } from './parameter-fields.ts';
import { field, fields, hint, input } from './parts.ts';

export async function showRunDialog(job: Job): Promise<void> {
  const parameters = new ParameterFields(job.parameters);
  const date = input('', { type: 'date' });
  const time = input('', { type: 'time' });
  void parameters.load(job.notebook);

  function save(): Promise<unknown> {
    if (date.validity.badInput || time.validity.badInput || (time.value && !date.value)) throw new Error('The date or time is incomplete.');
    return call('run', { job: job.name, parameters: parameters.changes, due: `${date.value} ${time.value}`.trim() || undefined });
  }

  const node = element(
    'div',
    { className: 'regent-job-form' },
    hint('This run changes neither the job nor its current report, and is not mailed.'),
    fields(
      field('Past date', date, hint('Optional. The notebook reads it from REGENT_JOB_DUE.')),
      field(`Time (${job.timezone})`, time, hint("By default the day's first due time, or else noon.")),
    ),
    element('h3', {}, 'Parameters'),
    parameters.node,
  );
  await new FormDialog(`Run ${job.name} Once`, 'Run', { node, save, focus: 'input' }).launch();
}
