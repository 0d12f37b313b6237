// @tags portable
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { takeFinalSnapshot } from '../../../../src/modes/local/final-snapshot/final-snapshot.ts';
import type { Members } from '../../../../src/modes/local/final-snapshot/members.ts';
import type { MemberProgress, Survey } from '../../../../src/domain/etcd/snapshot-source.ts';

const member = (id: string, revision: bigint, term = 2n): MemberProgress => ({ id, revision, term, isLeader: false });
const leader = (id: string, revision: bigint, term = 2n): MemberProgress => ({ id, revision, term, isLeader: true });
const survey = (responding: readonly MemberProgress[], ...unresponsive: string[]): Survey => ({ responding, unresponsive });

let wasComplete: boolean;

/** The steps that are taken if the members report these surveys in turn. The last one repeats. */
const stepsFor = (...surveys: Survey[]): Promise<readonly string[]> => stepsWith([], surveys);

/** @param listings the newest snapshot's revision in each listing after the writes have stopped; `own:` marks the saved file */
async function stepsWith(listings: string[], surveys: Survey[]): Promise<readonly string[]> {
  const steps: string[] = [];
  const record = (step: string): Promise<void> => Promise.resolve(void steps.push(step));
  const members: Members = {
    survey: () => Promise.resolve((surveys.length > 1 ? surveys.shift() : surveys[0]) ?? assert.fail()),
    wake: (ids) => record(`wake ${ids.join()}`),
    stopJupyter: () => record('stop Jupyter'),
    cancelSnapshots: () =>
      Promise.resolve(
        listings.splice(0, 1).map((file) => ({ file, revision: file.replace('own:', ''), takenAt: '', bytes: 0, isFormer: false })),
      ),
    async save(sources) {
      await record(`save ${sources.map(({ id }) => id).join()}`);
      const file = listings.find((listed) => listed.startsWith('own:')) ?? null;
      return { revision: sources[0]?.revision ?? assert.fail(), snapshots: [], file };
    },
  };
  const { isComplete } = await takeFinalSnapshot(members, () => record('stop writes'));
  wasComplete = isComplete;
  return steps;
}

describe('the final snapshot', () => {
  test('is saved once if nothing is written meanwhile, and does not wait for a follower', async () => {
    assert.deepEqual(await stepsFor(survey([member('a', 5n), leader('b', 5n)], 'c')), ['save b,a', 'stop writes']);
  });

  test('may lack the writes of dead members if no member leads', async () => {
    await stepsFor(survey([member('a', 5n)]));
    assert.equal(wasComplete, false);
    await stepsFor(survey([leader('a', 5n)]));
    assert.equal(wasComplete, true);
  });

  test('is skipped if etcd never started', async () => {
    assert.deepEqual(await stepsFor(survey([])), []);
  });

  test('is saved again after a write, only from members that have it', async () => {
    const steps = await stepsFor(survey([leader('a', 9n), member('b', 9n)]), survey([member('a', 9n), member('b', 10n)]));
    assert.deepEqual(steps, ['save a,b', 'stop writes', 'save b']);
  });

  test("is saved again if the daemon's snapshot of an earlier revision has finished after it", async () => {
    assert.deepEqual(await stepsWith(['4', '5'], [survey([leader('a', 5n)])]), ['save a', 'stop writes', 'save a']);
    assert.deepEqual(await stepsWith(['5'], [survey([leader('a', 5n)])]), ['save a', 'stop writes']);
  });

  test("is accepted although its file has a lower revision than the member's: etcd is empty, or a last delete was compacted", async () => {
    assert.deepEqual(await stepsWith(['own:0', 'own:0', 'own:0'], [survey([leader('a', 1n)])]), ['save a', 'stop writes']);
    assert.deepEqual(await stepsWith(['8', 'own:3', 'own:3'], [survey([leader('a', 9n)])]), ['save a', 'stop writes', 'save a']);
  });

  test('ignores the higher revision of a member that a forced new cluster left behind', async () => {
    const stale = member('b', 900n);
    assert.deepEqual(await stepsFor(survey([leader('a', 7n, 3n), stale]), survey([member('a', 7n, 3n), stale])), ['save a', 'stop writes']);
  });

  test('wakes unresponsive members if there is no leader', async () => {
    const steps = await stepsFor(survey([member('a', 5n)], 'b'), survey([member('a', 5n), member('b', 6n)]));
    assert.deepEqual(steps, ['wake b', 'save b,a', 'stop writes']);
  });

  test('fails if the leader stops responding before its last revision is known', async () => {
    await assert.rejects(stepsFor(survey([leader('a', 5n), member('b', 5n)]), survey([member('b', 5n)], 'a')), /may hold newer keys/);
  });

  test('fails if the revision never settles', async () => {
    await assert.rejects(stepsFor(...[1n, 2n, 3n, 4n].map((revision) => survey([leader('a', revision)]))), /keeps writing/);
  });
});
