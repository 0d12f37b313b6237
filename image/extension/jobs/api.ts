/** The routes of regent_jupyter/jobs/handlers.py. Their fields are those of the operator API. */
import { request } from '../request.ts';

export interface RunSummary {
  readonly number: number;
  readonly status: string;
  readonly startedMs: number | null;
  readonly endedMs: number | null;
}

export interface Run extends RunSummary {
  readonly dueMs: number;
  readonly lastDueMs: number;
  readonly reason: string | null;
  readonly warnings?: readonly string[];
  readonly result: string | null;
  readonly attempt: number;
  readonly notBeforeMs?: number;
  readonly isAdHoc?: true;
  readonly parameters?: Job['parameters'];
  readonly unsentTo?: readonly string[];
}

export interface Job {
  readonly id: string;
  readonly name: string;
  readonly notebook: string;
  readonly schedule: string | null;
  readonly timezone: string;
  readonly description: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  readonly deadlineMs: number;
  readonly retries: number;
  readonly overlap: string;
  readonly keep: number;
  readonly owner: string | null;
  readonly isPaused: boolean;
  readonly nextMs: number | null;
  readonly runs: readonly Run[];
  readonly rulesVersion?: number;
  readonly failureRetries?: number;
  readonly retryDelayMs?: number;
  readonly mailTo?: readonly string[];
  readonly isFailing?: boolean;
  readonly warnings?: readonly string[];
  readonly recent?: readonly RunSummary[];
}

export interface Parameter {
  readonly name: string;
  readonly expected: string;
  readonly default: string;
}

export interface Saved {
  readonly job: Job;
  readonly warnings: readonly string[];
}

interface Outputs extends Record<'run' | 'cancel' | 'pause' | 'resume' | 'remove', unknown> {
  readonly list: { readonly jobs: readonly Job[] };
  readonly show: { readonly job: Job };
  readonly add: Saved;
  readonly edit: Saved;
  readonly check: { readonly warnings: readonly string[] };
  readonly parameters: { readonly parameters: readonly Parameter[] };
  readonly preview: { readonly description: string; readonly timezone: string; readonly nextTimesMs: readonly number[] };
  readonly logs: { readonly run: Run; readonly text: string; readonly offset: number };
}

export function call<Action extends keyof Outputs>(action: Action, input: object = {}): Promise<Outputs[Action]> {
  return request(`api/regent/jobs/${action}`, { method: 'POST', body: JSON.stringify(input) });
}

export const isActive = ({ status }: RunSummary): boolean => status === 'queued' || status === 'running';
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
