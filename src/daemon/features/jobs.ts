/** Jobs in the API, the status and the metrics, and for JupyterLab. The jobs statechart makes the decisions. */
import { setTimeout as delay } from 'node:timers/promises';
import { fieldsOf } from '../../adapters/ssh/jobs.ts';
import { encodeError, httpStatusOf } from '../../api/errors.ts';
import type { Route } from '../../api/route.ts';
import { jobRoutes } from '../../api/routes/jobs.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Ledger } from '../../domain/jobs/ledger.ts';
import { summarize, type JobsStatus } from '../../domain/jobs/summary.ts';
import type { Node } from '../../ports/node-shell.ts';
import { validateInput } from '../api-request.ts';
import { onSnapshot } from '../cluster-logic.ts';
import type { DaemonContext, Feature } from '../context.ts';
import type { JobActions } from '../jobs/actions.ts';

/** The supervisor responds within 20 s even if it has no request. */
const fetchTimeoutMs = 30_000;
/** These two bound what a container can make the daemon do. */
const fetchPauseMs = 50;
const maxRelayed = 8;
const fetchRetryMs = 2_000;

type Relayed = ReturnType<typeof fieldsOf>;
type Perform = (action: keyof JobActions, input: unknown) => Promise<unknown>;

export const jobs: Feature = (daemon) => {
  const { api, scheduler, shell, settings } = daemon;
  const nodes = (): readonly Node[] => scheduler.nodes;
  const perform: Perform = async (action, input) => {
    // A daemon whose jobs are never used does not load this code.
    const { createJobActions } = await import('../jobs/actions.ts');
    const { timezone = 'UTC', notebookDir, notify } = settings;
    const cluster = { timezone, notebookDir, notify, url: daemon.status().url };
    return createJobActions(scheduler, (...call) => shell.askJobs(...call), nodes, cluster)[action](input as never);
  };
  for (const [action, route] of Object.entries(jobRoutes))
    api.handle(route as Route<unknown, unknown>, (input) => perform(action as keyof JobActions, input));

  const summaries = new WeakMap<Ledger, ReturnType<typeof summarize>>();
  function status(): JobsStatus {
    const { lastLedger: ledger, context } = scheduler;
    const summary = ledger === null ? summarize([]) : summaries.getOrInsertComputed(ledger, ({ jobs }) => summarize(jobs));
    return { ...summary, error: context?.isFailureReported === true ? (context.failure?.reason ?? null) : null };
  }
  daemon.extendStatus(() => (scheduler.lastLedger === null && status().error === null ? {} : { jobs: status() }));
  daemon.collectors.set('jobs', async () => (scrape) => {
    const { count, running, failing, lastProblem, error } = status();
    scrape.gauge('regent_jobs', 'Jobs.', count);
    scrape.gauge('regent_job_runs_running', 'Runs of jobs that have started and not ended.', running);
    scrape.gauge('regent_jobs_failing', 'Jobs whose latest run failed, was lost or was missed.', failing);
    scrape.gauge('regent_jobs_blocked', 'Whether no job can start, because their ledger is unusable.', error !== null);
    const lastMs = lastProblem?.run.endedMs ?? 0;
    scrape.gauge('regent_job_last_failure_timestamp_seconds', 'The last failed, lost or missed run; 0 if there is none.', lastMs / 1000);
  });

  serveJupyter(daemon, async ({ action, input, user }) => {
    if (action === 'refresh') return scheduler.refresh().then(() => ({}));
    if (typeof action !== 'string' || !Object.hasOwn(jobRoutes, action)) throw new UsageError('no such action');
    const known = action as keyof JobActions;
    return perform(
      known,
      await validateInput(jobRoutes[known], known === 'run' ? { ...fieldsOf(input), requestedBy: user ?? undefined } : input),
    );
  });
};

/** Fetches the requests that wait in the routed container. The daemon opens the connection, so a container needs no route to it. */
function serveJupyter({ actor, shell, log, onStop }: DaemonContext, handle: (request: Relayed) => Promise<unknown>): void {
  const pending = new Set<Promise<unknown>>();

  async function answer(node: Node, { id, ...request }: Relayed): Promise<void> {
    const response = await handle(request).then(
      (body) => ({ status: 200, body }),
      (error: unknown) => {
        const body = encodeError(error);
        const { message, next } = body.error;
        return { status: httpStatusOf(body), body: { message: next === undefined ? message : `${message}. ${next}` } };
      },
    );
    await shell.askJobs(node, { op: 'answer', id, response }, AbortSignal.timeout(fetchTimeoutMs));
  }

  async function fetchRequests(node: Node, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        while (pending.size >= maxRelayed) await Promise.race(pending);
        const request = await shell.askJobs(node, { op: 'fetch' }, AbortSignal.any([signal, AbortSignal.timeout(fetchTimeoutMs)]));
        if (request !== null) {
          const answered: Promise<unknown> = answer(node, fieldsOf(request))
            .catch((err: unknown) => log.debug({ err }, 'cannot answer Jupyter about jobs'))
            .finally(() => pending.delete(answered));
          pending.add(answered);
        }
        await delay(fetchPauseMs, undefined, { ref: false });
      } catch {
        await delay(fetchRetryMs, undefined, { ref: false });
      }
    }
  }

  let serving = { taskId: undefined as string | undefined, stopped: new AbortController() };
  onSnapshot(actor, ({ context: { roster, route } }) => {
    const node = roster?.hosts.find(({ taskId }) => taskId === route.container);
    if (node?.taskId === serving.taskId) return;
    serving.stopped.abort();
    serving = { taskId: node?.taskId, stopped: new AbortController() };
    if (node !== undefined) void fetchRequests(node, serving.stopped.signal);
  });
  onStop(() => serving.stopped.abort());
}
