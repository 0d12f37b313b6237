import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsOf } from '../../../src/modes/local/access/status.ts';
import { statusText } from '../../../src/cli/status-text.ts';
import type { StatusReport } from '../../../src/operations/status/report.ts';
import type { ClusterStatus } from '../../../src/domain/monitoring/status.ts';

const healthy: ClusterStatus = {
  name: 'ops',
  size: 3,
  state: 'managing.session.subscribed',
  tags: ['managing', 'subscribed'],
  whole: true,
  frameworkId: 'f',
  leader: 'task-1',
  containers: [
    {
      name: 'ops-0',
      taskId: 'task-1',
      state: 'alive.member.leader.hostingJupyter',
      agent: 'agent2',
      address: '10.60.0.1',
      containerId: 'c',
      etcdMember: 'leader',
      sinceMs: Date.now(),
    },
  ],
  exposure: { epoch: 1, container: 'task-1' },
  decisions: [],
  waitingFor: [],
  distrusted: [],
  electionTimes: { heartbeatMs: 50, electionMs: 500, because: 'election-ms is set' },
  snapshots: [],
  starved: [],
  inspector: null,
  memoryBytes: 1,
  pid: 8,
  version: '0.9.0',
};
const disk = { path: '/state', freeMib: 5_000 };

function text(status: Partial<ClusterStatus>, host: Partial<StatusReport> = {}, verbose = false): string {
  const quiet = { url: 'https://lab:8888/lab', processes: [], masters: [], zookeeper: [], imageMade: null, problems: [] };
  return statusText({ ...quiet, status: { ...healthy, ...status }, ...host }, verbose);
}

test('status opens with health, URL and leader', () => {
  assert.match(text({}), /^Cluster +ops: healthy\nJupyter +https:\/\/lab:8888\/lab\nLeader +ops-0 on agent2\n\nNAME/);
  assert.match(text({ whole: false }), /ops: degraded/);
  assert.match(text({ whole: false, tags: ['paused'] }), /ops: paused/);
  assert.match(text({ whole: false, leader: null, exposure: { epoch: 2, container: null } }), /ops: unavailable\n.*\nLeader +none/);
  assert.match(text({}, { processes: [{ role: 'gateway', pid: null }] }), /ops: unavailable/);
});

test('a lost quorum is unavailable even before the route is closed', () => {
  assert.match(text({ whole: false, tags: ['quorumLost'] }), /ops: unavailable/);
});

test('after a quorum loss, the advice names the hosts to keep off, and to mark gone if no voter responds', () => {
  const lost = { whole: false, tags: ['quorumLost'] } as const;
  const adviceWith = (survivor: string | null): string => text({ ...lost, quorumLoss: { survivor, hostsToKeepOff: ['a', 'b'] } });
  assert.match(text(lost), /cannot come back, run `.\/regent recover --name ops`/);
  assert.match(
    adviceWith('task-1'),
    /keep a and b off, then run `.\/regent recover --name ops`: etcd writes that neither the survivor ops-0 /,
  );
  assert.match(adviceWith(null), /keep a and b off, then mark their agents gone in Mesos, then run .*since the newest snapshot/);
});

test('a failed backup is a problem until a later one succeeds', () => {
  const lastFailure = { atMs: 5_000, code: 'REGENT_BACKUP', message: 'disk full' };
  const backup = { repository: '/backups', intervalMs: null, nextAtMs: null, isRunning: false, lastSuccess: null, lastFailure };
  assert.match(text({ backup }), /with problems[^]*the last backup failed: disk full[^]*Backup +none yet/);
  const lastSuccess = { id: 'abcdef0123', atMs: 9_000, bytes: 1, cluster: 'ops', clusterId: 'id' };
  assert.match(text({ backup: { ...backup, lastSuccess } }), /ops: healthy[^]*Backup +abcdef0123, taken at 1970-01-01T00:00:09/);
  assert.doesNotMatch(text({}), /Backup/);
});

test('a rollout is shown until it completes, and a rollback with its reason', () => {
  const from = { image: 'a', cpus: 1, memMib: 512 };
  const rollout = { id: 1, from, to: { ...from, image: 'b' }, phase: 'rolledBack', reason: 'Jupyter exited' } as const;
  assert.match(text({ rollout }), /^Rollout +to b with 1 CPU and 512 MiB: rolled back \(Jupyter exited\)$/m);
  assert.doesNotMatch(text({ rollout: { ...rollout, phase: 'complete' } }), /Rollout/);
});

test('raw state paths appear only with --verbose', () => {
  assert.doesNotMatch(text({}), /managing\.|alive\./);
  assert.match(text({}, {}, true), /alive\.member\.leader\.hostingJupyter.*task-1[^]*managing\.session\.subscribed/);
});

test('stopped services and a nearly full disk are listed with their fixes, above the containers', () => {
  assert.deepEqual(problemsOf([{ role: 'dockerd', pid: 1 }], disk), []);
  const shown = text({}, { problems: problemsOf([{ role: 'dockerd', pid: null }], { ...disk, freeMib: 7 }) });
  assert.match(shown, /ops: serving, with problems/);
  assert.match(
    shown,
    /Problems:\n.*not running: dockerd.*regent logs dockerd.*\n.*only 7 MiB are free on the disk of \/state\. Free.*\n\nNAME/,
  );
});

test('an image older than a month is reported with the command that renews it', () => {
  const daysAgo = (days: number): Date => new Date(Date.now() - days * 86_400_000);
  assert.deepEqual(problemsOf([], disk, daysAgo(29)), []);
  assert.match(text({}, { problems: problemsOf([], disk, daysAgo(31)) }), /31 days old: `\.\/regent image --renew`/);
});

test('the active daemon is shown if there are several', () => {
  const processes = [
    { role: 'daemon', pid: 7 },
    { role: 'daemon-2', pid: 8 },
    { role: 'daemon-3', pid: null },
    { role: 'dockerd', pid: 1 },
  ];
  assert.match(text({}, { processes }), /^ {2}daemon standby, daemon-2 active, daemon-3 stopped$/m);
  assert.doesNotMatch(text({}, { processes: processes.slice(2) }), /daemon/);
});

test('a TLS listener that cannot bind is a problem', () => {
  assert.match(text({ apiListenError: 'address in use' }), /with problems[^]*address in use.*api-listen/);
});
