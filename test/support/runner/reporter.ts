/** A reporter for Node's test runner that writes one JSON line for each finished file and each failed test. */
import { relative, resolve } from 'node:path';
import type { TestEvent } from 'node:test/reporters';

/** Paths are relative to the working directory. */
export type TestRecord =
  | { readonly kind: 'file'; readonly file: string; readonly tookMs: number }
  | { readonly kind: 'failure'; readonly file: string; readonly line: number; readonly name: string; readonly reason: string };

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const event of events) {
    const record = recordOf(event);
    if (record !== null) yield `${JSON.stringify(record)}\n`;
  }
}

function recordOf({ type, data }: TestEvent): TestRecord | null {
  if ((type !== 'test:complete' && type !== 'test:fail') || data.file === undefined) return null;
  const file = relative('.', data.file);
  // Node represents a file as a test that is named after its path.
  if (type === 'test:complete') return resolve(data.name) === data.file ? { kind: 'file', file, tookMs: data.details.duration_ms } : null;
  const { failureType } = data.details.error as { readonly failureType?: string };
  if (failureType === 'subtestsFailed' || data.todo !== undefined) return null;
  return { kind: 'failure', file, line: data.line ?? 1, name: data.name, reason: data.details.error.message };
}
