/** A reporter for node:test that prints one `Result` per line, as soon as a test has finished. */
import type { TestEvent } from 'node:test/reporters';

export interface Result {
  readonly test: string;
  /** `crashed`: the file did not load, a hook failed, or an error went unhandled. */
  readonly outcome: 'passed' | 'failed' | 'timed out' | 'crashed';
}

/** Tells results from what the tests print themselves. */
export const marker = 'REGENT_RESULT ';

const outcomes: Readonly<Record<string, Result['outcome'] | null>> = {
  testCodeFailure: 'failed',
  testTimeoutFailure: 'timed out',
  // These follow from another test's failure.
  subtestsFailed: null,
  cancelledByParent: null,
};

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const { type, data } of events) {
    if (type !== 'test:complete' || data.skip !== undefined || data.todo !== undefined) continue;
    const { passed, error, type: kind } = data.details;
    if (passed && kind === 'suite') continue;
    let outcome = passed ? 'passed' : outcomes[(error as { failureType?: string } | undefined)?.failureType ?? ''];
    if (outcome === null) continue;
    // The runner reports a file that does not load as a failed test of that name.
    if (outcome === undefined || (outcome === 'failed' && (kind === 'suite' || data.name.endsWith('.test.ts')))) outcome = 'crashed';
    yield `\n${marker}${JSON.stringify({ test: data.name, outcome } satisfies Result)}\n`;
  }
}
