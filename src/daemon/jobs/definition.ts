/** Turns what a user has typed into a job's settings. Each function throws a `UsageError` for invalid input. */
import { posix } from 'node:path';
import { noReportDomains, readNotifyConfig } from '../../adapters/notify/destinations.ts';
import { UsageError } from '../../domain/errors.ts';
import { definitionRules, formatInstant, validated } from '../../domain/jobs/job.ts';
import { refuse } from '../../domain/jobs/requests.ts';
import { checkSchedule, nextDueMs, zoneNamed, type Schedule } from '../../domain/jobs/schedule.ts';
import { fromJupyterRoot } from '../../domain/mesos/task-info.ts';
import { instantOf, zoneName } from '../../domain/time-zone.ts';
import { realUserPath } from '../../util/user-paths.ts';

const dayMs = 86_400_000;

/** Returns the path relative to Jupyter's root. An absolute one may be that in a container, or that in the host's notebook folder. */
export async function notebookOf(given: string, notebookDir: string | undefined): Promise<string> {
  let path = posix.normalize(given);
  if (notebookDir !== undefined && posix.isAbsolute(path)) {
    const folders = [notebookDir, await realUserPath(notebookDir).catch(() => notebookDir)];
    path = folders.map((folder) => posix.relative(folder, given)).find((relative) => !relative.startsWith('../')) ?? path;
  }
  const notebook = posix.normalize(fromJupyterRoot(path));
  validated({ notebook }, { notebook: definitionRules.notebook }, refuse);
  return notebook;
}

export function defaultNameOf(notebook: string): string {
  const name = posix
    .basename(notebook, '.ipynb')
    .replaceAll(/[^\p{L}\p{M}\p{N}_.-]+/gu, '-')
    .replace(/^[.-]+/, '');
  return Array.from(name).slice(0, 60).join('') || 'job';
}

/** Returns the schedule in its stored form. */
export function scheduleOf(given: { readonly schedule?: string | null; readonly timezone: string }): Schedule {
  const schedule = given.schedule?.trim().replaceAll(/\s+/g, ' ') ?? null;
  if (schedule === '') throw new UsageError('the schedule is empty');
  const stored = { schedule, timezone: zoneNamed(given.timezone) };
  validated(stored, { schedule: definitionRules.schedule, timezone: definitionRules.timezone }, refuse);
  checkSchedule(stored);
  if (schedule !== null && nextDueMs(stored, Date.now()) === null) throw new UsageError(`the schedule "${schedule}" is never due`);
  return stored;
}

/** Returns the recipients without repetitions. The file of `notify` must allow those that the job does not have yet. */
export async function recipientsOf(given: readonly string[], known: readonly string[], notify: string | undefined): Promise<string[]> {
  const mailTo = [...new Map(given.map((to) => [to.toLowerCase(), to])).values()];
  validated({ mailTo }, { mailTo: definitionRules.mailTo }, refuse);
  const added = mailTo.filter((to) => !known.includes(to));
  const config = notify === undefined || added.length === 0 ? null : await readNotifyConfig(notify);
  for (const to of added) {
    const refusal = config?.recipientOf(to) ?? noReportDomains;
    if (typeof refusal === 'string') throw new UsageError(`cannot mail reports to "${to}": ${refusal}`);
  }
  return mailTo;
}

/**
 * Reads a past date or time, by default in the job's zone. A date stands for its first due time. Without one it stands for noon, which in
 * most zones has the same date in UTC.
 */
export function pastDueMs(text: string, job: Schedule, nowMs: number): number {
  const [, date, time, seconds = ':00', offset] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(?:\.\d+)?(Z|[+-][\d:]+)?)?$/.exec(text) ?? [];
  const wall = `${date}T${time ?? '00:00'}${seconds}Z`;
  const wallMs = Date.parse(wall);
  const zone = zoneName(offset?.replace('Z', 'UTC') ?? job.timezone);
  if (!(wallMs >= dayMs) || formatInstant(wallMs) !== wall || zone === null)
    refuse('due time', 'a date such as 2026-12-24, or a time such as 2026-12-24T06:00');
  const atMs = instantOf(zone, wallMs);
  if (atMs > nowMs) throw new UsageError(`"${text}" is in the future`);
  if (time !== undefined) return atMs;
  const firstMs = nextDueMs(job, atMs - 1) ?? Infinity;
  return Math.min(nowMs, firstMs < instantOf(zone, wallMs + dayMs) ? firstMs : instantOf(zone, wallMs + dayMs / 2));
}
