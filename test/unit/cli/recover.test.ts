/** `recover`, against a daemon that has lost its quorum. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { recover } from '../../../src/cli/commands/recover.ts';
import { UsageError } from '../../../src/domain/errors.ts';
import type { QuorumLoss } from '../../../src/domain/etcd/quorum-advice.ts';
import { createEvent, type RegentEvent } from '../../../src/domain/events/catalog.ts';
import type { Output } from '../../../src/util/output.ts';

const lostStatus = {
  name: 'ops',
  tags: ['quorumLost', 'awaitingOperator'],
  containers: [1, 2].map((k) => ({ name: `ops-${k}`, taskId: `task-${k}`, agent: `host${k}` })),
  snapshots: [{ file: 'a.db', revision: '40', takenAt: new Date(Date.now() - 300_000).toISOString(), bytes: 1 }],
  decisions: [],
  waitingFor: [],
  electionTimes: {},
};

async function dryRun(
  quorumLoss: QuorumLoss | undefined,
  options: { readonly from?: string; readonly snapshot?: string } = {},
  overrides: object = {},
): Promise<string> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-recover-'));
  const socket = join(folder.path, 'socket');
  const status = { ...lostStatus, quorumLoss, ...overrides };
  const methods = new Set<string | undefined>();
  await using server = createServer(({ method }, response) => {
    methods.add(method);
    response.end(JSON.stringify(status));
  });
  await once(server.listen(socket), 'listening');
  const error = await recover({ socket, ...options }, {} as Output).catch((thrown: unknown) => thrown);
  assert.ok(error instanceof UsageError, String(error));
  assert.deepEqual([...methods], ['GET']);
  return error.message;
}

const withSurvivor: QuorumLoss = { survivor: 'task-1', revision: '42', hostsToKeepOff: ['host3', 'host4'] };

test('the dry run names the survivor, its revision, the age of the snapshot and the hosts to keep off', async () => {
  const text = await dryRun(withSurvivor);
  assert.match(text, /from ops-1 on host1, at revision 42\./);
  assert.match(text, /snapshot has revision 40 and is 5 min old/);
  assert.match(text, /Keep host3 and host4 off/);
});

test('the manual shows the dry run as it is printed', async () => {
  const containers = [{ name: 'regent-1', taskId: 'task-1', agent: 'agent3' }];
  const text = await dryRun({ ...withSurvivor, hostsToKeepOff: ['agent1', 'agent2'] }, {}, { containers });
  const manual = readFileSync(join(import.meta.dirname, '../../../docs/reference/fault-tolerance.md'), 'utf8');
  assert.equal(/The dry run prints:\n\n```text\nregent: ([^]*?)\n {2}To proceed/.exec(manual)?.[1], text);
});

test('the dry run does not attribute the best revision to another survivor', async () => {
  assert.match(await dryRun(withSurvivor, { from: 'ops-2' }), /from ops-2 on host2\. .*\nops-1 may have later writes/);
});

test('the dry run names the members that may be ahead of the survivor', async () => {
  assert.match(await dryRun({ ...withSurvivor, possiblyAhead: ['task-2'] }), /\nops-2 may have later writes.*--from/);
  assert.doesNotMatch(await dryRun(withSurvivor), /later writes/);
});

test('the dry run does not announce a recovery from a learner, which --yes would refuse', async () => {
  const containers = [{ name: 'ops-2', taskId: 'task-2', agent: 'host2', etcdMember: 'learner' }];
  assert.match(await dryRun(withSurvivor, { from: 'ops-2' }, { containers }), /^--from: ops-2 is a learner/);
});

test('without a survivor, the dry run says that the snapshot is used', async () => {
  assert.match(await dryRun({ survivor: null, hostsToKeepOff: ['host1'] }), /^No voter responds.*newest snapshot.*marked gone/);
});

test('the dry run says how to restore a snapshot that is ahead of the survivor', async () => {
  assert.match(await dryRun({ ...withSurvivor, revision: '39' }), /`\.\/regent recover --snapshot a\.db --yes`/);
  assert.doesNotMatch(await dryRun(withSurvivor), /--snapshot/);
});

test('"newest" points to the previous etcd cluster while it selects the first snapshot of the current one', async () => {
  const restore = (...files: string[]): Promise<string> => {
    const snapshots = files.map((file) => ({ file, revision: '1', takenAt: '', bytes: 1, isFormer: file === 'old.db' }));
    return dryRun(undefined, { snapshot: 'newest' }, { tags: ['membershipComplete'], snapshots });
  };
  assert.match(await restore('first.db', 'old.db'), /`\.\/regent recover --snapshot old\.db --yes`/);
  assert.doesNotMatch(await restore('second.db', 'first.db', 'old.db'), /old\.db/);
});

/** Runs `recover --yes --from ops-2` against a daemon whose log has this event only until the members have joined. */
async function recoverFromSecond(result: RegentEvent): Promise<string> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-recover-'));
  const socket = join(folder.path, 'socket');
  const lost = { ...lostStatus, quorumLoss: withSurvivor };
  let pending = [];
  let status = lost;
  await using server = createServer(({ method }, response) => {
    if (method === 'GET') status = pending.shift() ?? status;
    else
      pending = [
        { ...lost, decisions: [{ atMs: 9, ...result }] },
        { ...lost, tags: ['membershipComplete'], whole: true },
      ];
    response.end(JSON.stringify(method === 'GET' ? status : { isTaken: true }));
  });
  await once(server.listen(socket), 'listening');
  let text = '';
  await recover({ socket, from: 'ops-2', yes: true }, { quiet: true, out: (part) => (text += part) } as Output);
  return text;
}

test('--yes prints its plan, and confirms only that one', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-recover-'));
  const socket = join(folder.path, 'socket');
  const orders: Promise<unknown>[] = [];
  await using server = createServer((request, response) => {
    if (request.method === 'POST') orders.push(json(request));
    const status = { ...lostStatus, ...(orders.length === 0 ? { quorumLoss: withSurvivor } : { tags: ['membershipComplete'] }) };
    response.end(JSON.stringify(request.method === 'GET' ? status : { isTaken: true }));
  });
  await once(server.listen(socket), 'listening');
  let text = '';
  await recover({ socket, yes: true }, { err: (part) => (text += part), out: () => undefined } as Output);
  assert.ok(text.startsWith(await dryRun(withSurvivor)));
  assert.deepEqual(await Promise.all(orders), [{ type: 'etcd.recover', taskId: null, shown: { survivor: 'task-1', possiblyAhead: [] } }]);
});

test('--from fails if another command or the policy has recovered etcd from a different survivor', async () => {
  for (const code of ['quorum.recovered', 'quorum.forced'] as const) {
    assert.match(await recoverFromSecond(createEvent(code, { taskId: 'task-2', revision: '7' })), /from task-2 \(ops-2\) at revision 7/);
    await assert.rejects(recoverFromSecond(createEvent(code, { taskId: 'task-1', revision: '7' })), {
      code: 'REGENT_NOT_DONE',
      message: /took precedence, so task-2 was not used.*from task-1 at revision 7/,
    });
  }
});
