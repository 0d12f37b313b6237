/** Opens what clusters of earlier releases stored, and compares it with what those releases reported. See the fixtures' READMEs. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createEtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import { LoginStore } from '../../../src/adapters/clients/login-store.ts';
import type { ConnectionPool } from '../../../src/adapters/ssh/pool.ts';
import { markerCommands } from '../../../src/adapters/ssh/share-marker.ts';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { loginKeyOf } from '../../../src/adapters/store/login-key.ts';
import { gatherSettings } from '../../../src/config/sources.ts';
import { FailoverStore } from '../../../src/daemon/history/store.ts';
import { IncidentArchive } from '../../../src/daemon/incidents/archive.ts';
import { replayOf } from '../../../src/daemon/incidents/replay.ts';
import { createNotifier } from '../../../src/daemon/notifications/notifier.ts';
import { createUserSecrets } from '../../../src/daemon/user-secrets.ts';
import { requireKnownFormat } from '../../../src/domain/formats.ts';
import { parseJob } from '../../../src/domain/jobs/ledger.ts';
import { findAccount, findInvited, identify, type Session } from '../../../src/domain/logins/state.ts';
import { readSettings, settingSpecs } from '../../../src/domain/settings.ts';
import { SealedCookie } from '../../../src/gateway/logins/credentials.ts';
import { PasswordChecker } from '../../../src/gateway/logins/passwords.ts';
import { clusterIn } from '../../../src/inspector/facts.ts';
import type { Node } from '../../../src/ports/node-shell.ts';
import { digestOf } from '../../../src/protocols/sealed-json.ts';
import { recordedFolders, type DataFolder } from '../../../src/storage/data-folders/folder.ts';
import { formatOf, parseDescriptionFile, type NotebookDir } from '../../../src/modes/local/description.ts';
import { readDaemonConfig, readSavedSettings } from '../../../src/modes/local/settings/saved-settings.ts';
import { usesGluster } from '../../../src/modes/local/share/choice.ts';
import { requireFiles } from '../../../src/modes/local/share/choose-folder.ts';
import { shareOf } from '../../../src/modes/local/share/share.ts';
import { until } from '../../support/deadline.ts';
import { startWebhook } from '../../support/receivers.ts';
import { incidentsIn, watchedIn } from '../../support/shown-recording.ts';
import { eventually, spawnEtcd, stopEtcdProcess, type EtcdProcess } from '../ports/real-etcd.ts';
import { noEtcd } from '../servers.ts';
import { acquireLease } from '../../support/daemon-lease.ts';

const path = '/srv/team-notebooks';
const notebookDir = { given: path, path, uid: 1234, gid: 1234, mountPoint: '/' };

interface Release {
  readonly version: string;
  readonly name: string;
  /** A new required field causes a type error below, because the stored records lack it. */
  readonly notebookDir: NotebookDir;
  /** The number of events that the release replays for each incident. The first one is a killed leader. */
  readonly events: readonly number[];
}

const releases: readonly Release[] = [
  { version: '0.5.0', name: 'team', notebookDir: { ...notebookDir, identity: '65024:797006' }, events: [1009] },
  { version: '0.6.0', name: 'r060', notebookDir: { ...notebookDir, identity: '65024:761898', groups: [] }, events: [1072] },
  { version: '0.7.0', name: 'r070', notebookDir: { ...notebookDir, identity: '65024:778519', groups: [] }, events: [1006, 249, 7521, 605] },
  { version: '0.8.0', name: 'r080', notebookDir: { ...notebookDir, identity: '65024:837933', groups: [] }, events: [1212, 322, 6186] },
];

const fixtureOf = (version: string): string => join(import.meta.dirname, `../../fixtures/cluster-${version}`);
const readerOf = (version: string) => (file: string) => JSON.parse(readFileSync(join(fixtureOf(version), file), 'utf8'));

function openStateDirectory(version: string) {
  const home = { run: fixtureOf(version), state: fixtureOf(version) };
  const cluster = parseDescriptionFile(join(home.state, 'rig.json'));
  const { settings: values, defaults } = readSavedSettings(home, cluster);
  return { cluster, settings: readSettings([{ place: String, values }]), defaults, folders: recordedFolders(home) };
}

for (const release of releases) {
  test(`the state directory of ${release.version} gives its notebook folder and its settings`, () => {
    const { cluster, settings } = openStateDirectory(release.version);
    assert.deepEqual(cluster?.notebookDir, release.notebookDir);
    assert.partialDeepStrictEqual(settings, { notebookDir: path, logins: true });
  });

  test(`the daemon accepts the jobs of ${release.version} with every field and run`, () => {
    const readJson = readerOf(release.version);
    assert.partialDeepStrictEqual(readJson('jobs.json').map(parseJob), readJson('jobs.json'));
  });

  describe(`the infra etcd of ${release.version}`, { skip: noEtcd }, () => infraEtcdTests(release));
}

test('the state directory of 0.6.0 is due to move to a folder, and gives its egress, its destinations and its data folders', () => {
  const { cluster, settings, folders } = openStateDirectory('0.6.0');
  assert.deepEqual([cluster && usesGluster(cluster), cluster?.egressMode], [true, 'routed']);
  assert.partialDeepStrictEqual(settings, { egress: ['host.regent.internal:5432'], notify: '/srv/team/notify.yaml' });
  const at = (given: string, id: number) => ({ given, path: given, mountPoint: '/', submounts: [], uid: id, gid: id });
  assert.deepEqual(folders, [
    { ...at('/srv/team-datasets', 65534), isWritable: false, owner: 0, account: 'an anonymous user' },
    { ...at('/srv/team-results', 1234), isWritable: true, owner: 1234, account: 'the user 1234 and the group 1234' },
  ] satisfies DataFolder[]);
});

test('the state directory of 0.7.0 gives its defaults and its data folders', () => {
  const { defaults, folders } = openStateDirectory('0.7.0');
  const { 'etcd-fsync': _retired, checkpoints: _former, ...kept } = readerOf('0.7.0')('settings.json').defaults;
  assert.deepEqual(defaults, kept);
  assert.deepEqual(folders, openStateDirectory('0.6.0').folders);
});

test('the state directory of 0.7.0 leads to the files in its storage folder', (t) => {
  const { cluster: stored, settings } = openStateDirectory('0.7.0');
  const cluster = stored ?? assert.fail('no description');
  requireKnownFormat('stateFolder', formatOf(cluster), 'the fixture');
  const given = '/srv/team-share/regent';
  assert.deepEqual([settings.storage, cluster.storage], [given, { given, path: given, mountPoint: '/srv/team-share' }]);
  assert.partialDeepStrictEqual(shareOf(cluster), { copies: 1, folder: `${given}/share` });

  const copy = mkdtempSync(join(tmpdir(), 'regent-released-'));
  t.after(() => rmSync(copy, { recursive: true, force: true }));
  execFileSync('tar', ['-xf', join(fixtureOf('0.7.0'), 'storage.tar.gz'), '-C', copy]);
  const storage = { given, path: copy, mountPoint: '/' };
  requireFiles(cluster.name, storage);
  assert.equal(readFileSync(`${shareOf({ ...cluster, storage }).folder}/home/kept.txt`, 'utf8'), 'home\n');
});

test('the state directory of 0.8.0 gives its data folders, and its defaults without the retired ones', () => {
  const { cluster, defaults, folders } = openStateDirectory('0.8.0');
  requireKnownFormat('stateFolder', formatOf(cluster ?? assert.fail('no description')), 'the fixture');
  const { 'share-cache': _mode, 'etcd-fsync': _retired, checkpoints: _former, ...kept } = readerOf('0.8.0')('settings.json').defaults;
  assert.deepEqual(defaults, kept);
  assert.deepEqual(folders, openStateDirectory('0.6.0').folders);
});

test("the daemon's configuration of 0.8.0 has no setting that `upgrade` takes for a downgrade, and a daemon accepts it", () => {
  const flags = Object.keys(readDaemonConfig({ run: fixtureOf('0.8.0') }) ?? assert.fail('no configuration'));
  const unknown = flags.filter((flag) => !settingSpecs.some((spec) => spec.flag === flag));
  assert.deepEqual(unknown, [], 'add these to src/domain/settings/retired.ts');
  const settings = gatherSettings({ config: join(fixtureOf('0.8.0'), 'regent.yaml') }, {}, { isGenerated: true });
  assert.partialDeepStrictEqual(settings, { name: 'r080', logins: true, onQuorumLoss: 'ask' });
});

function infraEtcdTests({ version, name: clusterName, events }: Release): void {
  const readJson = readerOf(version);
  const endpoints = ['http://127.60.1.62:2379'];
  const client = createEtcdJsonClient(endpoints);
  const folder = mkdtempSync(join(tmpdir(), 'regent-released-'));
  const keyFile = join(folder, 'key');
  let etcd: EtcdProcess;
  let store: ReturnType<typeof createClusterStore>;

  before(async () => {
    writeFileSync(keyFile, readFileSync(join(fixtureOf(version), 'key')), { mode: 0o600 });
    etcd = spawnEtcd('infra', '127.60.1.62', ['--initial-cluster', 'infra=http://127.60.1.62:2380']);
    await eventually(() => client.get('ready'));
    for (const [key, value] of Object.entries<string>(readJson('etcd.json'))) await client.put(key, value);
    store = createClusterStore({ endpoints, clusterName, keyFile, hasLogins: true });
    await acquireLease(store);
  });
  after(async () => {
    await store?.close();
    await stopEtcdProcess(etcd);
    rmSync(folder, { recursive: true, force: true });
  });

  test('its password, session, personal token, invitation and removal still hold', async (t) => {
    const { atMs, password, cookie, token, invitation } = readJson('credentials.json');
    const cluster = { name: clusterName, keyFile };
    const accounts = new LoginStore(client, clusterName, loginKeyOf(cluster));
    const id = await accounts.readKeyId();
    assert.equal(id === '', version === '0.5.0', 'the later clusters have a rotated key');
    const key = loginKeyOf(cluster, id);
    accounts.key = { id, secret: key };
    const logins = (await accounts.snapshot()).logins ?? assert.fail('the accounts do not open');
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

  async function replay(id: number) {
    const archive = new IncidentArchive(store, Date.now, assert.ifError);
    const incident = (await archive.list()).find((each) => each.id === id) ?? assert.fail('no incident');
    const recording = (await archive.recording(incident)) ?? assert.fail('no recording');
    return (await replayOf(incident, recording)) ?? assert.fail('no replay');
  }

  test('its incidents are listed, and replay with every event', async () => {
    const { incidents, failovers } = readJson('history.json');
    const listed = await new IncidentArchive(store, Date.now, assert.ifError).list();
    assert.partialDeepStrictEqual(listed, incidents);

    const feeds = await Promise.all(listed.map(({ id }) => replay(id)));
    const counts = feeds.map((each) => [...(each.textsAfter(each.oldestSeq()) ?? [])].length);
    assert.deepEqual(counts, events);
    const [feed = assert.fail('no replay')] = feeds;
    const clusterAt = (seq: number) => clusterIn(feed.frameAt(seq) ?? assert.fail('no frame'));
    assert.partialDeepStrictEqual(clusterAt(feed.oldestSeq()), { whole: true, leader: { taskId: failovers[0].from.taskId } });
    assert.partialDeepStrictEqual(clusterAt(feed.state.seq), { whole: true, leader: { taskId: failovers[0].to.taskId } });
  });

  test('the replay of its killed leader has the cause and the downtime that it stored', async () => {
    const [{ cause, hostnames, downtimeMs }] = readJson('history.json').incidents;
    const fault = { sentence: cause, hostnames };
    assert.partialDeepStrictEqual(incidentsIn(await replay(1)), [{ faults: [fault], outages: [{ cause: fault, downtimeMs }] }]);
  });

  if (version === '0.5.0') return;

  test("its notebooks' secrets have their values and times", async () => {
    const secrets = createUserSecrets(store, { exclusively: (work) => work() });
    await secrets.reload();
    const [password, key] = readJson('secrets.json').secrets;
    assert.deepEqual(secrets.current(), [
      { ...password, value: 'pä$$ "word"' },
      { ...key, value: 'first line\n第二行\n' },
    ]);
  });

  test('its waiting notification is sent with the same id and events', async (t) => {
    using webhook = await startWebhook();
    const file = join(folder, 'notify.yaml');
    writeFileSync(file, `webhook: ${webhook.url}`, { mode: 0o600 });
    const url = `http://${readJson('settings.json').settings.listen}/`;
    const sender = () => ({ cluster: clusterName, url, secrets: [] });
    const { actor } = createNotifier({ file, store, find: () => ({}), sender, emit: () => undefined });
    t.after(() => actor.stop());
    actor.start();
    const { text: _text, ...expected } = readJson('notification.json');
    assert.partialDeepStrictEqual(await until('the message arrives', () => webhook.posts[0]), expected);
  });

  if (version === '0.6.0') return;

  test('its failovers have every field', async () => {
    const history = new FailoverStore({ store, exclusively: (work) => work(), onError: assert.ifError, retryMs: 0 });
    const expected = readJson('history.json').failovers.map(({ incident: _incident, ...failover }: { incident: number }) => failover);
    assert.partialDeepStrictEqual(await history.list(), expected);
  });

  if (version !== '0.7.0') {
    test('its containers, their names and the survivor of its recovery are loaded', async () => {
      const { names, intents } = await store.load();
      assert.deepEqual(names, ['r080-s1-g24-i2', 'r080-s0-g24-i2', 'r080-s2-g24-i2']);
      assert.deepEqual(new Set(intents.map(({ taskId }) => taskId)), new Set(names));
      assert.deepEqual(await store.readSurvivor(), { taskId: names[0], clusterId: '4213926740322521328', raftTerm: '4' });
    });

    test('its stored marker names the file on its share', async () => {
      const { marker = assert.fail('no marker') } = await store.load();
      const file = String(execFileSync('tar', ['-tf', join(fixtureOf(version), 'marker.tar.gz')])).trim();
      const run = async (_node: Node, _what: string, script: string) => (script.includes(`'/shared/${file}'`) ? 'present' : 'absent');
      const { readMarker } = markerCommands({ run } as unknown as ConnectionPool, clusterName);
      assert.equal(await readMarker({} as Node, { marker, prepares: false }, new AbortController().signal), 'present');
    });
  }

  test('its incidents play step by step', async () => {
    const [killed, moved, outvoted, restarted] = (await Promise.all(events.map((_, index) => replay(index + 1)))).map(watchedIn);
    assert.deepEqual(killed?.rows, [
      'Old leader: Hosting Jupyter, Follower, Lost, Replacing',
      'New leader: Follower, Leader, Hosting Jupyter',
      'New container: Offered, Launching, Joining etcd, Follower',
      'Failover: Serving, Closing route, Fencing old Jupyter, Starting Jupyter, Opening route, Serving again',
    ]);
    const { to, downtimeMs } = readJson('history.json').failovers[0];
    assert.match(
      killed?.sentences.at(-1) ?? '',
      RegExp(`${clusterName}-0 \\(${to.agent}\\) leads, and Jupyter was down for ${downtimeMs} ms`),
    );
    assert.match(moved?.sentences[1] ?? '', /^Transferring the leadership .* an operator asked for it/);
    assert.ok(outvoted?.sentences.includes('etcd has lost its quorum.'));
    if (version === '0.7.0') assert.deepEqual(restarted?.rows, ['Leader: Hosting Jupyter', 'Failover: Serving']);
  });
}
