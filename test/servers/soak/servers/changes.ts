/** Scenarios in which the operator changes the deployment. */
import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shareMount } from '../../../../src/modes/servers/parts/host-storage.ts';
import { hostPaths, unitName } from '../../../../src/modes/servers/paths.ts';
import { cacheDirectory } from '../../../../src/host/image/image.ts';
import { command } from '../../../../src/util/process.ts';
import { interruptDeploy } from '../../hosts/lifecycle-checks.ts';
import { operatorSoak } from '../../hosts/operator-soak.ts';
import type { DeployedCluster } from '../../hosts/site/deployed-cluster.ts';
import type { Server } from '../../hosts/site/site.ts';
import { linkOrCopy, thisCheckout } from '../../hosts/test-host.ts';
import type { Scenario } from './scenario.ts';

const addresses = (servers: readonly Server[]): readonly string[] => servers.map(({ address }) => address);

const withoutFailures: Pick<Scenario, 'check'> = { check: ({ failures }) => assert.deepEqual(failures, []) };

export const operatorCommands: Scenario = {
  async run({ cluster, client, log }) {
    for (const [name, check] of Object.entries(operatorSoak)) {
      log(name);
      await check(cluster);
      client.useTokenOf(cluster.url);
      await cluster.redundant();
    }
  },
};

export const replaceHost: Scenario = {
  async run({ site, cluster, client, user, log }) {
    await client.save('before-replacement.txt', 'healed');
    const file = join(shareMount(hostPaths(cluster.name)), 'training.log');
    await site.server(1).host.sh(`systemd-run --unit=writer sh -c 'while sleep 0.2; do date >>${file}; done'`);
    const invocation = (): Promise<string> =>
      site.server(3).host.sh(`systemctl show --value --property=InvocationID ${unitName(cluster.name, 'share')}`);
    const before = await invocation();
    const { host } = await site.add(2);
    await cluster.deploy();
    await site.server(1).host.sh('systemctl stop writer');
    assert.equal(await invocation(), before, 'the share of host3 was remounted');
    log(`host2 was replaced, and runs Debian ${(await host.sh('cat /etc/debian_version')).trim()}`);
    await cluster.redundant();
    // Every quorum now needs the new host.
    await site.cut(site.server(1));
    await user.saved();
    await cluster.healthy();
    assert.equal(await client.read('before-replacement.txt'), 'healed');
    await site.server(1).host.boot();
  },
};

export const addAndRemoveHost: Scenario = {
  ...withoutFailures,
  async run({ site, cluster, log }) {
    const original = site.servers;
    const added = await site.add(4, { debian: 13 });
    await cluster.deploy({ hosts: addresses(site.servers), nodes: 4 });
    await cluster.healthy();
    await cluster.verify();
    log('host4 runs a container');
    await cluster.deploy({ hosts: addresses(original), nodes: 3 });
    await cluster.healthy(original);
    assert.equal(await added.host.sh(`systemctl list-units --no-legend --state=active 'regent-*.service'`), '');
    await site.remove(added);
  },
};

/** Swaps a running control host for a new one. Each attempt comes from a new workstation. */
export const interruptedSwap: Scenario = {
  async run({ site, cluster, log }) {
    const old = site.servers[2] ?? assert.fail('the site has no third server');
    const successor = await site.add(old.number + 2);
    cluster.configure({ hosts: addresses(site.servers.filter((server) => server !== old)) });
    for (const unit of ['infra-etcd', 'ceph-mon', 'ceph-osd']) {
      await interruptDeploy(cluster, successor, unit);
      log(`deploy was killed at ${unit}`);
      site.workstation.wipe();
      cluster.configure();
    }
    await cluster.deploy();
    await site.remove(old);
  },
};

export const upgrade: Scenario = {
  ...withoutFailures,
  async run({ site, cluster, upgradeCount, log }) {
    for (let number = 1; number <= upgradeCount; number += 1) {
      const folder = join(site.workstation.software, 'next');
      await command('rm', ['-rf', '--one-file-system', folder]);
      const version = `version ${number}`;
      cluster.launcher = await buildNextVersion(folder, version);
      const before = await countElections(cluster);
      await cluster.run('upgrade');
      await cluster.redundant();
      for (const { host } of site.servers)
        assert.match(
          await host.sh(`journalctl --unit=${unitName(cluster.name, 'daemon')}`),
          new RegExp(`this is the daemon of ${version}`),
        );
      for (const k of [0, 1, 2]) assert.equal(await cluster.run('ssh', `${cluster.name}-${k}`, '--', 'cat /etc/next-version'), version);
      const after = await countElections(cluster);
      const [elections, transfers] = [after.elections - before.elections, after.transfers - before.transfers];
      log(`${version}: ${elections} elections, ${transfers} planned transfers, ${after.lostLeases - before.lostLeases} lost daemon leases`);
      assert.ok(elections <= transfers, `the upgrade to ${version} caused an unplanned election`);
    }
  },
};

/** The totals so far. Each election raises etcd's term, even one that the same leader wins. */
async function countElections(cluster: DeployedCluster): Promise<Record<'elections' | 'transfers' | 'lostLeases', number>> {
  const response = await cluster.run('ssh', '--root', `${cluster.name}-0`, '--', 'etcdctl get --write-out=json soak/term');
  const codes = (await cluster.daemonLogs()).map(({ code }) => code);
  return {
    elections: (JSON.parse(response) as { header: { raft_term: number } }).header.raft_term,
    transfers: codes.filter((code) => code === 'leader.transferring').length,
    lostLeases: codes.filter((code) => code === 'daemon.lease_lost' || code === 'daemon.lease_regained').length,
  };
}

/** Copies this checkout, changes its daemon and its node image, and returns its launcher. */
async function buildNextVersion(folder: string, version: string): Promise<string> {
  mkdirSync(join(folder, '.cache'), { recursive: true });
  const sources = readdirSync(thisCheckout).filter((entry) => !['.git', '.cache', 'node_modules', 'test'].includes(entry));
  await command('cp', ['--archive', ...sources.map((entry) => join(thisCheckout, entry)), folder]);
  await linkOrCopy(join(thisCheckout, 'node_modules'), join(folder, 'node_modules'));
  for (const entry of ['image', 'bin', 'python']) await linkOrCopy(join(cacheDirectory(), entry), join(folder, '.cache', entry));
  await command('sh', ['-c', 'cp "$0"/etcd-*.tar "$1"', cacheDirectory(), join(folder, '.cache')]);
  appendFileSync(join(folder, 'src/daemon/daemon.ts'), `console.log('this is the daemon of ${version}');\n`);
  writeFileSync(join(folder, 'image/rootfs/etc/next-version'), version);
  await command('env', ['--unset=REGENT_CACHE', join(folder, 'regent'), 'image'], { timeoutMs: 900_000 });
  return join(folder, 'regent');
}

export const redeploy: Scenario = {
  async run({ cluster }) {
    const { url, name } = cluster;
    await cluster.run('ssh', `${name}-0`, '--', 'etcdctl put soak/redeploy kept');
    await cluster.run('undeploy', '--yes');
    assert.equal((await cluster.deploy()).url, url);
    assert.equal(await cluster.run('ssh', `${name}-0`, '--', 'etcdctl get --print-value-only soak/redeploy'), 'kept\n');
  },
};
