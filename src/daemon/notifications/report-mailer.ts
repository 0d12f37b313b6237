/** Mails the reports of jobs at least once. A recipient stays in the run's record until the mail server has accepted the mail. */
import { createHash, randomUUID } from 'node:crypto';
import type { Destination } from '../../adapters/notify/destinations.ts';
import type { send as sendLetter } from '../../adapters/notify/send.ts';
import { lineOf, type MailedReport } from '../../adapters/ssh/jobs.ts';
import { reportPathOf, runLinkOf } from '../../domain/jobs/health.ts';
import { formatInstant, type Job, type JobRun } from '../../domain/jobs/job.ts';
import type { Delivery, SendFailure } from '../../domain/notifications/outbox.ts';
import type { Letter } from '../../domain/notifications/render.ts';
import { periodAt } from '../../domain/time-zone.ts';
import type { Scheduler } from '../jobs/scheduler.ts';

export interface MailedJobs {
  readonly scheduler: Pick<Scheduler, 'lastLedger' | 'submit'>;
  /** @param url of the run's report, to which its links to files lead */
  readonly readReport: (result: string, url: string) => Promise<MailedReport>;
}

type Report = NonNullable<Delivery['report']>;
type Stage = Pick<Delivery, 'isLast' | 'mayOmitFile'>;

interface ReportMailer {
  readonly waiting: () => readonly Delivery[];
  /** @param to the mailbox, or why it may not get reports */
  readonly deliver: (report: Report, to: Destination | string, letter: Letter, stage: Stage) => Promise<SendFailure | null>;
}

const attachmentTimeoutMs = 120_000;
/** Bounds the work of a step and the size of the outbox. Further recipients get their turn as these are served. */
const maxRecipients = 200;
/** Starts the only warning that says nothing about the report's content. */
const notMailed = 'the report was not mailed to';
/** A warning's own text stays out of the mail, because it can quote code and parameters. */
const caution = 'The run had a problem, so this report may be incomplete. The linked page shows the warning.';

const localTimeOf = ({ timezone }: Job, { dueMs }: JobRun): string =>
  formatInstant(dueMs + periodAt(timezone, dueMs).offsetMs)
    .slice(0, 16)
    .replace('T', ' ');

function deliveryOf(job: Job, run: JobRun, to: string): Delivery {
  const { number, key, endedMs } = run;
  const hasWarning = run.warnings?.some((text) => !text.startsWith(notMailed)) ?? false;
  const title = `Report "${job.name}" for ${localTimeOf(job, run)} (${job.timezone})${hasWarning ? ', with a warning' : ''}`;
  const path = `${reportPathOf(job)}/${runLinkOf(job, number)}`;
  const notices = [{ code: 'job.report', title, ...(hasWarning && { detail: caution }), path }];
  const id = createHash('sha256').update(`${key} ${to}`).digest('hex').slice(0, 32);
  return {
    destination: `report to ${to}`,
    message: { id, atMs: endedMs ?? 0, notices, doneFor: [] },
    report: { jobId: job.id, number, to },
  };
}

export function createReportMailer({ scheduler, readReport }: MailedJobs, send: typeof sendLetter): ReportMailer {
  /** The ids of accepted mails that the ledger still lists, for example while the share is full. */
  const unrecorded = new Set<string>();

  async function mail({ jobId, number }: Report, to: Destination, letter: Letter, mayOmitFile: boolean): Promise<SendFailure | null> {
    const job = scheduler.lastLedger?.jobs.find(({ id }) => id === jobId);
    const run = job?.runs.find((each) => each.number === number);
    if (job === undefined || run === undefined) return { reason: 'the run has been deleted' };
    const withAdvice = (advice: string): Letter => ({ ...letter, events: letter.events.map((event) => ({ ...event, advice })) });
    const sendLink = (why: string): Promise<SendFailure | null> => send(to, withAdvice(`The report is not attached, because ${why}.`));
    const unreadable = (error: unknown) => (mayOmitFile ? { absence: 'it cannot be read' } : Promise.reject(error));
    const report =
      run.result === null
        ? { absence: 'the run has no result' }
        : await readReport(run.result, letter.events[0]?.url ?? '').catch(unreadable);
    if ('absence' in report) return sendLink(report.absence);
    const attachment = { filename: `${job.name}-${localTimeOf(job, run).slice(0, 10)}.html`, base64: report.base64 };
    const failure = await send(
      to,
      { ...withAdvice('Open the attachment in a browser, or follow the link.'), attachment },
      attachmentTimeoutMs,
    );
    return failure !== null && (failure.isRejected === true || mayOmitFile) ? sendLink('the mail server has refused the file') : failure;
  }

  return {
    waiting() {
      const oldest = new Map<string, Delivery>();
      const runs = scheduler.lastLedger?.jobs.flatMap((job) => job.runs.filter((run) => run.unsentTo).map((run) => ({ job, run }))) ?? [];
      for (const { job, run } of runs.toSorted((a, b) => (a.run.endedMs ?? 0) - (b.run.endedMs ?? 0)))
        for (const to of run.unsentTo ?? []) if (!oldest.has(to) && oldest.size < maxRecipients) oldest.set(to, deliveryOf(job, run, to));
      return [...oldest.values()];
    },

    async deliver(report, to, letter, { isLast = false, mayOmitFile = false }) {
      let failure: SendFailure | null = null;
      if (!unrecorded.has(letter.id))
        failure = typeof to === 'string' ? { reason: to, isRejected: true } : await mail(report, to, letter, mayOmitFile);
      if (failure?.isAddressRejected === true) failure = { ...failure, isRejected: true };
      if (failure === null) unrecorded.add(letter.id);
      else if (!isLast || failure.isRejected !== true) return failure;
      const warning = failure && lineOf(`${notMailed} ${report.to}: ${failure.reason}`);
      await scheduler.submit({ kind: 'mailed', id: randomUUID(), ...report, warning });
      unrecorded.delete(letter.id);
      return failure;
    },
  };
}
