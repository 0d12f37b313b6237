/** A reporter for Node's test runner that writes one JSON line for each finished test, file and step of a journey. */
import { relative, resolve } from 'node:path';
import type { TestEvent } from 'node:test/reporters';
import { stepNames } from '../journey-steps.ts';

/** Paths are relative to the working directory. */
export type TestRecord =
  | { readonly kind: 'file'; readonly file: string; readonly ok: boolean; readonly tookMs: number }
  | { readonly kind: 'step'; readonly name: string; readonly ok: boolean; readonly tookMs: number }
  | { readonly kind: 'pass' | 'skip' }
  | { readonly kind: 'failure'; readonly file: string; readonly line: number; readonly name: string; readonly reason: string };

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const event of events) for (const record of recordsOf(event)) yield `${JSON.stringify(record)}\n`;
}

function* recordsOf({ type, data }: TestEvent): Generator<TestRecord> {
  if ((type !== 'test:complete' && type !== 'test:fail' && type !== 'test:pass') || data.file === undefined) return;
  const { name } = data;
  const file = relative('.', data.file);
  const tookMs = data.details.duration_ms;
  // Node represents a file as a test that is named after its path.
  const isFile = resolve(name) === data.file;
  if (type === 'test:complete') {
    if (isFile) yield { kind: 'file', file, ok: data.details.passed, tookMs };
    return;
  }
  if (stepNames.some((step) => step === name)) yield { kind: 'step', name, ok: type === 'test:pass', tookMs };
  if (data.skip !== undefined || data.todo !== undefined) yield { kind: 'skip' };
  else if (type === 'test:fail') {
    const { error } = data.details;
    const { failureType } = error as { readonly failureType?: string };
    const reason = failureType === 'hookFailed' ? `${error.message}: ${String(error.cause)}` : error.message;
    if (failureType !== 'subtestsFailed') yield { kind: 'failure', file, line: data.line ?? 1, name, reason };
  } else if (!isFile && data.details.type !== 'suite') yield { kind: 'pass' };
}
