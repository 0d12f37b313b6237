/** Asks for a notebook's schedule and parameters, until the job is added or the user gives up. */
import { Dialog, showDialog } from '@jupyterlab/apputils';
import { Widget } from '@lumino/widgets';
import { element } from '../versions/element.ts';
import { call, formatTime, messageOf } from './api.ts';

const blank = { name: '', schedule: '0 6 * * *', timezone: '', parameters: '' };
type Fields = typeof blank;

class Form extends Widget {
  readonly #inputs: Record<keyof Fields, HTMLInputElement | HTMLTextAreaElement>;

  constructor({ name, schedule, timezone, parameters }: Fields, error: string) {
    super();
    this.#inputs = {
      schedule: element('input', { value: schedule, placeholder: 'On request only' }),
      timezone: element('input', { value: timezone, placeholder: "The cluster's" }),
      name: element('input', { value: name, placeholder: "The notebook's" }),
      parameters: element('textarea', { value: parameters, placeholder: 'region=north', rows: 3 }),
    };
    this.addClass('regent-job-form');
    this.node.append(
      element('label', {}, 'Schedule (minute, hour, day, month, weekday; or @daily)', this.#inputs.schedule),
      element('label', {}, 'Time zone, such as Europe/Berlin', this.#inputs.timezone),
      element('label', {}, 'Name of the job', this.#inputs.name),
      element('label', {}, 'Parameters, one NAME=VALUE a line', this.#inputs.parameters),
      element('p', { role: 'alert', className: 'regent-job-problem' }, error),
    );
  }

  getValue(): Fields {
    const { name, schedule, timezone, parameters } = this.#inputs;
    return { name: name.value.trim(), schedule: schedule.value.trim(), timezone: timezone.value.trim(), parameters: parameters.value };
  }
}

function parseParameters(text: string): Record<string, string> {
  const parameters = new Map<string, string>();
  for (const line of text.split('\n').filter((each) => each.trim() !== '')) {
    const [, name, value = ''] = /^\s*([^=\s]+)\s*=(.*)$/s.exec(line) ?? [];
    if (name === undefined) throw new Error(`"${line}" is not NAME=VALUE`);
    if (parameters.has(name)) throw new Error(`The parameter "${name}" is given twice`);
    parameters.set(name, value);
  }
  return Object.fromEntries(parameters);
}

/** Resolves to the new job's name, or to `null` if the user cancels. */
export async function scheduleNotebook(notebook: string, fields: Fields = blank, error = ''): Promise<string | null> {
  const buttons = [Dialog.cancelButton(), Dialog.okButton({ label: 'Schedule' })];
  const { value } = await showDialog({ title: `Schedule ${notebook}`, body: new Form(fields, error), buttons, focusNodeSelector: 'input' });
  if (value === null) return null;
  try {
    const given = Object.fromEntries(Object.entries(value).filter(([, text]) => text !== ''));
    const { job, nextTimesMs, warnings } = await call('add', { ...given, notebook, parameters: parseParameters(value.parameters) });
    const lines = [job.description, ...nextTimesMs.map((atMs, k) => `${k === 0 ? 'Next' : 'Then'}: ${formatTime(atMs)}`)];
    const problems = warnings.map((warning) => element('p', { className: 'regent-job-problem' }, `Warning: ${warning}`));
    const node = element('div', {}, ...lines.map((line) => element('p', {}, line)), ...problems);
    await showDialog({ title: `Scheduled ${job.name}`, body: new Widget({ node }), buttons: [Dialog.okButton()] });
    return job.name;
  } catch (failure) {
    return scheduleNotebook(notebook, value, messageOf(failure));
  }
}
