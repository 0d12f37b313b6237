// @tags ci
/** The image's reader of etcd's write-ahead log, on the files of a real etcd. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { command } from '../../src/util/process.ts';
import { until } from '../support/deadline.ts';
import { freePort } from '../support/free-ports.ts';
import { provideTestEnvironment } from '../support/python/environment.ts';
import { etcdProgram } from './servers.ts';

const python = await provideTestEnvironment();
const folder = mkdtempSync(join(tmpdir(), 'regent-log-'));
after(() => rmSync(folder, { recursive: true }));

/** Disposal kills it. Its database is not flushed, so only its log has the writes. */
async function startEtcd(name: string, ...flags: string[]) {
  const url = `http://127.0.0.1:${await freePort()}`;
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, '--listen-peer-urls=unix://peer:0'];
  const timing = ['--heartbeat-interval=10', '--election-timeout=100', '--backend-batch-interval=1h'];
  const child = spawn(etcdProgram, [`--data-dir=${name}`, ...urls, ...timing, ...flags], { cwd: folder, stdio: 'ignore' });
  const exited = once(child, 'exit');
  const call = async (method: string, request = {}) => {
    const response = await fetch(`${url}/v3/${method}`, { method: 'POST', body: JSON.stringify(request) });
    assert.ok(response.ok, method);
    return response.json();
  };
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  await until('etcd serves', () => call('kv/range', { key: 'AA==' }).catch(() => null), 30_000).catch(async (error: unknown) => {
    await kill();
    throw error;
  });
  return {
    call,
    put: (key: string, value: string) => call('kv/put', { key: btoa(key), value: btoa(value) }),
    get: async (key: string) => atob((await call('kv/range', { key: btoa(key) })).kvs?.[0].value ?? ''),
    [Symbol.asyncDispose]: kill,
  };
}

function withLog(name: string, code: string): Promise<string> {
  const prelude = `import json, pathlib, sys; from regent_jupyter.etcd import wal; log = wal.Log(pathlib.Path(sys.argv[1]))`;
  return command(python, ['-B', '-c', `${prelude}\n${code}`, join(folder, name, 'member')]);
}

const positionOf = async (name: string) =>
  JSON.parse(await withLog(name, 'p = log.position(); print(json.dumps([str(p.cluster_id), p.term, p.index, [*map(str, p.voters)]]))'));

test("the position is etcd's own, with and without a Raft snapshot, and lists no learner as a voter", async () => {
  for (const count of ['5', '1000']) {
    await using etcd = await startEtcd(count, `--snapshot-count=${count}`);
    await etcd.call('cluster/member/add', { peerURLs: ['http://127.0.0.1:1'], isLearner: true });
    for (let k = 0; k < 20; k += 1) await etcd.put(`key-${k}`, '\0'.repeat(100 * k));
    const { header, raftTerm, raftIndex } = await etcd.call('maintenance/status');
    assert.deepEqual(await positionOf(count), [header.cluster_id, Number(raftTerm), Number(raftIndex), [header.member_id]]);
  }
});

/** Leaves the data of a member that was killed just after it acknowledged a write. */
async function killAfterWrite(name: string): Promise<void> {
  await using etcd = await startEtcd(name);
  await etcd.put('first', 'kept');
  await etcd.put('last', 'x'.repeat(2_000));
}

async function recoveredKeys(name: string): Promise<number[]> {
  await using etcd = await startEtcd(name, '--force-new-cluster');
  return [(await etcd.get('first')).length, (await etcd.get('last')).length];
}

/** Overwrites the log's only file with zeros from an offset on, as a power cut may. */
function erase(name: string, offsetIn: (log: Buffer) => number, bytes?: number): void {
  const wal = join(folder, name, 'member/wal');
  const file = join(
    wal,
    readdirSync(wal).find((entry) => entry.endsWith('.wal')),
  );
  const log = readFileSync(file).subarray(0, 1 << 16);
  writeFileSync(file, log.fill(0, offsetIn(log), bytes === undefined ? undefined : offsetIn(log) + bytes));
}

test('an acknowledged write whose commit was not synced survives a forced new cluster', async () => {
  await killAfterWrite('killed');
  const lastEntryEnd =
    'segment = next(log._segments()); print(min([end for end in segment._offsets[wal.HARD_STATE] if end > segment._offsets[wal.ENTRY][-1]] or [segment.end]))';
  const end = Number(await withLog('killed', lastEntryEnd));
  erase('killed', () => end);
  cpSync(join(folder, 'killed'), join(folder, 'untouched'), { recursive: true });
  assert.deepEqual(await recoveredKeys('untouched'), [4, 0], 'etcd alone discards it');
  await withLog('killed', 'log.commit_all()');
  assert.deepEqual(await recoveredKeys('killed'), [4, 2_000]);
});

test('a torn last entry is not counted, and the entries before it are recovered', async () => {
  await killAfterWrite('torn');
  const [, , index] = await positionOf('torn');
  erase('torn', (log) => Math.ceil(log.indexOf('xxxx') / 512) * 512, 512);
  assert.equal((await positionOf('torn'))[2], index - 1);
  await withLog('torn', 'log.commit_all()');
  assert.deepEqual(await recoveredKeys('torn'), [4, 0]);
});
