/** CI has a time budget. `./regent test --full` adds the slow cases. */
import { test, type TestFn, type TestOptions } from 'node:test';

export const isFullRun = process.env['REGENT_TEST_FULL'] === '1';

type DeclareTest = (name: string, ...rest: [TestFn] | [TestOptions, TestFn]) => unknown;

/** Declares a test of the full run. No other test may depend on its effects. A wrapper would be reported as the place of each failure. */
export const slowTest: DeclareTest = isFullRun ? (test as DeclareTest) : () => {};
