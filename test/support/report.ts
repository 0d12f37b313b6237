/** Assertions about the text of `regent report`. */
import assert from 'node:assert/strict';

/** The lines under "Missing:". */
export const missingFrom = (report: string): string => /^Missing:\n([^]*?)\n\n/m.exec(report)?.[1] ?? '';

export function assertSections(report: string, expected: Readonly<Record<string, RegExp>>): void {
  for (const [title, pattern] of Object.entries(expected))
    assert.match(report.split(`===== ${title} =====\n`)[1]?.split('\n===== ')[0] ?? missingFrom(report), pattern, title);
}

/** The sections that a cluster with a responding daemon has in every mode. */
export const assertRunning = (report: string): void =>
  assertSections(report, {
    versions: /^Regent +\d/,
    status: /^Cluster /,
    events: /^\d{4}-.*"code":/,
    history: /^(No failover|TIME )/,
    settings: /^name +\w+$/m,
    doctor: /^ok /m,
    'daemon log': /"event":"decision"/,
  });
