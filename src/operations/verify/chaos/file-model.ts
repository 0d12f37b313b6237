/**
 * Checks a history of file operations against the share's consistency guarantee: a read returns the last acknowledged content, or that of
 * a concurrent change. An unacknowledged change may take effect at any later time or never, and partially unless it is atomic.
 */

/** `null` if the file does not exist. */
export type Content = string | null;
export type Files = ReadonlyMap<string, Content>;

export type Change = { readonly file: string } & (
  | { readonly kind: 'overwrite' | 'append'; readonly data: string }
  /** Writes a temporary file and renames it into place. */
  | { readonly kind: 'replace'; readonly data: string }
  | { readonly kind: 'truncate'; readonly size: number }
  | { readonly kind: 'rename'; readonly to: string }
  | { readonly kind: 'delete' }
);

export interface Call {
  readonly client: string;
  readonly startMs: number;
  /** When the client received the result or gave up. */
  readonly endMs: number;
}

export type ChangeCall = Call & { readonly change: Change; readonly isAcknowledged: boolean };
export type ReadCall = Call & { readonly file: string; readonly content: Content };
/** `value` is what the client wrote while it held the lock, or `null` if the call was not acknowledged. */
export type IncrementCall = Call & { readonly value: number | null };

export interface Violation {
  readonly kind: 'stale' | 'torn' | 'lost';
  readonly detail: string;
}

export const contentOf = (files: Files, file: string): Content => files.get(file) ?? null;

export function applyChange(files: Files, change: Change): Files {
  const before = contentOf(files, change.file) ?? '';
  const next = new Map(files);
  switch (change.kind) {
    case 'overwrite':
    case 'replace':
      return next.set(change.file, change.data);
    case 'append':
      return next.set(change.file, before + change.data);
    case 'truncate':
      return next.set(change.file, before.slice(0, change.size).padEnd(change.size, '\0'));
    case 'rename':
      return next.set(change.file, null).set(change.to, before);
    case 'delete':
      return next.set(change.file, null);
  }
}

type Step = ChangeCall & { readonly before: Files; readonly after: Files };

/**
 * @param changes sequential changes to an initially empty directory; only the last may be unacknowledged
 * @param reads may overlap the changes and each other
 */
export function checkDirectory(changes: readonly ChangeCall[], reads: readonly ReadCall[]): readonly Violation[] {
  const steps: Step[] = [];
  for (const call of changes) {
    const before = steps.at(-1)?.after ?? new Map<string, Content>();
    steps.push({ ...call, before, after: applyChange(before, call.change) });
  }
  const violations = reads.flatMap((read) => checkRead(steps, read));
  return [...violations, ...checkInterruptedRename(steps.at(-1), reads)];
}

function checkRead(steps: readonly Step[], read: ReadCall): readonly Violation[] {
  const { file, content } = read;
  const started = steps.filter(({ startMs }) => startMs <= read.endMs);
  const isVisible = ({ isAcknowledged, endMs }: Step): boolean => isAcknowledged && endMs < read.startMs;
  const firstHidden = started.findIndex((step) => !isVisible(step));
  const completed = firstHidden === -1 ? started : started.slice(0, firstHidden);
  const concurrent = started.slice(completed.length);
  const expected = completed.at(-1)?.after.get(file) ?? null;
  if (content === expected || concurrent.some((step) => explains(step, read, concurrent))) return [];

  const isEarlierVersion = completed.some(({ after }) => [...after.values()].includes(content));
  const last = completed.findLast(({ before, after }) => before.get(file) !== after.get(file));
  const context = [
    ...(last === undefined ? [] : [`, after ${last.change.kind} by ${last.client}`]),
    ...concurrent.map(
      ({ change, client, isAcknowledged }) => `, during ${isAcknowledged ? '' : 'unacknowledged '}${change.kind} by ${client}`,
    ),
  ];
  return [
    {
      kind: content === null ? 'lost' : isEarlierVersion ? 'stale' : 'torn',
      detail: `${read.client} read ${file} as ${summarize(content)} instead of ${summarize(expected)}${context.join('')}`,
    },
  ];
}

function explains(step: Step, { file, content, startMs }: ReadCall, concurrent: readonly Step[]): boolean {
  const { change, before, after } = step;
  if (content === contentOf(after, file)) return true;
  // A reader keeps the file that it opened, also under a new name.
  const isSameFile =
    change.file === file ||
    concurrent.some(({ change: other }) => other.kind === 'rename' && other.file === file && other.to === change.file);
  if (content === null || !isSameFile) return false;
  const isPrefix = contentOf(after, change.file)?.startsWith(content) === true;
  // As on a local disk, a read that overlaps an in-place rewrite can return any mixture.
  const overlaps = startMs <= step.endMs;
  if (change.kind === 'append') return isPrefix && content.startsWith(contentOf(before, change.file) ?? '');
  if (change.kind === 'overwrite') return overlaps || isPrefix;
  return change.kind === 'truncate' && overlaps;
}

/** Whether or not the rename happened, the content must remain under one of the two names. */
function checkInterruptedRename(step: Step | undefined, reads: readonly ReadCall[]): readonly Violation[] {
  if (step === undefined || step.isAcknowledged || step.change.kind !== 'rename') return [];
  const { file, to } = step.change;
  const lastReads = [file, to].map((name) => reads.findLast((read) => read.file === name && read.startMs > step.endMs));
  const isLost = lastReads.every((read) => read !== undefined && read.content !== contentOf(step.before, file));
  return isLost ? [{ kind: 'lost', detail: `an interrupted rename left the content in neither ${file} nor ${to}` }] : [];
}

/** Checks concurrent locked increments of a counter that starts at 0. */
export function checkCounter(calls: readonly IncrementCall[]): readonly Violation[] {
  const acknowledged = calls.flatMap(({ value, ...call }) => (value === null ? [] : [{ ...call, value }]));
  return acknowledged.flatMap(({ client, value, startMs, endMs }, index): readonly Violation[] => {
    const attempts = calls.filter((call) => call.startMs <= endMs).length;
    if (!(value >= 1 && value <= attempts)) return [{ kind: 'torn', detail: `${client} counted to ${value} after ${attempts} increments` }];
    const undone = acknowledged.find((other, k) => (other.value === value ? k < index : other.value > value && other.endMs < startMs));
    if (undone === undefined) return [];
    return [{ kind: 'lost', detail: `${client} counted to ${value} although ${undone.client} had counted to ${undone.value}` }];
  });
}

function summarize(content: Content): string {
  if (content === null) return 'missing';
  return content.length <= 24
    ? JSON.stringify(content)
    : `${JSON.stringify(`${content.slice(0, 12)}…${content.slice(-12)}`)} (${content.length} bytes)`;
}
