import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterFacts, ContainerFacts } from '../../../../src/inspector/facts.ts';
import { sayKernels, standingOf } from '../../../../src/inspector/web/containers.ts';
import { headlineOf } from '../../../../src/inspector/web/headline.ts';
import { containerMachine } from '../../../../src/machines/containers/container.machine.ts';

const container = (slot: number, more: Partial<ContainerFacts> = {}): ContainerFacts => ({
  slot,
  taskId: `t${slot}`,
  sessionId: null,
  name: `n-${slot}`,
  phase: 'member',
  state: slot === 0 ? 'alive.member.leader.hostingJupyter' : 'alive.member.follower',
  tags: ['member'],
  words: { name: slot === 0 ? 'leader, hosting Jupyter' : 'follower', tone: 'good' },
  sinceMs: 0,
  agentId: null,
  address: null,
  containerId: null,
  etcd: { role: slot === 0 ? 'leader' : 'follower', memberId: null, raftTerm: '2', healthy: true, lag: 0 },
  hostsJupyter: slot === 0,
  replaces: null,
  why: '',
  ...more,
});
const healthyCluster: ClusterFacts = {
  name: 'n',
  size: 3,
  state: '',
  tags: [],
  whole: true,
  frameworkId: 'F',
  names: ['t0', 't1', 't2'],
  leader: { taskId: 't0', memberId: 'm', raftTerm: '2' },
  exposure: { epoch: 1, container: 't0' },
  agents: {},
  containers: { 0: container(0), 1: container(1), 2: container(2) },
  storage: 'available',
  masters: { state: 'connected.subscribed.receivingHeartbeats', tags: ['receivingHeartbeats'], addresses: [], leading: null },
  daemons: [],
  waitingFor: [],
  blockers: [],
};
const unresponsive = { role: 'follower', memberId: null, raftTerm: null, healthy: false, lag: null } as const;

test('the headline of a healthy cluster names the container that serves Jupyter', () => {
  assert.deepEqual(headlineOf(healthyCluster, true), {
    tone: 'good',
    title: 'Healthy',
    why: '3 containers, all members of etcd; n-0 leads and serves Jupyter.',
  });
});

test('the headline of a healthy cluster names a host that holds a quorum', () => {
  const containers = Object.fromEntries(['a', 'b', 'a'].map((agentId, slot) => [slot, container(slot, { agentId })]));
  const facts = { ...healthyCluster, containers, agents: { a: { hostname: 'host1' }, b: { hostname: 'host2' } } };
  assert.match(headlineOf(facts, true).why, /Losing host1 would lose etcd's quorum/);
});

test('the headline reports an unresponsive member, unavailable storage and an unreachable master', () => {
  for (const [facts, expectedTitle, expectedTone] of [
    [
      { ...healthyCluster, containers: { ...healthyCluster.containers, 1: container(1, { etcd: unresponsive }) } },
      'etcd in n-1 is unresponsive',
      'busy',
    ],
    [{ ...healthyCluster, storage: 'unavailable' }, 'The shared storage is unavailable', 'bad'],
    [
      { ...healthyCluster, masters: { ...healthyCluster.masters, tags: ['connected', 'subscribed'] } },
      'The Mesos master is unreachable',
      'busy',
    ],
    [
      { ...healthyCluster, masters: { ...healthyCluster.masters, tags: [] }, storage: 'unavailable' },
      'The shared storage is unavailable · The Mesos master is unreachable',
      'bad',
    ],
  ] as const) {
    const { tone, title, why } = headlineOf(facts, true);
    assert.equal(title, expectedTitle);
    assert.equal(tone, expectedTone);
    assert.match(why, /n-0 leads and serves Jupyter\. \w/);
  }
  assert.deepEqual(standingOf(container(1, { etcd: unresponsive })), { tone: 'busy', word: 'Follower, unresponsive' });
});

test('the headline reports a gateway that fails its probe, even if the daemon considers the cluster healthy', () => {
  const gateway = { address: '10.0.0.1:8888', answers: true, sinceMs: 0, why: '' };
  assert.equal(headlineOf({ ...healthyCluster, gateways: [gateway] }, true).title, 'Healthy');
  const unresponsive = {
    ...healthyCluster,
    gateways: [gateway, { ...gateway, address: '10.0.0.2:8888', answers: false, why: 'connection refused' }],
  };
  assert.deepEqual(headlineOf(unresponsive, true), {
    tone: 'bad',
    title: 'Jupyter is unreachable',
    why: '10.0.0.2:8888: connection refused.',
  });
  assert.equal(headlineOf({ ...unresponsive, whole: false }, true).tone, 'bad');
  assert.match(headlineOf(unresponsive, false).why, /^Jupyter is unreachable\. .*repairs resume/);
  assert.match(headlineOf({ ...healthyCluster, gateways: [gateway] }, false).why, /^Jupyter still serves/);
  assert.doesNotMatch(headlineOf(healthyCluster, false).why, /Jupyter/, 'without a probe, nothing is known');
});

test('the headline of a converging cluster lists what it waits for', () => {
  const converging = {
    ...healthyCluster,
    whole: false,
    waits: ["etcd's member list to match the running containers", 'the containers to take the new hosts table'],
  };
  assert.deepEqual(
    headlineOf({ ...converging, containers: { ...healthyCluster.containers, 1: container(1, { etcd: unresponsive }) } }, true),
    {
      tone: 'busy',
      title: 'etcd in n-1 is unresponsive',
      why: "waiting for etcd's member list to match the running containers · waiting for the containers to take the new hosts table",
    },
  );
});

test('the explanation does not repeat the title', () => {
  const converging = {
    ...healthyCluster,
    whole: false,
    tags: ['membershipComplete'] as const,
    waitingFor: ['etcd in n-1 is unresponsive or has no leader'],
    containers: { ...healthyCluster.containers, 1: container(1, { etcd: unresponsive }) },
  };
  assert.deepEqual(headlineOf(converging, true), {
    tone: 'busy',
    title: 'etcd in n-1 is unresponsive',
    why: 'The other members keep serving. It is replaced unless it recovers.',
  });
  assert.equal(headlineOf({ ...converging, containers: healthyCluster.containers, waitingFor: [] }, true).title, 'Converging');
});

test('the Jupyter host is not labelled a follower while the leader is unknown', () => {
  assert.deepEqual(standingOf(container(0, { etcd: { ...unresponsive, healthy: true } })), { tone: 'busy', word: 'Hosting Jupyter' });
});

test('the headline shows what a lost container waits for, and claims no health without an active daemon', () => {
  const words = containerMachine.states['replacing']?.meta;
  const facts = {
    ...healthyCluster,
    whole: false,
    containers: { ...healthyCluster.containers, 1: container(1, { phase: 'lost', state: 'replacing', words }) },
  };
  assert.deepEqual(headlineOf(facts, true), {
    tone: 'bad',
    title: '2 of 3 containers are members',
    why: 'n-1: lost, being replaced, waiting for the infra etcd to delete its record',
  });
  assert.equal(headlineOf(healthyCluster, false).title, 'No daemon is active');
  assert.equal(headlineOf({ ...healthyCluster, containers: {} }, false).title, 'This daemon is not active');
});

test('the kernels of a container are counted, with those that are busy', () => {
  const kernels = [true, false].map((busy) => ({ id: String(busy), notebook: null, busy }));
  assert.deepEqual([[], kernels.slice(1), kernels].map(sayKernels), ['none', '1 running', '2 running, 1 busy']);
});
