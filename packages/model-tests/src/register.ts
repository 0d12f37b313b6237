/** Registers cases with a test runner. Their failures are located in the user's test, because a line of this package would not help. */
import { test as testOfNode, type TestContext } from 'node:test';
import { getCallSites } from 'node:util';
import { compileFunction } from 'node:vm';
import type { Case } from './cases.ts';

/** The signature of `test` in vitest, Jest and Bun. */
export type Register = (name: string, run: () => void, timeoutMs: number) => unknown;

/** The search of a large statechart exceeds the 5 s default timeout of many runners. */
const timeoutMs = 600_000;
const ownFolder = new URL('.', import.meta.url);
const frame = /^\s+at .*:\d+:\d+\)?$/;
const testFile = /\.(test|spec)\.\w+(:|$)/;

export function register(cases: readonly Case[], test: Register | undefined): void {
  // Those runners would pass the file without noticing a failure in node:test.
  // oxlint-disable-next-line no-restricted-globals -- no clock is read
  if (test === undefined && ['__vitest_worker__', Symbol.for('jest-native-promise')].some((key) => key in globalThis))
    throw new TypeError("under Vitest or Jest, pass the runner's `test` as an option");
  const callers = userFramesOf(new Error());
  const declared = callers.slice(
    Math.max(
      0,
      callers.findIndex((line) => testFile.test(line)),
    ),
  );
  for (const { name, run } of cases) {
    const located: Case['run'] = (output) => {
      try {
        run(output);
      } catch (error) {
        if (error instanceof Error) error.stack = [String(error), ...userFramesOf(error), ...declared].join('\n');
        throw error;
      }
    };
    // oxlint-disable-next-line no-console -- other runners show a test's console output
    if (test !== undefined) test(name, () => located({ info: () => {}, warn: (line) => console.warn(line) }), timeoutMs);
    else testAtCaller(name, (context) => located({ info: (line) => context.diagnostic(line), warn: (line) => context.diagnostic(line) }));
  }
}

const isUserCode = (place: string): boolean =>
  !/node_modules|\bnode:/.test(place) && !place.includes(ownFolder.href) && !place.includes(decodeURIComponent(ownFolder.pathname));

function userFramesOf({ stack = '' }: Error): readonly string[] {
  return stack.split('\n').filter((line) => frame.test(line) && isUserCode(line));
}

/** node:test locates a test at the caller of `test`, so the call is compiled at the position of the user's own call. */
function testAtCaller(name: string, run: (context: TestContext) => void): void {
  const sites = getCallSites(10, { sourceMap: false }).filter(({ scriptName }) => scriptName !== '' && isUserCode(scriptName));
  const site = sites.find(({ scriptName }) => testFile.test(scriptName)) ?? sites[0];
  compileFunction('test(name, run)', ['test', 'name', 'run'], {
    filename: site?.scriptName ?? '',
    lineOffset: (site?.lineNumber ?? 1) - 1,
    columnOffset: (site?.columnNumber ?? 1) - 1,
  })(testOfNode, name, run);
}
