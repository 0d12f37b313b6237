import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { clusterIn } from '../../../src/inspector/facts.ts';
import { openRecording } from '#inspector/recording.ts';
import { drawSchedule } from './schedule.ts';
import { recordSchedule } from './record.ts';

test('a simulation run is recorded for the inspector, with its statecharts, events and faults', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-recording-'));
  try {
    const schedule = drawSchedule({ seed: 9, size: 3, rounds: 1, strikes: 3, among: ['kill-leader', 'kill-daemon'] });
    await recordSchedule(schedule, join(folder, 'nine.inspector.jsonl.gz'));
    const feed = await openRecording(join(folder, 'nine.inspector.jsonl.gz'));
    assert.equal(feed.seed, '9');
    assert.ok([...feed.definitions()].some(({ machineId }) => machineId === 'container'));
    const sentences = feed.state.decisions.map(({ sentence }) => sentence);
    assert.ok(sentences.includes('fault: all faults are over'), sentences.join('\n'));
    assert.ok(feed.state.atMs > 200_000, 'in virtual time');
    assert.equal(clusterIn(feed.state)?.whole, false, 'every run ends with a teardown');
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
