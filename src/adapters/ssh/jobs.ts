/** The jobs' side of a container's kernel supervisor (kernels/supervisor/job_service.py). The notebook user controls its replies. */
import { RegentError } from '../../domain/errors.ts';
import { requireKnownFormat } from '../../domain/formats.ts';
import type { Rename, RunReport } from '../../domain/jobs/decide.ts';
import { idRule, jobLimits, pathRule, timeRule, type Job } from '../../domain/jobs/job.ts';
import { Ledger, damagedLedger, excessOf, parseJob, type LedgerMark } from '../../domain/jobs/ledger.ts';
import { findSecret, type ClusterStore } from '../../ports/cluster-store.ts';
import type { JobStore } from '../../ports/job-store.ts';
import type { Node } from '../../ports/node-shell.ts';
import { isRecord, tryJson } from '../../util/json.ts';
import { stretch } from '../timeouts.ts';
import { printable } from './output.ts';
import type { ConnectionPool } from './pool.ts';

const socket = '/run/regent/kernels/jobs';
const maxReplyLength = 1024 * 1024;
/** Encoded, such a report fits the default limit of Postfix, which is the lowest of the common ones. */
const maxMailedBytes = 7 * 2 ** 20;
const reportTimeoutMs = 30_000;
const pollTimeoutMs = 5_000;
/** No other run starts meanwhile. */
const startTimeoutMs = 2_000;
/** Stored like a secret, because only secrets outlive `down` in the infra etcd. */
export const markSecret = 'job-ledger-mark';

type Fields = Readonly<Record<string, unknown>>;
export type AskJobs = (node: Node, call: Fields & { readonly op: string }, signal: AbortSignal) => Promise<unknown>;

export const fieldsOf = (value: unknown): Fields => (isRecord(value) ? value : {});
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
const isTime = (value: unknown): value is number => timeRule[0](value);
const isId = (value: unknown): value is string => idRule[0](value);
const isPath = (value: unknown): value is string => pathRule[0](value);
/** A container remembers and lists at most this many renames at a time. */
const renamesIn = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value.slice(0, 100) : []);

/** One printable line of bounded length. */
export const lineOf = (text: string): string =>
  printable(text.replaceAll(/\s+/g, ' ').trim().slice(0, jobLimits.reasonCharacters), jobLimits.reasonCharacters);

export function jobCommands(pool: ConnectionPool): { askJobs: AskJobs } {
  return {
    async askJobs(node, call, signal) {
      const maxLength = call.op === 'report' ? 2 * maxMailedBytes : maxReplyLength;
      const line = await (await pool.connection(node, signal)).ask(socket, JSON.stringify(call), signal, maxLength);
      if (line === null)
        throw new RegentError('REGENT_OLDER_CONTAINERS', `the job service in ${node.taskId} does not listen`, {
          next: 'Check `./regent status`, and repeat the command.',
        });
      const reply = fieldsOf(tryJson(line));
      if ('result' in reply) return reply['result'];
      const why = typeof reply['error'] === 'string' ? lineOf(reply['error']) : 'invalid response';
      if (call.op === 'read' && reply['isDamaged'] === true) throw damagedLedger(why);
      throw new RegentError('REGENT_NODE_FAILED', `the job service in ${node.taskId} failed: ${why}`);
    },
  };
}

export function createJobStore(ask: AskJobs, secrets: Pick<ClusterStore, 'secret' | 'replaceSecret'>): JobStore {
  return {
    nowMs: Date.now,
    read: (node, signal) => readLedger((offset) => ask(node, { op: 'read', offset }, signal)),
    append: async (node, append, signal) => {
      await ask(node, { op: 'append', ...append }, signal);
    },
    start: async (node, order, signal) => {
      await ask(node, { op: 'start', order }, AbortSignal.any([signal, AbortSignal.timeout(stretch(startTimeoutMs))]));
    },
    saveMark: (mark) => secrets.replaceSecret(markSecret, JSON.stringify(mark)),

    readMark: async () => JSON.parse((await findSecret(secrets, markSecret)) ?? 'null') as LedgerMark | null,

    async readRenames(node, signal) {
      return renamesIn(await ask(node, { op: 'renames' }, signal)).flatMap((each): Rename | [] => {
        const { id, from, to } = fieldsOf(each);
        // An invalid path matches no job, and its record is deleted like any other.
        return isId(id) ? { id, ...(isPath(from) && isPath(to) ? { from, to } : { from: '', to: '' }) } : [];
      });
    },

    async poll(node, poll, signal) {
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(stretch(pollTimeoutMs))]);
      const { runs, freeBytes } = fieldsOf(await ask(node, { op: 'poll', ...poll }, deadline));
      const reports = poll.keys.flatMap((key) =>
        Object.hasOwn(fieldsOf(runs), key) ? [[key, reportOf(fieldsOf(runs)[key])] as const] : [],
      );
      return { reports: new Map(reports), freeBytes: typeof freeBytes === 'number' ? freeBytes : null };
    },
  };
}

export type MailedReport = { readonly base64: string } | { readonly absence: string };

/** Reads a run's report without code and parameters, from the first container that has it. */
export async function readReport(ask: AskJobs, nodes: readonly Node[], result: string, url: string): Promise<MailedReport> {
  let failure: unknown = nodes.length === 0 ? new RegentError('REGENT_NOT_NOW', 'no container can read the report') : null;
  for (const node of nodes) {
    const reply = ask(node, { op: 'report', result, url, maxBytes: maxMailedBytes }, AbortSignal.timeout(reportTimeoutMs));
    const { base64, isTooLarge } = fieldsOf(await reply.catch((error: unknown) => void (failure = error)));
    if (typeof base64 === 'string') return { base64 };
    if (isTooLarge === true) return { absence: `it is larger than ${maxMailedBytes / 2 ** 20} MiB` };
  }
  if (failure !== null) throw failure;
  return { absence: 'the run has left no file to attach' };
}

async function readLedger(readPage: (offset: number) => Promise<unknown>): Promise<Ledger> {
  const first = fieldsOf(await readPage(0));
  const { format, head, count, isRestored } = first;
  requireKnownFormat('jobs', typeof format === 'number' ? format : null, 'the ledger in /shared/.jupyter/jobs');
  if (!isCount(head) || !isCount(count)) throw damagedLedger('invalid head');
  const jobs: Job[] = [];
  for (let page = first; jobs.length < count;) {
    const listed = page['jobs'];
    if (page['head'] !== head || !Array.isArray(listed) || listed.length === 0)
      throw new RegentError('REGENT_NODE_FAILED', 'the ledger changed while it was read');
    jobs.push(...listed.slice(0, jobLimits.jobs + 1).map(parseJob));
    const excess = excessOf(jobs);
    if (excess !== null) throw damagedLedger(excess);
    if (jobs.length < count) page = fieldsOf(await readPage(jobs.length));
  }
  if (new Set(jobs.map(({ id }) => id)).size < jobs.length) throw damagedLedger('two jobs have one id');
  return new Ledger(
    { head, renames: renamesIn(first['renames']).filter(isId), ...(isRestored === true && { restoredThroughMs: 0 }) },
    jobs,
  );
}

/** An outcome that cannot be understood counts as lost. */
function reportOf(value: unknown): RunReport {
  const { status, reason, startedMs, endedMs, hasResult, warnings } = fieldsOf(value);
  if (status === 'running' || status === 'void') return { status };
  if ((status !== 'succeeded' && status !== 'failed' && status !== 'cancelled') || !isTime(startedMs) || !isTime(endedMs))
    return { status: 'lost' };
  const textOf = (text: unknown): string | null => (typeof text === 'string' && lineOf(text)) || null;
  const lines = Array.isArray(warnings) ? warnings.slice(0, jobLimits.warnings).flatMap((text) => textOf(text) ?? []) : [];
  return {
    status,
    reason: textOf(reason),
    startedMs,
    endedMs,
    hasResult: hasResult === true,
    ...(lines.length > 0 && { warnings: lines }),
  };
}
