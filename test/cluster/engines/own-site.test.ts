// @tags mesos
/** `run` on a site that Regent did not set up, by docs/operations/existing-cluster.md. The tests share the site and run in order. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { ClusterStatus, ContainerStatus } from '../../../src/domain/monitoring/status.ts';
import { hostCgroupVersion } from '../../../src/host/apache-mesos.ts';
import { lastRelease, prepareRelease } from '../../servers/hosts/releases.ts';
import { until } from '../../support/deadline.ts';
import { Regent, type Config } from './own-site/regent.ts';
import { addressOf, agentNames, OwnSite, poolOf, type AgentName } from './own-site/site.ts';

const skip = process.env['REGENT_TEST_CALICO'] === undefined ? 'needs a real Calico' : hostCgroupVersion() === 2 && 'needs cgroup v1';

const containerWith = ({ containers }: ClusterStatus, role: ContainerStatus['etcdMember']): ContainerStatus =>
  containers.find(({ etcdMember }) => etcdMember === role) ?? assert.fail(`there is no ${role}`);
const allowFromOps = { action: 'Allow', source: { nets: [`${addressOf('ops1')}/32`, `${addressOf('ops2')}/32`] } };
const ingressPolicy = (...ingress: readonly object[]): object => ({
  order: 10,
  selector: 'has(regent-cluster)',
  types: ['Ingress'],
  ingress,
});

describe("run on a site's own Mesos and Calico", { skip }, () => {
  let site: OwnSite;
  let ops1: Regent;
  let ops2: Regent;
  let image: string;

  const policies = async (): Promise<readonly string[]> => {
    const list = await site.calicoctl(['get', 'globalnetworkpolicy', '-o', 'json']);
    return (JSON.parse(list) as { items: { metadata: { name: string } }[] }).items.map(({ metadata }) => metadata.name);
  };

  async function killLeader(regent: Regent): Promise<void> {
    const { containerId } = containerWith(await regent.healthy(), 'leader');
    site.killContainer(containerId ?? '');
    await regent.healthy(({ containers }) => containers.every((container) => container.containerId !== containerId));
  }

  async function assertWorkIsKept(regent: Regent): Promise<void> {
    await using jupyter = await regent.jupyter();
    await jupyter.assertCellRuns();
    assert.equal(await jupyter.read('kept.txt'), 'kept');
    assert.equal(await regent.must('ssh', '--root', 'site-0', 'etcdctl get /kept --print-value-only'), '42\n');
  }

  before(async () => {
    site = new OwnSite();
    await site.start();
    [ops1, ops2] = [new Regent(site.host('ops1')), new Regent(site.host('ops2'))];
    const { tag, path } = await ops1.image();
    site.addImage((image = tag), path);
  });
  after(async () => {
    process.stderr.write(site.logs());
    await site[Symbol.asyncDispose]();
  });

  test('a plain doctor says what it has not checked, and its trial passes on every agent', async () => {
    ops1.configure(image);
    assert.match(await ops1.must('doctor'), /skipped +trial +not checked[^]*--trial/);
    const report = await ops1.must('doctor', '--trial');
    for (const agent of agentNames) assert.match(report, new RegExp(`ok +trial +${agent}: .*4 agents see the same share`));
    assert.deepEqual([await policies(), await site.host('agent1').sh('ls -A /srv/regent/share')], [[], '']);
  });

  test('the trial names a wrong network, a missing image, a missing route and a missing share', async () => {
    async function assertFinds(changes: Config, ...rows: readonly RegExp[]): Promise<void> {
      ops1.configure(image, changes);
      const { exitCode, stdout } = await ops1.run('doctor', '--trial');
      for (const row of rows) assert.match(stdout, row);
      assert.equal(exitCode, 1);
    }
    await assertFinds({ network: 'calicoo' }, /error +trial-network +agent1: .*Unknown CNI network 'calicoo'/);
    await assertFinds({ image: 'regent-node:absent' }, /error +trial-image +agent1: .*regent-node:absent/);
    await ops1.host.sh(`ip route delete ${poolOf('agent1')}`);
    await site.host('agent2').sh('umount /srv/regent/share');
    await assertFinds({}, /error +trial-network +agent1: .*route/, /error +trial-share +agent2: /, /ok +trial +agent3: /);
    await ops1.host.sh(`ip route add ${poolOf('agent1')} via ${addressOf('agent1')}`);
    await site.mountShare('agent2');
  });

  test('without `containerizer`, doctor and status name that setting', async () => {
    ops1.configure(image, { containerizer: undefined, 'network-policy': 'check' });
    const { exitCode, stdout } = await ops1.run('doctor');
    assert.match(stdout, /error +agent-containerizer +agent1, agent2, agent3, agent4: .*containerizer/);
    assert.equal(exitCode, 1);
    await ops1.start('run');
    await ops1.statusSays(/Set `containerizer: mesos`/);
  });

  test('without a policy for the daemon, status names the route and the policy, and the policy that it prints works', async () => {
    ops1.configure(image, { 'network-policy': 'check' });
    await ops1.start('gateway');
    await ops1.start('run');
    const text = await ops1.statusSays(/cannot connect to the running containers.*a route.*a Calico policy admits[^]*calicoctl apply/);
    assert.doesNotMatch(/Problems:\n(.*)/.exec(text)?.[1] ?? 'CPU', /CPU|memory/);
    await site.calicoctl(['apply', '-f', '-'], /calicoctl apply -f FILE`: (\{.*\})/.exec(text)?.[1]);
    await ops1.healthy();
    await using jupyter = await ops1.jupyter();
    await jupyter.save('kept.txt', 'kept');
    await ops1.must('ssh', '--root', 'site-0', 'etcdctl put /kept 42');
  });

  test('a policy with one Allow rule is named if it separates the containers, and does no harm once Regent writes its own', async () => {
    const [printed = ''] = await policies();
    await site.apply('GlobalNetworkPolicy', 'one-allow', ingressPolicy(allowFromOps));
    await site.calicoctl(['delete', 'globalnetworkpolicy', printed]);
    await until('the log names the policy', () => /"policy\.blocked".*one-allow/.test(ops1.daemon.log()), 90_000, 500);
    ops1.configure(image);
    await ops1.start('run');
    await killLeader(ops1);
    await ops1.must('verify');
    await site.calicoctl(['delete', 'globalnetworkpolicy', 'one-allow']);
    await killLeader(ops1);
    await assertWorkIsKept(ops1);
  });

  test("a site's Deny for other namespaces, host endpoints or IPv6 locks no daemon out", async () => {
    const logged = ops1.daemon.log().length;
    const deny = { order: 10, types: ['Ingress'], ingress: [{ action: 'Deny' }] };
    const unrelated = {
      namespace: { ...deny, namespaceSelector: "team == 'other'" },
      'pre-dnat': { ...deny, preDNAT: true, applyOnForward: true },
      ipv6: { ...deny, ingress: [{ action: 'Deny', ipVersion: 6 }] },
    };
    for (const [name, spec] of Object.entries(unrelated)) await site.apply('GlobalNetworkPolicy', name, spec);
    await killLeader(ops1);
    await ops1.must('verify');
    assert.doesNotMatch(ops1.daemon.log().slice(logged), /"policy\.blocked"/);
    await site.calicoctl(['delete', 'globalnetworkpolicy', ...Object.keys(unrelated)]);
  });

  test('an agent without the share gets no member, and nothing is written to its mount point', async () => {
    const status = await ops1.healthy();
    const bare = agentNames.find((name) => status.containers.every(({ agent }) => agent !== name)) ?? assert.fail('no agent is free');
    const drained = containerWith(status, 'follower').agent ?? '';
    await site.host(bare).sh('umount /srv/regent/share');
    await ops1.must('drain', drained);
    const moved = await ops1.healthy(({ containers }) => containers.every(({ agent }) => agent !== drained));
    assert.ok(moved.containers.every(({ agent }) => agent !== bare));
    await ops1.statusSays(new RegExp(`avoiding ${bare}.*share`));
    assert.equal(await site.host(bare).sh('ls -A /srv/regent/share'), '');
    await site.mountShare(bare);
    await ops1.must('undrain', drained);
    await killLeader(ops1);
    await assertWorkIsKept(ops1);
  });

  test('an agent that has run before takes the storage attribute only with the flag that the manual names', async () => {
    const { agent, containerId } = containerWith(await ops1.healthy(), 'follower');
    const refused = await site.startAgent(agent as AgentName, '--attributes=storage:/srv/regent');
    await refused.exited;
    assert.match(refused.log(), /Incompatible agent info detected/);
    await site.startAgent(agent as AgentName, '--attributes=storage:/srv/regent', '--reconfiguration_policy=additive');
    await site.agentsAreActive();
    await ops1.healthy(({ containers }) => containers.some((container) => container.containerId === containerId));
  });

  test('beside an open agent, verify and upgrade fail and no container starts, until that agent requires a login', async () => {
    const status = await ops1.healthy();
    const leader = containerWith(status, 'leader').agent as AgentName;
    const { containerId } = containerWith(status, 'follower');
    await site.startOpenAgent(leader, '--attributes=storage:/srv/regent', '--reconfiguration_policy=additive');
    await site.agentsAreActive();
    const { exitCode, stdout } = await ops1.run('verify');
    assert.match(stdout, new RegExp(`the Mesos agent ${leader}, which requires no login`));
    assert.equal(exitCode, 1);
    ops1.configure('regent-node:next');
    const upgrade = await ops1.run('upgrade');
    assert.match(upgrade.stderr, new RegExp(`no container can be replaced: the Mesos agent ${leader} requires no login`));
    assert.notEqual(upgrade.exitCode, 0);
    ops1.configure(image);
    site.killContainer(containerId ?? '');
    await ops1.statusSays(new RegExp(`1 container waits: the Mesos agent ${leader} requires no login`));
    await site.startAgent(leader, '--attributes=storage:/srv/regent', '--reconfiguration_policy=additive');
    await ops1.healthy();
    await ops1.must('verify');
  });

  test('a new principal is refused beforehand, and repairs continue', async () => {
    ops1.configure(image, { 'mesos-principal': 'other' });
    for (const [command, ...args] of [['doctor'], ['apply'], ['run', '--socket', '/srv/second.sock']] as const) {
      const { exitCode, stdout, stderr } = await ops1.run(command, ...args);
      assert.match(stdout + stderr, /Mesos would refuse a daemon with the principal "other"[^]*regent down/);
      assert.notEqual(exitCode, 0);
    }
    ops1.configure(image);
    await killLeader(ops1);
  });

  test('a master that demands a login is said to refuse the daemon', async () => {
    site.host('master').write('/srv/logins', JSON.stringify({ credentials: [{ principal: 'regent', secret: 'another' }] }));
    await site.startMaster('--authenticate_http_frameworks', '--http_framework_authenticators=basic', '--credentials=/srv/logins');
    await ops1.statusSays(/Mesos refuses this daemon.*401/);
    await site.startMaster();
    await site.agentsAreActive();
    await ops1.healthy();
  });

  test('a standby on another host says so, and takes over when the first host loses power', async () => {
    ops2.configure(image);
    ops2.host.write('/srv/key', readFileSync(join(ops1.host.folder, 'srv/key')));
    await ops2.start('gateway');
    await ops2.start('run');
    await ops2.statusSays(/^Cluster +site: standing by\nActive +the daemon on ops1/);
    await ops1.host.powerOff();
    await killLeader(ops2);
    await assertWorkIsKept(ops2);
  });

  test('down leaves no policy and no warning', async () => {
    assert.equal((await policies()).length, 2);
    const logged = ops2.daemon.log().length;
    const { exitCode, stderr } = await ops2.run('down');
    assert.deepEqual([exitCode, stderr.match(/.*warn.*/gi)], [0, null]);
    await ops2.daemon.exited;
    assert.equal(ops2.daemon.exitCode(), 0);
    assert.doesNotMatch(ops2.daemon.log().slice(logged), /"level":[45]0/);
    assert.deepEqual(await policies(), []);
    await ops2.stop();
  });

  test(`${lastRelease.version} runs on the same share, and is upgraded and rolled back by the manual's steps`, async () => {
    const old = new Regent(site.host('ops2'), await prepareRelease(lastRelease.commit));
    const oldImage = await old.image();
    site.addImage(oldImage.tag, oldImage.path);
    old.configure(oldImage.tag);
    await old.start('gateway');
    await old.start('run');
    await old.healthy();
    await assertWorkIsKept(old);
    await using jupyter = await old.jupyter();
    const kernel = await jupyter.startKernel();
    await jupyter.runInKernel(kernel, 'answer = 6 * 7');

    async function move(from: Regent, to: Regent, fromImage: string, toImage: string): Promise<void> {
      const { containers } = await from.healthy();
      await from.stop();
      to.configure(fromImage);
      await to.start('gateway');
      await to.start('run');
      const adopted = await to.healthy();
      assert.deepEqual(new Set(adopted.containers.map(({ taskId }) => taskId)), new Set(containers.map(({ taskId }) => taskId)));
      to.configure(toImage);
      await to.must('upgrade');
      await to.healthy((status) => !status.containers.some(({ taskId }) => containers.some((each) => each.taskId === taskId)));
      await assertWorkIsKept(to);
      assert.match(await jupyter.runInKernel(kernel, 'print(answer)'), /^(regent: .* restored 1 variable .*\n)?42\n$/);
    }
    await move(old, ops2, oldImage.tag, image);
    await ops2.must('verify');
    await move(ops2, old, image, oldImage.tag);
  });
});
