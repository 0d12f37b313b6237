/** The routes of regent_jupyter/jobs/handlers.py. Their fields are those of the operator API. */
import { request } from '../request.ts';

export interface Run {
  readonly number: number;
  readonly status: string;
  readonly dueMs: number;
  readonly lastDueMs: number;
  readonly reason: string | null;
  readonly result: string | null;
}

export interface Job {
  readonly name: string;
  readonly notebook: string;
  readonly description: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly owner: string | null;
  readonly isPaused: boolean;
  readonly nextMs: number | null;
  readonly runs: readonly Run[];
}

interface Outputs {
  readonly list: { readonly jobs: readonly Job[] };
  readonly show: { readonly job: Job };
  readonly add: { readonly job: Job; readonly nextTimesMs: readonly number[]; readonly warnings: readonly string[] };
  readonly run: unknown;
  readonly cancel: unknown;
  readonly pause: unknown;
  readonly resume: unknown;
  readonly remove: unknown;
}

export function call<Action extends keyof Outputs>(action: Action, input: object = {}): Promise<Outputs[Action]> {
  return request(`api/regent/jobs/${action}`, { method: 'POST', body: JSON.stringify(input) });
}

export const formatTime = (atMs: number): string => new Date(atMs).toLocaleString(undefined, { timeZoneName: 'short' });
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
