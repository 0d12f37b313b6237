import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import type { TrialAgent, TrialProbe } from '../../../../src/domain/mesos/trial.ts';
import { trialFindings, type TrialReport } from '../../../../src/modes/external/trial/findings.ts';
import { readStderr } from '../../../../src/modes/external/trial/sandbox.ts';

const settings = { image: 'node', network: 'calico', networkPolicy: 'write' } as const;

function linesOf(report: Partial<TrialReport>, changes: object = {}): readonly string[] {
  return trialFindings({ agents: [], probes: {}, stderr: {}, failure: null, leftover: null, ...report }, { ...settings, ...changes }).map(
    (each) => `${each.status} ${each.id} ${each.message}${each.status === 'ok' ? '' : ` -> ${each.fix}`}`,
  );
}

/** Each agent's task has the agent's name. */
function probed(probes: Readonly<Record<string, TrialProbe>>, changes?: object): readonly string[] {
  const agents = Object.keys(probes).map((id): TrialAgent => ({
    agentId: id,
    hostname: id,
    taskId: id,
    state: 'running',
    address: '10.0.0.1',
    containerId: id,
  }));
  return linesOf({ agents, probes }, changes);
}

const seeing = (others: string, isMarked = false): Extract<TrialProbe, { kind: 'entered' }> => ({
  kind: 'entered',
  closedPorts: [],
  closedPeers: [],
  share: { type: 'nfs', sees: others.split(''), isMarked },
});
const statusesOf = (probes: Readonly<Record<string, TrialProbe>>): string =>
  probed(probes)
    .map((line) => line.split(' ')[0])
    .join(' ');

test('only the agents that differ from the marked share, or else from the majority, lack the share', () => {
  assert.equal(statusesOf({ a: seeing('b'), b: seeing('a') }), 'ok ok');
  assert.equal(statusesOf({ a: seeing('b'), b: seeing('a'), c: seeing('') }), 'ok ok error');
  assert.equal(statusesOf({ a: seeing('b'), b: seeing('a'), c: seeing('', true) }), 'error error ok');
  assert.equal(statusesOf({ a: seeing('b'), b: seeing('a'), c: seeing('d'), d: seeing('c') }), 'error error error error');
});

test('a share is not the same if the files appear in one direction only, or if nothing can be compared', () => {
  assert.equal(statusesOf({ a: seeing('b'), b: seeing('') }), 'error error');
  assert.equal(statusesOf({ a: seeing('') }), 'skipped');
  assert.equal(statusesOf({ a: seeing(''), b: { ...seeing(''), share: { why: 'Read-only file system' } } }), 'skipped error');
});

test('a network fault names the route, the policy, the port or the peer', () => {
  const [noRoute] = probed({ a: { kind: 'unreachable', code: 'ENETUNREACH' } });
  assert.match(noRoute ?? '', /^error trial-network a: this host has no route/);
  const [dropped] = probed({ a: { kind: 'unreachable', code: 'ETIMEDOUT' } }, { networkPolicy: 'check' });
  assert.match(dropped ?? '', /-> Add a route .* Add a Calico policy that admits this host/);
  const [port, peer] = probed({ a: { ...seeing('b'), closedPorts: [8888], closedPeers: [{ taskId: 'b', port: 2380 }] }, b: seeing('a') });
  assert.match(port ?? '', /^error trial-network a: .* but not 8888/);
  assert.match(peer ?? '', /^error trial-network a: its container cannot reach those on b \(ports 2380\) -> .* Pass rule/);
});

test('a task that never starts is an error, and an interrupted trial passes no agent', () => {
  const agents: readonly TrialAgent[] = [{ agentId: 'a', hostname: 'a', state: 'starting', taskId: 't' }];
  assert.match(
    linesOf({ agents }).join('\n'),
    /^error trial-launch a: the container did not start in time -> .*DefaultEndpointToHostAction/,
  );
  assert.match(
    linesOf({ agents, failure: 'lost', leftover: 'no master' }).join('\n'),
    /^error trial no agent .*\nwarning trial .*no master/,
  );
});

test("a failed launch is named from Mesos' recorded messages, and quotes the end of the sandbox's stderr", async (t) => {
  const path = '/frameworks/F-1/executors/t/runs/latest/stderr';
  const cause = "Failed to prepare mounts: Failed to create mount target '/rootfs/proc/sysrq-trigger': No such file or directory";
  const log = `${'I20270104 21:44:12.1 1 launch.cpp:1] routine\n'.repeat(1_000)}${cause}\n`;
  const agent = createServer(({ url = '' }, response) => {
    const query = new URL(url, 'http://agent').searchParams;
    const [offset, length] = [Number(query.get('offset')), Number(query.get('length'))];
    response.statusCode = query.get('path') === path ? 200 : 404;
    response.end(JSON.stringify(offset < 0 ? { offset: log.length, data: '' } : { offset, data: log.slice(offset, offset + length) }));
  });
  await once(agent.listen(0, '127.0.0.1'), 'listening');
  t.after(() => agent.close());
  const stderr = await readStderr(`127.0.0.1:${(agent.address() as AddressInfo).port}`, {}, 'F-1', 't');
  assert.equal(stderr, cause);

  const failed = (why: string, text = ''): string =>
    linesOf({ agents: [{ agentId: 'a', hostname: 'a', state: 'failed', taskId: 't', why }], stderr: { t: text } }).join('\n');
  assert.match(failed('Executor terminated', stderr), /^error trial-launch a: .*; stderr: "Failed to prepare mounts: .* -> .*MAGIC_SYSRQ/);
  assert.match(failed("Failed to launch container: Unknown CNI network 'calico'"), /^error trial-network a: .* -> Set `network`/);
  assert.match(failed("Failed to launch container: Path '/srv' in HOST_PATH volume does not exist"), /^error trial-share a: /);
  for (const why of [
    "Failed to find archive for image 'node' at '/images/node.tar'",
    "Failed to perform 'curl' for 'http://registry:5000/v2/node/manifests/latest': curl: (7) Failed to connect to registry port 5000",
    "Unexpected HTTP response '404 Not Found' when trying to get the manifest",
  ])
    assert.match(failed(`Failed to launch container: ${why}`), /^error trial-image a: the agent cannot get the image "node"/);
  assert.match(failed('Command exited with status 127', 'one\ntwo'), /^error trial-launch a: the task ended: .*; stderr: "one \| two"/);
});
