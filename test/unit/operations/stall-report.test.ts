import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createEvent } from '../../../src/domain/events/catalog.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';
import { untilMoved } from '../../../src/operations/kernel-wait.ts';
import { stallMs, stallReporter } from '../../../src/operations/stall-report.ts';
import type { Output } from '../../../src/util/output.ts';

const failed = (reason: string, atMs: number): object => ({ ...createEvent('leader.transfer_failed', { reason }), atMs });
const killWait = 'lab-1 waits for Mesos to confirm the kill';

test('a drain names each lasting wait and each new setback once, and no brief wait', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const polls = [
    { waitingFor: ['brief', killWait], decisions: [failed('from before the command', 1)] },
    { waitingFor: [killWait], decisions: [failed('from before the command', 1)] },
    { waitingFor: ['brief', killWait], decisions: [failed('no voter responds', 2)] },
    { waitingFor: [], decisions: [failed('no voter responds', 3)], whole: true },
  ].map((fields) => ({ containers: [], ...fields }) as unknown as ClusterStatus);
  const until = async (isDone: (status: ClusterStatus) => boolean): Promise<ClusterStatus> =>
    polls.find((status) => ((nowMs += stallMs), isDone(status))) ?? assert.fail('no status is left');
  const lines: string[] = [];
  await untilMoved({ until }, Infinity, { quiet: false, err: (line: string) => void lines.push(line) } as Output)(({ whole }) => whole);
  assert.equal(lines.length, 2, lines.join(''));
  assert.equal(lines[0], `  ${killWait}\n`);
  assert.match(lines[1] ?? '', /^regent: warning: .*no voter responds/);
});

test('the advice for a wait is printed only once the wait is too long for a healthy replacement', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const lines: string[] = [];
  const report = stallReporter({ quiet: false, err: (line: string) => void lines.push(line) } as Output);
  const status = { containers: [], decisions: [], waitingFor: ['lab-s1-g23-i2 waits for an offer. Check the agents.'] };
  const pollUntil = (endMs: number): void => {
    for (; nowMs < endMs; nowMs += 1_000) report(status as unknown as ClusterStatus);
  };
  pollUntil(20_000);
  assert.deepEqual(lines, ['  s1-i2 waits for an offer\n']);
  pollUntil(90_000);
  assert.deepEqual(lines.slice(1), ['  s1-i2 waits for an offer. Check the agents.\n']);
});
