import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { describe, test } from 'node:test';
import { containerizerOf, whyAgentsUnusable, findMaster } from '../../../../src/modes/local/lifecycle/join-mesos.ts';
import { up } from '../../../../src/cli/commands/up.ts';
import { refuseLoopback } from '../../../../src/modes/local/lifecycle/start-infrastructure.ts';
import { MachineError } from '../../../../src/domain/errors.ts';
import type { LocalAgent } from '../../../../src/modes/local/description.ts';

const agent = (k: number): LocalAgent => ({
  name: `agent${k}`,
  address: `10.50.0.1${k}`,
  netns: '',
  storageDir: '',
  workDir: '',
  cniConfigDir: '',
});
const cluster = { name: 'trial', agents: [agent(1), agent(2)] };
const url = 'http://10.50.0.1:5050';
const inCluster = [
  { hostname: 'agent1', address: '10.50.0.11' },
  { hostname: 'agent2', address: '10.50.0.12' },
];
const elsewhere = { hostname: 'big', address: '192.0.2.7' };

describe('an external Mesos', () => {
  test('is accepted only if its agents are exactly those of the local cluster', () => {
    assert.equal(whyAgentsUnusable(cluster, url, inCluster), null);
    assert.equal(whyAgentsUnusable(cluster, url, []), `the Mesos at ${url} has no agent`);
    assert.equal(
      whyAgentsUnusable(cluster, url, [elsewhere]),
      `no agent of the Mesos at ${url} is in the namespaces of the cluster trial: it has big (192.0.2.7)`,
    );
    assert.equal(whyAgentsUnusable(cluster, url, inCluster.slice(1)), `the Mesos at ${url} lacks the agents agent1 (10.50.0.11)`);
    assert.match(
      whyAgentsUnusable(cluster, url, [...inCluster, elsewhere]) ?? '',
      /agents outside the cluster trial.*: big \(192\.0\.2\.7\)$/,
    );
  });

  test('uses the Mesos containerizer if its isolators support images and CNI, and Docker otherwise', () => {
    const isolation = 'cgroups/cpu,filesystem/linux,docker/runtime,network/cni';
    assert.equal(containerizerOf({ containerizers: 'mesos', isolation }), 'mesos');
    assert.equal(containerizerOf({ containerizers: 'docker,mesos', isolation }), 'mesos');
    assert.equal(containerizerOf({ containerizers: 'docker', isolation }), 'docker');
    assert.equal(containerizerOf({ containerizers: 'docker,mesos', isolation: 'posix/cpu,posix/mem' }), 'docker');
    assert.equal(containerizerOf({}), 'docker');
  });
});

test('a master on a loopback address is refused, because no agent could reach it', () => {
  for (const url of [
    'http://127.0.0.1:5050',
    'http://localhost:5050/',
    'http://10.0.0.1:5050,http://127.0.1.1:5050',
    'zk://10.0.0.1:2181,localhost:2181/mesos',
    'zk://u:p@127.0.0.1:2181/mesos',
    'http://[::1]:5050',
  ]) {
    assert.throws(() => refuseLoopback(url), /the agents cannot reach/, url);
  }
  for (const url of ['http://10.50.0.1:5050', 'zk://z1:2181,z2:2181/mesos', 'http://mesos.example:5050'])
    assert.doesNotThrow(() => refuseLoopback(url), url);
});

test('up fails with a MachineError and creates nothing if no master responds', async () => {
  const name = `x${process.pid.toString(36)}`;
  const masters = 'http://127.61.9.9:5050';
  await assert.rejects(findMaster({ masters }, 100), (error: unknown) => {
    assert.ok(error instanceof MachineError);
    assert.match(error.message, /cannot query the Mesos master at http:\/\/127\.61\.9\.9:5050:/);
    assert.match(error.next ?? '', /Nothing was changed/);
    return true;
  });
  const output = { out: () => undefined, err: () => undefined, move: () => undefined, json: false, quiet: true, redraw: false };
  await assert.rejects(up({ name, mesos: masters }, output), /cannot query the Mesos master at .*:/);
  assert.ok(!existsSync(`/run/regent/${name}`) && !existsSync(`/var/lib/regent/${name}`));
});
