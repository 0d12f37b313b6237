import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import {
  chooseSuccessor,
  isSameLeadership,
  mostAdvanced,
  settledLeader,
  unresponsiveLeader,
  type MemberStatus,
} from '../../../../src/domain/etcd/leadership.ts';
import { quorum } from '../../../../src/domain/etcd/membership.ts';
import { law } from '../../../support/laws.ts';

const status = (member: number, leader: number | null, term: number, isLearner = false): MemberStatus => ({
  taskId: `c${member}`,
  memberId: String(1000 + member),
  leaderId: leader === null ? '0' : String(1000 + leader),
  raftTerm: String(term),
  isLearner,
});

/** Valid election histories, in which each member's latest status may come from any term. */
const histories = fc.integer({ min: 3, max: 9 }).chain((voters) =>
  fc.record({
    voters: fc.constant(voters),
    /** The leader of each term; `null` for a term without one. */
    leaders: fc.array(fc.option(fc.nat(voters - 1)), { minLength: 1, maxLength: 6 }),
    firstTerm: fc.constantFrom(1, 9, 99),
    /** The term that each member last reported; `null` if it is unresponsive. */
    reportedTerms: fc.array(fc.option(fc.nat(5)), { minLength: voters, maxLength: voters }),
  }),
);

function statusesOf({
  leaders,
  firstTerm,
  reportedTerms,
}: {
  leaders: readonly (number | null)[];
  firstTerm: number;
  reportedTerms: readonly (number | null)[];
}): readonly MemberStatus[] {
  return reportedTerms.flatMap((at, member) =>
    at === null ? [] : [status(member, leaders[at % leaders.length] ?? null, firstTerm + (at % leaders.length))],
  );
}

describe('the leader', () => {
  law(
    'is reported by a quorum of voters, including itself, in the newest term that has a leader',
    fc.property(histories, (history) => {
      const statuses = statusesOf(history);
      const leader = settledLeader(statuses, history.voters);
      const led = statuses.filter(({ leaderId }) => leaderId !== '0');
      const newest = Math.max(0, ...led.map(({ raftTerm }) => Number(raftTerm)));
      const current = led.filter(({ raftTerm }) => Number(raftTerm) === newest);
      const self = current.find(({ memberId, leaderId }) => memberId === leaderId);
      const expected = self !== undefined && current.length >= quorum(history.voters) ? self : null;
      assert.deepEqual(leader, expected && { taskId: expected.taskId, memberId: expected.memberId, raftTerm: expected.raftTerm });
    }),
  );

  law(
    'does not depend on the order of the responses or on duplicates',
    fc.property(histories, fc.nat(), (history, pick) => {
      const statuses = statusesOf(history);
      const again = statuses[pick % Math.max(1, statuses.length)];
      const leader = settledLeader(statuses, history.voters);
      assert.deepEqual(settledLeader(statuses.toReversed(), history.voters), leader);
      if (again !== undefined) assert.deepEqual(settledLeader([...statuses, again], history.voters)?.memberId, leader?.memberId);
    }),
  );

  law(
    'is unknown if a majority is unresponsive',
    fc.property(histories, (history) => {
      const statuses = statusesOf(history).slice(0, quorum(history.voters) - 1);
      assert.equal(settledLeader(statuses, history.voters), null);
      assert.equal(settledLeader([...statuses, ...statuses], history.voters), null, 'two reports of one member are one voter');
    }),
  );

  test('is not taken from a stale majority if a member reports a leader in a newer term', () => {
    const stale = [status(0, 0, 5), status(1, 0, 5)];
    assert.equal(settledLeader(stale, 3)?.taskId, 'c0');
    assert.equal(settledLeader([...stale, status(2, 2, 6)], 3), null);
    assert.equal(settledLeader([...stale, status(9, 2, 6, true)], 3), null, 'a learner reports the newer term');
    assert.equal(settledLeader([status(0, 0, 5), status(1, 2, 6), status(2, 2, 6)], 3)?.taskId, 'c2');
  });

  test("is not settled while it is still reported with the previous leader's term", () => {
    const statusesFor = (leader: number, term: number, clusterId = '77') =>
      [0, 1, 2].map((k) => ({ ...status(k, leader, term), clusterId }));
    const former = settledLeader(statusesFor(0, 5), 3);
    assert.equal(settledLeader(statusesFor(1, 5), 3, former), null);
    assert.equal(settledLeader(statusesFor(1, 4), 3, former), null, 'a stale response');
    assert.equal(settledLeader(statusesFor(1, 6), 3, former)?.taskId, 'c1');
    assert.equal(settledLeader(statusesFor(0, 5), 3, former)?.taskId, 'c0', 'the leader is unchanged');
    assert.equal(settledLeader(statusesFor(1, 2, '78'), 3, former)?.taskId, 'c1', 'the terms of another cluster start again');
  });

  test('is the same only with the same member and term', () => {
    const leader = (memberId: string, raftTerm: string) => ({ taskId: 'c0', memberId, raftTerm });
    assert.ok(isSameLeadership(leader('1', '5'), leader('1', '5')) && isSameLeadership(null, null));
    assert.ok(!isSameLeadership(leader('1', '5'), leader('1', '6')) && !isSameLeadership(leader('1', '5'), leader('2', '5')));
    assert.ok(!isSameLeadership(null, leader('1', '5')));
  });

  law(
    'is unresponsive, and not settled, if a majority follows a member that does not respond',
    fc.property(histories, (history) => {
      const statuses = statusesOf(history);
      const silent = unresponsiveLeader(statuses, history.voters);
      if (silent === null) return;
      assert.equal(settledLeader(statuses, history.voters), null);
      assert.ok(statuses.every(({ memberId }) => memberId !== silent));
      const newest = Math.max(...statuses.map(({ raftTerm }) => Number(raftTerm)));
      assert.ok(
        statuses.filter(({ leaderId, raftTerm }) => leaderId === silent && Number(raftTerm) === newest).length >= quorum(history.voters),
      );
    }),
  );

  test('that does not respond is identified by its followers, unless they are too few or one has a newer term', () => {
    assert.equal(unresponsiveLeader([status(1, 0, 5), status(2, 0, 5)], 3), '1000');
    assert.equal(unresponsiveLeader([status(0, 0, 5), status(1, 0, 5)], 3), null, 'the leader responds');
    assert.equal(unresponsiveLeader([status(1, 0, 5)], 3), null, 'too few');
    assert.equal(unresponsiveLeader([status(1, 0, 5), status(2, null, 6)], 3), null, 'an election is in progress');
    assert.equal(unresponsiveLeader([status(1, 0, 5), status(2, 0, 5, true)], 3), null, 'a learner has no vote');
  });

  test('terms are compared as numbers: 10 is after 9', () => {
    assert.equal(settledLeader([status(0, 0, 9), status(1, 0, 9), status(2, 2, 10)], 3), null);
    assert.equal(settledLeader([status(0, 0, 10), status(1, 0, 10), status(2, 2, 9)], 3)?.taskId, 'c0');
  });

  test('one member polled at two addresses counts as one vote', () => {
    assert.equal(settledLeader([status(0, 0, 5), { ...status(0, 0, 5), taskId: 'gone' }], 3), null);
  });

  test('learners and members without a leader do not count as votes', () => {
    assert.equal(settledLeader([status(0, 0, 5), status(1, 0, 5, true)], 3), null);
    assert.equal(settledLeader([status(0, 0, 5), status(1, null, 6), status(2, 0, 5)], 3)?.taskId, 'c0');
    assert.equal(settledLeader([], 3), null);
  });
});

test('the most advanced member is the voter with the numerically highest commit index', () => {
  const at = (member: number, raftIndex: string, isLearner = false): MemberStatus => ({ ...status(member, null, 3, isLearner), raftIndex });
  assert.equal(mostAdvanced([at(1, '99'), at(2, '100'), at(3, '9'), at(4, '500', true)])?.taskId, 'c2');
  assert.equal(mostAdvanced([]), undefined);
});

test('the oldest member is chosen as the next leader, unless it lags or is a learner', () => {
  const at = (member: number, raftIndex: string, isLearner = false): MemberStatus => ({ ...status(member, null, 3, isLearner), raftIndex });
  const oldestFirst = ['c9', 'c3', 'c2', 'c1'];
  assert.equal(chooseSuccessor([at(1, '1100'), at(2, '1099'), at(3, '1000')], oldestFirst)?.taskId, 'c3');
  assert.equal(chooseSuccessor([at(1, '1100'), at(2, '1099'), at(3, '999')], oldestFirst)?.taskId, 'c2');
  assert.equal(chooseSuccessor([at(1, '9'), at(2, '9'), at(3, '9', true)], oldestFirst)?.taskId, 'c2');
  // No member has been seen following a leader yet, so their ages are unknown.
  assert.equal(chooseSuccessor([at(1, '9'), at(2, '10')], [])?.taskId, 'c2');
  assert.equal(chooseSuccessor([], oldestFirst), undefined);
});
