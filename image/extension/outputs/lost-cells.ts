/**
 * Decides what became of the runs of a lost kernel process, and describes it. It combines the server's records (losses.py) with what the
 * page has seen. Both can lag behind the kernel, so neither proves that a cell never ran; only a supervisor that outlives the process can.
 */

/** `finished`: the kernel no longer has its result. `started` and `queued` are the last known state, so the run may have finished. */
export type Fate = 'finished' | 'interrupted' | 'started' | 'queued' | 'neverRan';

/** The kernel's present process. */
export interface Process {
  readonly id: string;
  /** It replaces a process that the user did not stop. */
  readonly isRecovery: boolean;
  readonly variables: 'pending' | 'restored' | 'lost' | 'unknown';
  /** The variables that the restore has left out. */
  readonly missing: readonly string[];
  /** For each earlier process, the last run whose result was restored. */
  readonly lastRestored: readonly string[];
}

export interface LossReport {
  readonly process: Process;
  /** The runs whose results the kernel lacks, in the order of their requests. `reason` is set if the loss would recur. */
  readonly runs: readonly { readonly id: string; readonly fate: Fate; readonly reason: string | null }[];
  /** Those of the page's suspects that the server knows, and that need no offer. */
  readonly settled: readonly string[];
}

/** A run that this page has requested. */
export interface Sent {
  readonly id: string;
  readonly cellId: string;
  readonly seen: 'queued' | 'started' | 'finished' | 'failed';
}

/**
 * Returns the fate of each run that is to be offered, by its id.
 * @param sent this page's requests to one lost process, in order
 */
export function judge(sent: readonly Sent[], { process, runs, settled }: LossReport): Map<string, Fate> {
  const [recorded, isSettled] = [new Map(runs.map(({ id, fate }) => [id, fate])), new Set(settled)];
  const latest = new Map(sent.map(({ id, cellId }) => [cellId, id]));
  const lastRestored = sent.findLastIndex(({ id }) => process.lastRestored.includes(id));
  const lastStarted = sent.findLastIndex(({ seen }) => seen === 'started' || seen === 'finished');
  const fateOf = ({ id, cellId, seen }: Sent, position: number): Fate | undefined => {
    const known = recorded.get(id);
    if (isSettled.has(id) || latest.get(cellId) !== id) return undefined;
    if (known !== undefined && known !== 'started' && known !== 'queued') return known;
    if (position <= lastRestored || seen === 'failed') return undefined;
    if (seen !== 'finished' && position >= lastStarted) return seen === 'started' ? 'interrupted' : (known ?? 'queued');
    // The server forgets a journal whose runs were all restored. The checkpoint may then end with another client's cell.
    return known === undefined && lastRestored < 0 && process.variables === 'restored' ? undefined : 'finished';
  };
  return new Map(sent.flatMap((run, position) => [fateOf(run, position) ?? []].flat().map((fate) => [run.id, fate] as const)));
}

export interface LostCell {
  /** The cell's position among all cells. */
  readonly index: number;
  readonly source: string;
  readonly fate: Fate;
}

const mostRanges = 8;
const mostNames = 5;
const excerptLength = 30;

/** @param hasCode whether a cell can run. A range spans those that cannot, such as Markdown. */
export function cellNames(indices: readonly number[], hasCode: (index: number) => boolean = () => true): string {
  const ranges: [first: number, last: number][] = [];
  for (const index of indices.toSorted((one, other) => one - other)) {
    const range = ranges.at(-1);
    let next = (range?.[1] ?? index) + 1;
    while (next < index && !hasCode(next)) next += 1;
    if (range && next === index) range[1] = index;
    else ranges.push([index, index]);
  }
  const names = ranges.slice(0, mostRanges).map(([first, last]) => (first === last ? `${first + 1}` : `${first + 1}–${last + 1}`));
  const more = indices.filter((index) => index >= (ranges[mostRanges]?.[0] ?? Infinity)).length;
  return `${indices.length > 1 ? 'Cells' : 'Cell'} ${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

export function excerpt({ source }: { readonly source: string }): string {
  const start = source.trim().split('\n', 1).join('').slice(0, excerptLength);
  return `“${start}${start === source.trim() ? '' : '…'}”`;
}

const listed = (names: readonly string[]): string =>
  `${names.slice(0, mostNames).join(', ')}${names.length > mostNames ? ` and ${names.length - mostNames} more` : ''}`;

function describeVariables({ variables, missing }: Process): string[] {
  if (variables === 'restored') return [`Its variables are back${missing.length > 0 ? `, except ${listed(missing)}` : ''}.`];
  return { pending: ['It is restarting.'], lost: ['Its variables are gone.'], unknown: [] }[variables];
}

/** The banner's text. It names no cells until the kernel has reported what it has restored. */
export function describeLoss(cells: readonly LostCell[], process: Process, reason?: string, hasCode?: (index: number) => boolean): string {
  const sentence = (fate: Fate, one: string, many = one): string[] => {
    const [first, ...others] = cells.filter((cell) => cell.fate === fate);
    if (first === undefined) return [];
    const names = cellNames([first.index, ...others.map(({ index }) => index)], hasCode);
    if (others.length > 0) return [`${names} ${many}.`];
    return [`${names}${fate === 'interrupted' || fate === 'started' ? ` (${excerpt(first)})` : ''} ${one}.`];
  };
  const details = [
    ...sentence('finished', 'had finished, but its result is lost', 'had finished, but their results are lost'),
    ...sentence('interrupted', 'was interrupted', 'were interrupted'),
    ...sentence('started', 'had started, and may have finished'),
    ...sentence('queued', 'may have run'),
    ...sentence('neverRan', 'never ran'),
    ...(!reason && cells.some(({ fate }) => fate !== 'neverRan') ? ['Another run can repeat side effects, such as writes to files.'] : []),
  ];
  return [reason ?? 'The kernel was lost.', ...describeVariables(process), ...(process.variables === 'pending' ? [] : details)].join(' ');
}

/** One text for all notebooks that have lost their kernels, by path. JupyterLab cuts it at 140 characters, so the worst news is first. */
export function describeNotice(notebooks: ReadonlyMap<string, Process>): string {
  const all = Array.from(notebooks, ([path, process]) => ({ name: path.slice(path.lastIndexOf('/') + 1), process }));
  const [first] = all;
  if (first && all.length === 1) return [`The kernel of ${first.name} was lost.`, ...describeVariables(first.process)].join(' ');
  const labels = {
    lost: 'Variables gone',
    partial: 'Variables partly back',
    pending: 'Restarting',
    restored: 'Variables back',
    unknown: 'Variables unknown',
  };
  const groups = Object.entries(labels).flatMap(([state, label]) => {
    const group = all.filter(({ process }) => (process.missing.length > 0 ? 'partial' : process.variables) === state);
    return group.length > 0 ? [`${label}: ${listed(group.map(({ name }) => name))}.`] : [];
  });
  return [`${all.length} kernels were lost.`, ...groups].join(' ');
}
