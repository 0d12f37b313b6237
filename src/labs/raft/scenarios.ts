/** The named Raft scenarios. Tests assert what each one shows. */
import { beat, deliver, deliverAll, dropAll, happens, timer, type Scenario, type Wanted } from '../engine/scenario.ts';
import { raftLab } from './lab.ts';
import type { RaftGhost } from './properties.ts';

const timeout = (node: string): Wanted => timer(node, 'electionTimeout');
const heartbeat = (node: string): Wanted => timer(node, 'heartbeat');
const crash = (node: string): Wanted => happens(node, { type: 'crash' });
const restart = (node: string): Wanted => happens(node, { type: 'restart' });
const command = (node: string, value: string): Wanted => happens(node, { type: 'command', value });
const to = (node: string): Wanted => deliverAll({ to: node });
const lost = (from: string, node: string): Wanted => dropAll({ from, to: node });
/** Delivers the candidate's vote requests to these nodes, then their responses. */
const elected = (candidate: string, ...voters: string[]): readonly Wanted[] => [
  ...voters.map((voter) => deliver('requestVote', candidate, voter)),
  ...voters.map((voter) => deliver('vote', voter, candidate)),
];
/** Delivers the leader's oldest in-flight `appendEntries` to each follower, then the response. */
const replicated = (leader: string, ...followers: string[]): readonly Wanted[] =>
  followers.flatMap((follower) => [deliver('appendEntries', leader, follower), deliver('appended', follower, leader)]);

const election: Scenario<RaftGhost> = {
  name: 'election',
  about: 'Three nodes elect a leader, lose it, elect another one, and get through a split vote.',
  lab: raftLab(),
  beginning: 'A, B and C are followers in term 0; each waits for its election timer.',
  beats: [
    beat("C's timer expires first: C is a candidate in term 1, votes for itself and asks A and B.", timeout('C')),
    beat('A and B vote for C.', deliver('requestVote', 'C', 'A'), deliver('requestVote', 'C', 'B')),
    beat('C has the majority: it leads term 1 and sends heartbeats.', deliver('vote', 'A', 'C'), deliver('vote', 'B', 'C')),
    beat('The heartbeats reset the election timers of A and B; both respond.', replicated('C', 'A', 'B')),
    beat('C crashes. Without heartbeats, the timers of A and B run down.', crash('C')),
    beat("B's timer expires: B is a candidate in term 2.", timeout('B')),
    beat(
      'B leads term 2 with the vote of A. C restarts and follows in term 2.',
      deliver('requestVote', 'B', 'C'),
      elected('B', 'A'),
      restart('C'),
      replicated('B', 'A', 'C'),
    ),
    beat(
      'B crashes; A and C stand at once, and the vote is split: term 3 has no leader. The new timers differ, and A leads term 4.',
      crash('B'),
      timeout('A'),
      timeout('C'),
      deliver('requestVote', 'A', 'C'),
      deliver('requestVote', 'C', 'A'),
      deliver('vote', 'C', 'A'),
      deliver('vote', 'A', 'C'),
      timeout('A'),
      elected('A', 'C'),
    ),
  ],
};

const entry = (value: string, term: number) => ({ value, term });

const logRepair: Scenario<RaftGhost> = {
  name: 'log-repair',
  about: "A new leader repairs the followers' logs: it backtracks to the last match and replaces conflicting entries.",
  lab: raftLab({
    disks: {
      A: { term: 3, votedFor: null, log: [entry('x1', 1), entry('x2', 1), entry('x3', 3)] },
      B: { term: 2, votedFor: null, log: [entry('x1', 1), entry('y2', 2), entry('y3', 2)] },
      C: { term: 3, votedFor: null, log: [entry('x1', 1)] },
    },
  }),
  beginning: 'A has entries of terms 1 and 3. B has two of term 2 that were never committed. C lacks two.',
  beats: [
    beat('A leads term 4: its last entry is of a later term than those of B and C.', timeout('A'), elected('A', 'B', 'C')),
    beat('B and C do not have the entry before: they refuse, and A goes one entry back for each.', replicated('A', 'B', 'C')),
    beat('Again for both: the entries at 2 are not there, or of another term.', replicated('A', 'B', 'C')),
    beat('All agree on entry 1: B truncates its conflicting entries, and C appends the missing ones.', replicated('A', 'B', 'C')),
    beat(
      'A commits nothing yet: all three hold entries of earlier terms only. A command of term 4 commits them with itself.',
      command('A', 'x4'),
      replicated('A', 'B', 'C'),
    ),
    beat('The next heartbeat tells B and C what is committed.', heartbeat('A'), replicated('A', 'B', 'C')),
  ],
};

const five = ['S1', 'S2', 'S3', 'S4', 'S5'];
const begun = { term: 1, votedFor: null, log: [entry('x', 1)] };

const figureEight: Scenario<RaftGhost> = {
  name: 'figure-8',
  about: 'Why a leader does not commit an entry of an earlier term by counting (figure 8 of the paper).',
  lab: raftLab({ ids: five, disks: Object.fromEntries(five.map((id) => [id, begun])) }),
  beginning: 'Five nodes share entry 1 of term 1.',
  beats: [
    beat(
      '(a) S1 leads term 2 and has its entry 2 only on itself and S2.',
      timeout('S1'),
      elected('S1', 'S2', 'S3'),
      dropAll({ from: 'S1' }),
      command('S1', 'a'),
      deliver('appendEntries', 'S1', 'S2'),
      dropAll({}),
    ),
    beat(
      '(b) S1 crashes. S5 leads term 3 with the votes of S3 and S4, and writes another entry 2 on itself alone.',
      crash('S1'),
      // The vote requests of its first attempt, in term 2, are lost.
      timeout('S5'),
      dropAll({}),
      timeout('S5'),
      deliver('requestVote', 'S5', 'S3'),
      deliver('requestVote', 'S5', 'S4'),
      deliver('vote', 'S3', 'S5'),
      deliver('vote', 'S4', 'S5'),
      dropAll({}),
      command('S5', 'b'),
      dropAll({}),
    ),
    beat(
      '(c) S5 crashes. S1 restarts, leads term 4 and replicates its old entry to S3: three of five hold it, and it is not committed.',
      crash('S5'),
      restart('S1'),
      timeout('S1'),
      // S3 and S4 have already voted in term 3, so S1's first attempt fails and it needs term 4.
      deliver('requestVote', 'S1', 'S3'),
      deliver('vote', 'S3', 'S1'),
      dropAll({}),
      timeout('S1'),
      deliver('requestVote', 'S1', 'S2'),
      deliver('requestVote', 'S1', 'S3'),
      deliver('vote', 'S2', 'S1'),
      deliver('vote', 'S3', 'S1'),
      replicated('S1', 'S2'),
      deliver('appendEntries', 'S1', 'S3'),
      deliver('appended', 'S3', 'S1'),
      deliver('appendEntries', 'S1', 'S3'),
      deliver('appended', 'S3', 'S1'),
      dropAll({}),
    ),
    beat(
      '(d) S1 crashes. S5 restarts, leads term 5 with S2, S3 and S4 and replaces entry 2 everywhere: ' +
        'had it been committed in (c), it would be lost now.',
      crash('S1'),
      restart('S5'),
      timeout('S5'),
      deliver('requestVote', 'S5', 'S2'),
      deliver('vote', 'S2', 'S5'),
      dropAll({}),
      timeout('S5'),
      ['S2', 'S3', 'S4'].map((id) => deliver('requestVote', 'S5', id)),
      ['S2', 'S3', 'S4'].map((id) => deliver('vote', id, 'S5')),
      [1, 2].map(() => replicated('S5', 'S2', 'S3', 'S4')).flat(),
    ),
  ],
};

/** The other outcome of figure 8: after (c), an entry of the leader's own term reaches a majority. */
const figureEightOwnTerm: Scenario<RaftGhost> = {
  ...figureEight,
  name: 'figure-8-e',
  about: 'The other outcome of figure 8: an entry of its own term commits the earlier one with it, and no later leader can replace them.',
  beats: [
    ...figureEight.beats.slice(0, 3),
    beat(
      '(e) S1 also replicates an entry of term 4 to S2 and S3: it is committed, and entry 2 with it.',
      command('S1', 'c'),
      replicated('S1', 'S2', 'S3'),
      dropAll({}),
    ),
    beat(
      'S1 crashes, and S5 restarts. S2 and S3 refuse it their votes, since its log is behind: it cannot lead.',
      crash('S1'),
      restart('S5'),
      timeout('S5'),
      dropAll({}),
      timeout('S5'),
      elected('S5', 'S2', 'S3', 'S4'),
    ),
  ],
};

const partition: Scenario<RaftGhost> = {
  name: 'partition',
  about: 'A partitioned leader cannot commit. The others elect a new one, which overwrites its uncommitted entries.',
  lab: raftLab(),
  beginning: 'A, B and C are followers.',
  beats: [
    beat('A leads term 1.', timeout('A'), elected('A', 'B', 'C'), replicated('A', 'B', 'C')),
    beat('A is partitioned. A command reaches it; it cannot be committed.', command('A', 'x'), lost('A', 'B'), lost('A', 'C')),
    beat('B receives no heartbeat and leads term 2 with the vote of C.', timeout('B'), elected('B', 'C'), lost('B', 'A')),
    beat('A command at B is committed by B and C.', command('B', 'y'), deliverAll({ from: 'B', to: 'C' }), to('B'), lost('B', 'A')),
    beat('The network heals. A sees term 2, follows, and takes the entry of B in place of its own.', heartbeat('B'), replicated('B', 'A')),
  ],
};

const preVote: Scenario<RaftGhost> = {
  name: 'pre-vote',
  about: 'With pre-vote, a partitioned node does not disrupt the leader when it returns.',
  lab: raftLab({ preVote: true }),
  beginning: 'A, B and C are followers.',
  beats: [
    beat(
      'A asks first whether it would be elected. B would vote for it, so A stands, and leads term 1.',
      timeout('A'),
      deliver('requestPreVote', 'A', 'B'),
      deliver('preVote', 'B', 'A'),
      elected('A', 'B', 'C'),
      replicated('A', 'B', 'C'),
    ),
    beat(
      'C is partitioned. Its timer expires three times: its term stays 1.',
      timeout('C'),
      lost('C', 'A'),
      lost('C', 'B'),
      timeout('C'),
      timeout('C'),
    ),
    beat(
      'The network heals. A and B have a leader, so they refuse C; no term has risen.',
      to('A'),
      to('B'),
      deliverAll({ type: 'preVote', to: 'C' }),
    ),
    beat('The next heartbeat makes C a follower again. A has led all the time.', heartbeat('A'), deliver('appendEntries', 'A', 'C')),
  ],
};

export const raftScenarios: readonly Scenario<RaftGhost>[] = [election, logRepair, figureEight, figureEightOwnTerm, partition, preVote];
