interface TimeOptions {
  /** The default is the browser's zone, which also replaces a zone that the browser does not know. */
  readonly timeZone?: string | undefined;
  readonly hasSeconds?: boolean;
}

const fields = {
  weekday: 'short',
  day: 'numeric',
  month: 'short',
  year: 'numeric',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
  timeZoneName: 'short',
} as const;

/** Creating a formatter is slow, and a list can have thousands of times. */
const formatters = new Map<string | undefined, Intl.DateTimeFormat>();

function createFormatter(timeZone: string | undefined): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat('en-GB', { ...fields, timeZone });
  } catch {
    return new Intl.DateTimeFormat('en-GB', fields);
  }
}

/** Formats a time as the reports and the account page do: `Mon 4 Jan 2027, 07:30 CET`. */
export function formatTime(atMs: number, { timeZone, hasSeconds = false }: TimeOptions = {}): string {
  const formatter = formatters.get(timeZone) ?? createFormatter(timeZone);
  formatters.set(timeZone, formatter);
  const parts = formatter.formatToParts(atMs);
  const part = (name: Intl.DateTimeFormatPartTypes): string => parts.find(({ type }) => type === name)?.value ?? '';
  const time = `${part('hour')}:${part('minute')}${hasSeconds ? `:${part('second')}` : ''}`;
  // This locale abbreviates September with four letters.
  return `${part('weekday')} ${part('day')} ${part('month').slice(0, 3)} ${part('year')}, ${time} ${part('timeZoneName')}`;
}
