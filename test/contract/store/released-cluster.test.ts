/** Opens what a cluster of 0.5.0 stored, and compares it with what that release reported. See the fixture's README. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createEtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import { LoginStore } from '../../../src/adapters/clients/login-store.ts';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { loginKeyOf } from '../../../src/adapters/store/login-key.ts';
import { IncidentArchive } from '../../../src/daemon/incidents/archive.ts';
import { replayOf } from '../../../src/daemon/incidents/replay.ts';
import { parseJob } from '../../../src/domain/jobs/ledger.ts';
import { findAccount, findInvited, identify, type Session } from '../../../src/domain/logins/state.ts';
import { readSettings } from '../../../src/domain/settings.ts';
import { SealedCookie } from '../../../src/gateway/logins/credentials.ts';
import { PasswordChecker } from '../../../src/gateway/logins/passwords.ts';
import { clusterIn } from '../../../src/inspector/facts.ts';
import { digestOf } from '../../../src/protocols/sealed-json.ts';
import { parseDescriptionFile, type NotebookDir } from '../../../src/targets/local/description.ts';
import { readSavedSettings } from '../../../src/targets/local/saved-settings.ts';
import { eventually, spawnEtcd, stopEtcdProcess, type EtcdProcess } from '../ports/real-etcd.ts';
import { noEtcd } from '../servers.ts';

const fixture = join(import.meta.dirname, '../../fixtures/cluster-0.5.0');
const readJson = (file: string) => JSON.parse(readFileSync(join(fixture, file), 'utf8'));

test('the state directory of 0.5.0 gives its notebook folder and its settings', () => {
  const path = '/srv/team-notebooks';
  // A new required field makes this a type error, because the stored record lacks it.
  const expected: NotebookDir = { given: path, path, uid: 1234, gid: 1234, mountPoint: '/', identity: '65024:797006' };
  const cluster = parseDescriptionFile(join(fixture, 'rig.json'));
  assert.deepEqual(cluster?.notebookDir, expected);
  const { settings } = readSavedSettings({ run: fixture, state: fixture }, cluster);
  assert.partialDeepStrictEqual(readSettings([{ place: String, values: settings }]), { notebookDir: path, logins: true });
});

test('the daemon accepts the jobs of 0.5.0 with every field and run', () => {
  assert.partialDeepStrictEqual(readJson('jobs.json').map(parseJob), readJson('jobs.json'));
});

describe('the infra etcd of 0.5.0', { skip: noEtcd }, () => {
  const endpoints = ['http://127.60.1.62:2379'];
  const client = createEtcdJsonClient(endpoints);
  const folder = mkdtempSync(join(tmpdir(), 'regent-released-'));
  const keyFile = join(folder, 'key');
  let etcd: EtcdProcess;

  before(async () => {
    writeFileSync(keyFile, readFileSync(join(fixture, 'key')), { mode: 0o600 });
    etcd = spawnEtcd('infra', '127.60.1.62', ['--initial-cluster', 'infra=http://127.60.1.62:2380']);
    await eventually(() => client.get('ready'));
    for (const [key, value] of Object.entries<string>(readJson('etcd.json'))) await client.put(key, value);
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(folder, { recursive: true, force: true });
  });

  test('its password, session, personal token, invitation and removal still hold', async (t) => {
    const { atMs, password, cookie, token, invitation } = readJson('credentials.json');
    const key = loginKeyOf({ name: 'team', keyFile });
    const logins = (await new LoginStore(client, 'team', key).snapshot()).logins ?? assert.fail('the accounts do not open');
    const listed = { users: logins.accounts.map(({ name, role }) => ({ name, role })), removed: logins.removed.map(({ name }) => name) };
    assert.deepEqual(listed, {
      users: [
        { name: 'alice', role: 'editor' },
        { name: 'bob', role: 'viewer' },
      ],
      removed: ['carol'],
    });
    const hash = findAccount(logins, 'alice')?.passwordHash ?? null;
    assert.equal(await new PasswordChecker().check({ name: 'alice', address: null }, password, hash), 'correct');
    assert.deepEqual(identify(logins, { tokenDigest: digestOf(token) }, atMs), { name: 'alice', role: 'viewer', via: 'token' });
    assert.equal(findInvited(logins, digestOf(invitation), atMs)?.name, 'bob');

    t.mock.timers.enable({ apis: ['Date'], now: atMs });
    const request = { headers: { cookie } } as IncomingMessage;
    const session = new SealedCookie<Session>(key, 'session').read(request) ?? assert.fail('the cookie does not open');
    assert.deepEqual(identify(logins, { session }, atMs), { name: 'alice', role: 'editor', via: 'session' });
  });

  test('its incident is listed, and replays with every event', async (t) => {
    const store = createClusterStore({ endpoints, clusterName: 'team', keyFile, hasLogins: true });
    t.after(() => store.close());
    await store.takeCharge({ signal: AbortSignal.timeout(30_000), onDeposed: () => undefined });
    const archive = new IncidentArchive(store, Date.now, assert.ifError);
    const { incidents, failovers } = readJson('history.json');
    const [incident = assert.fail('no incident')] = await archive.list();
    assert.partialDeepStrictEqual([incident], incidents);

    const recording = (await archive.recording(incident)) ?? assert.fail('no recording');
    const feed = (await replayOf(incident, recording)) ?? assert.fail('no replay');
    assert.equal([...(feed.textsAfter(feed.oldestSeq()) ?? [])].length, 1009, 'the number of events that 0.5.0 replays');
    const clusterAt = (seq: number) => clusterIn(feed.frameAt(seq) ?? assert.fail('no frame'));
    assert.partialDeepStrictEqual(clusterAt(feed.oldestSeq()), { whole: true, leader: { taskId: failovers[0].from.taskId } });
    assert.partialDeepStrictEqual(clusterAt(feed.state.seq), { whole: true, leader: { taskId: failovers[0].to.taskId } });
  });
});
