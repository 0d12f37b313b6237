/** Which tests of image/python each tier runs. */
import { relative } from 'node:path';
import type { ScheduledStep } from './schedule.ts';
import type { Tier } from './suites.ts';

/** These tests start kernels, servers or many interpreters, or try many random cases. */
const beyondBasic = ['checkpoint', 'server', 'upstream', 'jobs/test_job_runs.py', 'test_public_names.py', 'versions/test_against_stock.py'];

const coverage = ['--cov', '--cov-report=term:skip-covered'];

const argumentsByTier: Readonly<Record<Tier, readonly string[]>> = {
  basic: ['-m', 'not slow', ...beyondBasic.map((path) => `--ignore=tests/${path}`)],
  ci: ['-m', 'not slow', ...coverage],
  remaining: ['-m', '', ...coverage],
};

/** Returns the step that runs pytest. @param tests a tier, or files and pytest's node ids, relative to the checkout */
export function pytestStep(tests: Tier | readonly string[], report: string): ScheduledStep {
  const selection = typeof tests === 'string' ? argumentsByTier[tests] : ['-m', '', ...tests.map((file) => relative('image/python', file))];
  return {
    name: 'python',
    args: ['test/support/python/run.ts', '--quiet', '--numprocesses=auto', ...selection, '-p', 'support.runner_report'],
    report,
    env: { REGENT_TEST_REPORT: report, COVERAGE_CORE: 'sysmon' },
    mode: 'alone',
  };
}
