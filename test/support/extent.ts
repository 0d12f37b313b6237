/** CI has a time budget. `./regent test --full` adds the slow cases. */
import { test, type TestFn, type TestOptions } from 'node:test';

export const isFullRun = process.env['REGENT_TEST_FULL'] === '1';

/** A test of the full run. No other test may depend on its effects. */
export function slowTest(name: string, ...rest: [TestFn] | [TestOptions, TestFn]): void {
  if (isFullRun) test(name, rest.length === 2 ? rest[0] : {}, rest.length === 2 ? rest[1] : rest[0]);
}
