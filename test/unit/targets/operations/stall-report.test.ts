import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createEvent } from '../../../../src/domain/events/catalog.ts';
import type { ClusterStatus } from '../../../../src/domain/monitoring/status.ts';
import { untilMoved } from '../../../../src/targets/operations/kernel-wait.ts';
import { stallMs } from '../../../../src/targets/operations/stall-report.ts';
import type { Output } from '../../../../src/util/output.ts';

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
