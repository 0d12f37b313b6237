/** Tracks this page's requests, because the journal of a lost container lacks the last moments. They are kept across a reload. */
import type { KernelMessage } from '@jupyterlab/services';
import { judge, type Fate, type LossReport, type Process, type Sent } from './lost-cells.ts';

/** The other fields find the cell after a reload, if the server has no record of the run. */
export interface Request extends Sent {
  readonly index: number;
  readonly checksum: number;
  readonly replaces: string | undefined;
}

export interface LostRun {
  readonly id: string;
  readonly fate: Fate;
  readonly reason?: string | null;
  readonly request?: Request;
}

/** The requests to one process that may be lost. */
interface Batch {
  readonly requests: readonly Request[];
  /** Set if the page was reloaded before it saw a restart. The requests are lost only if this process has been replaced since. */
  readonly processId?: string;
}

interface Stored {
  readonly batches: Batch[];
  readonly judged: LostRun[];
  readonly atMs: number;
}

const mostRequests = 4000;
/** A page that returns later has missed too much, and relies on the server. */
const storedMs = 600_000;
const starting: Process = { id: '', isRecovery: false, variables: 'pending', missing: [], lastRestored: [] };

export class Losses {
  process: Process = starting;
  #recorded: LossReport['runs'] = [];
  #current = new Map<string, Request>();
  #beforeRestart: readonly Request[] = [];
  #batches: Batch[] = [];
  /** A batch is judged once, because the next checkpoint no longer shows where this one ended. */
  #judged: LostRun[] = [];

  /** The runs whose results the kernel lacks, in the order of their requests. */
  get runs(): LostRun[] {
    const own = this.#judged.filter(({ fate }) => fate !== 'finished' || this.process.isRecovery);
    return Array.from(new Map([...this.#recorded, ...own].map((run) => [run.id, run])).values());
  }

  /** The ids for which the server is to report whether they are settled. */
  get suspects(): string[] {
    return [...this.#batches.flatMap(({ requests }) => requests), ...this.#judged].map(({ id }) => id);
  }

  onSent(request: Request): void {
    this.#current.set(request.id, request);
    if (this.#current.size > mostRequests) this.#current.delete(this.#current.keys().next().value ?? '');
    this.#judged = this.#judged.filter((run) => run.request?.cellId !== request.cellId);
  }

  onMessage({ header, content }: KernelMessage.IMessage, runId: string): void {
    const request = this.#current.get(runId);
    if (request?.seen === 'queued' && header.msg_type === 'execute_input') this.#current.set(runId, { ...request, seen: 'started' });
    if (request && header.msg_type === 'execute_reply' && 'status' in content)
      this.#current.set(runId, { ...request, seen: content.status === 'ok' ? 'finished' : 'failed' });
  }

  /** The page has another kernel, or the kernel restarts. If the user did not ask for that, `onLost` follows. */
  onRestart(): void {
    this.#beforeRestart = Array.from(this.#current.values());
    this.#current.clear();
    this.process = starting;
  }

  onLost(): void {
    this.#batches.push({ requests: this.#beforeRestart });
    this.#beforeRestart = [];
  }

  /**
   * Returns the runs that the server would offer, although this page knows better.
   * @param knowsKernel false until the page has found its kernel, or that it has none
   */
  update(report: LossReport, knowsKernel: boolean): string[] {
    const { process, runs, settled } = report;
    const isFinal = knowsKernel && process.variables !== 'pending';
    const isLost = ({ processId }: Batch): boolean => processId === undefined || (process.isRecovery && process.id !== processId);
    const [isSettled, refuted] = [new Set(settled), new Set<string>()];
    this.#judged = this.#judged.filter(({ id }) => !isSettled.has(id));
    for (const { requests } of isFinal ? this.#batches.splice(0).filter(isLost) : []) {
      const fates = judge(requests, report);
      for (const request of requests) {
        const [fate, reason] = [fates.get(request.id), runs.find(({ id }) => id === request.id)?.reason ?? null];
        if (fate) this.#judged.push({ id: request.id, fate, reason, request });
        else refuted.add(request.id);
      }
    }
    const isUnresolved = this.#batches.length > 0 || (this.#judged.length > 0 && !knowsKernel && process.id === '');
    this.process = isUnresolved ? starting : process;
    this.#recorded = runs.filter(({ id }) => !refuted.has(id));
    return runs.map(({ id }) => id).filter((id) => refuted.has(id));
  }

  forget(runIds: readonly string[]): void {
    const ids = new Set(runIds);
    this.#recorded = this.#recorded.filter(({ id }) => !ids.has(id));
    this.#judged = this.#judged.filter(({ id }) => !ids.has(id));
  }

  /** Keeps the state for the next page in this browser tab. It holds no code and no output. */
  store(path: string): void {
    const batches = [...this.#batches, { requests: Array.from(this.#current.values()), processId: this.process.id }];
    const state: Stored = { batches: batches.filter(({ requests }) => requests.length > 0), judged: this.#judged, atMs: Date.now() };
    withStorage((storage) => storage.setItem(keyOf(path), JSON.stringify(state)));
  }

  load(path: string): void {
    withStorage((storage) => {
      const state = JSON.parse(storage.getItem(keyOf(path)) ?? 'null') as Stored | null;
      storage.removeItem(keyOf(path));
      if (state && Date.now() < state.atMs + storedMs) [this.#batches, this.#judged] = [state.batches, state.judged];
    });
  }
}

const keyOf = (path: string): string => `regent-requests-1:${path}`;

function withStorage(use: (storage: Storage) => void): void {
  try {
    use(sessionStorage);
  } catch {
    // The storage is blocked or full. The server's records remain.
  }
}
