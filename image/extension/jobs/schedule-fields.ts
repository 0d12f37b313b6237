/** The part of the form that chooses a schedule and its zone. The daemon computes the preview, so it shows the times that will be used. */
import { formatTime } from '../time.ts';
import { element } from '../versions/element.ts';
import { call, messageOf } from './api.ts';
import { field, fields, hint, input, select } from './parts.ts';

const previewDelayMs = 200;
const custom = 'C';
/** Labels by cron template. A capital letter stands for the value of an input: minute, hour, day, weekday or the whole expression. */
const templates = {
  '*/15 * * * *': 'Every 15 minutes',
  '0 * * * *': 'Every hour',
  'M H * * *': 'Every day',
  'M H * * 1-5': 'Monday to Friday',
  'M H * * W': 'Every week',
  'M H D * *': 'Every month',
  '': 'On request only',
  [custom]: 'Custom (cron)',
};
const weekdays = { 0: 'Sunday', 1: 'Monday', 2: 'Tuesday', 3: 'Wednesday', 4: 'Thursday', 5: 'Friday', 6: 'Saturday' };
/** Only days that every month has. */
const days = { ...Object.fromEntries(Array.from({ length: 28 }, (_, k) => [k + 1, `Day ${k + 1}`])), L: 'The last day' };
const placeholders: Readonly<Record<string, string>> = { M: '[1-5]?\\d', H: '[12]?\\d', D: Object.keys(days).join('|'), W: '[0-6]' };

/** Returns the template that gives exactly this schedule, with the values of its letters. */
function parse(schedule: string): Readonly<Record<string, string>> {
  for (const template of Object.keys(templates)) {
    const pattern = template.replaceAll('*', '\\*').replaceAll(/[MHDW]/g, (letter) => `(?<${letter}>${placeholders[letter]})`);
    const match = new RegExp(`^${pattern}$`).exec(schedule);
    if (match !== null) return { template, ...match.groups };
  }
  return {};
}

export class ScheduleFields {
  readonly node: HTMLElement;
  readonly #template: HTMLSelectElement;
  readonly #inputs: Record<'H' | 'D' | 'W' | 'C', HTMLInputElement | HTMLSelectElement>;
  readonly #zone: HTMLInputElement;
  readonly #preview = element('div', { role: 'status', className: 'regent-job-preview' });
  #timer: number | undefined;

  constructor(schedule: string | null, timezone: string) {
    const { template = custom, M = '0', H = '6', D = '1', W = '1' } = parse(schedule ?? '');
    this.#template = select(templates, template);
    this.#inputs = {
      H: input(`${H.padStart(2, '0')}:${M.padStart(2, '0')}`, { type: 'time' }),
      D: select(days, D),
      W: select(weekdays, W),
      C: input(schedule ?? '', { placeholder: 'minute hour day month weekday' }),
    };
    const zones = element('datalist', { id: 'regent-zones' }, ...Intl.supportedValuesOf('timeZone').map((zone) => new Option(zone)));
    this.#zone = input(timezone);
    this.#zone.setAttribute('list', zones.id);
    const { H: time, D: day, W: weekday, C: cron } = this.#inputs;
    const when = [
      field('Day of the week', weekday),
      field('Day of the month', day),
      field('Time of day', time),
      field('Cron expression', cron),
    ];
    this.node = element('div', {}, fields(field('Repeat', this.#template), ...when, field('Time zone', this.#zone)), zones, this.#preview);
    this.node.addEventListener('input', () => this.#update());
    this.#update();
  }

  /**
   * The schedule and time zone in the form. An empty zone means the one that the field's placeholder shows.
   * @throws {Error} if the schedule needs a time, and that is incomplete
   */
  get value(): { schedule: string | null; timezone: string | undefined } {
    if (this.#lacksTime) throw new Error('Enter the time of day.');
    const { H: time, D: day, W: weekday, C: cron } = this.#inputs;
    const [H = 0, M = 0] = time.value.split(':').map(Number);
    const values: Record<string, string | number> = { M, H, D: day.value, W: weekday.value, C: cron.value };
    const template = this.#template.value;
    const schedule = template === '' ? null : template.replaceAll(/[A-Z]/g, (letter) => String(values[letter]));
    return { schedule, timezone: this.#zone.value.trim() || this.#zone.placeholder || undefined };
  }

  get #lacksTime(): boolean {
    return this.#template.value.includes('H') && this.#inputs.H.value === '';
  }

  #update(): void {
    const template = this.#template.value;
    for (const [letter, each] of Object.entries(this.#inputs)) each.closest('label')?.toggleAttribute('hidden', !template.includes(letter));
    if (template !== custom && !this.#lacksTime) this.#inputs.C.value = this.value.schedule ?? '';
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#showPreview(), previewDelayMs);
  }

  async #showPreview(): Promise<void> {
    const timer = this.#timer;
    const preview = async () => call('preview', { ...this.value, schedule: this.value.schedule ?? undefined });
    const lines = await preview().then(
      ({ description, timezone, nextTimesMs }) => {
        this.#zone.placeholder ||= timezone;
        const times = nextTimesMs.map((atMs, k) => hint(`${k === 0 ? 'Next' : 'Then'}: ${formatTime(atMs, { timeZone: timezone })}`));
        return [element('strong', {}, description), ...times];
      },
      (error: unknown) => [element('span', { className: 'regent-job-problem' }, messageOf(error))],
    );
    if (timer === this.#timer) this.#preview.replaceChildren(...lines);
  }
}
