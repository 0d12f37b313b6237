/** Before and during an upgrade, this command reads the status of an earlier release's daemon. See the fixture's README. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { statusText } from '../../../src/cli/status-text.ts';

function textOf(file: string): string {
  const status = JSON.parse(readFileSync(join(import.meta.dirname, '../../fixtures/cluster-0.7.0', file), 'utf8'));
  return statusText({ ...status, status, imageMade: new Date(status.imageMade) }, false);
}

test('a healthy cluster of 0.7.0 is shown with its leader, its states and its refused notifications', () => {
  const text = textOf('status-healthy.json');
  assert.match(text, /^Cluster +r070: serving, with problems\n.*\nLeader +r070-0 on agent1\n\nProblems:\n(  - cannot send .*\n){2}\n/);
  assert.match(text, /^r070-0 +hosting jupyter +agent1 .*\nr070-1 +follower +agent3 .*\nr070-2 +follower +agent2 /m);
});

test('a quorum loss of 0.7.0 is shown with the command that recovers it', () => {
  const text = textOf('status-quorum-loss.json');
  assert.match(text, /^Cluster +r070: unavailable\n.*\nLeader +none\n\nProblems:\n  - etcd has lost its quorum\..*recover --name r070`/);
  assert.match(text, /^r070-0 +follower +agent1 .*\n- +waiting for turn +agent3 .*\n- +waiting for turn +agent2 /m);
});
