/** Scenarios for the storage, the certificates and the floating address. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { issueCertificate, type KeyedCertificate } from '../../../../src/adapters/tls/authority.ts';
import { issueSeries } from '../../../../src/adapters/tls/series.ts';
import type { Secrets } from '../../../../src/modes/servers/deployment.ts';
import { seriesFile } from '../../../../src/modes/servers/parts/certificate-files.ts';
import { etcdMemberSubject, hostSubject, tlsFiles } from '../../../../src/modes/servers/parts/certificates.ts';
import { etcdDataFolder } from '../../../../src/modes/servers/parts/etcd-members.ts';
import { gatewayFolder } from '../../../../src/modes/servers/parts/gateway-account.ts';
import { gatewayPem } from '../../../../src/modes/servers/parts/gateway-certificate.ts';
import { cephData, shareMount } from '../../../../src/modes/servers/parts/host-storage.ts';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import { floatingAddress, type Server, type Site } from '../../hosts/site/site.ts';
import { thisCheckout } from '../../hosts/test-host.ts';
import { until } from '../../../support/deadline.ts';
import { storageUnits, type Scenario } from './scenario.ts';

const dayMs = 86_400_000;

/** The other replicas have nothing to copy to the returning one, so it must still have every write that it acknowledged. */
export const unsyncedWrites: Scenario = {
  async run({ site, cluster }) {
    const folder = join(shareMount(hostPaths(cluster.name)), 'unsynced');
    const [writer, victim] = [site.server(1), site.server(2)];
    await writer.host.sh(`mkdir -p ${folder}; cd ${folder}; echo old | tee overwritten renamed deleted`);
    await victim.host.sh('sync --file-system /var/lib');
    await writer.host.sh(`cd ${folder}; echo new | tee overwritten staged; mv staged renamed; rm deleted`);
    await site.cut(victim);
    await victim.host.boot();
    await cluster.redundant();
    for (const { host } of site.servers) assert.equal(await host.sh(`cd ${folder}; grep '' *`), 'overwritten:new\nrenamed:new\n');
  },
};

export const lostData: Scenario = {
  async run({ site, cluster, client }) {
    const paths = hostPaths(cluster.name);
    const server = site.server(3);
    await client.save('refilled.txt', 'kept');
    for (const unit of [...storageUnits.toReversed(), 'infra-etcd']) await cluster.systemctl(server, 'stop', unit);
    await server.host.sh(`rm -r ${cephData(paths)}/* ${etcdDataFolder(paths)}/member`);
    assert.match(JSON.stringify((await cluster.deploy()).changes), /added an etcd member.*created a store/);
    await cluster.redundant();
    // Reads now need the new store.
    await cluster.systemctl(site.server(1), 'stop', 'ceph-osd');
    assert.equal(await server.host.sh(`cat ${shareMount(paths)}/notebooks/refilled.txt`), 'kept');
    await cluster.systemctl(site.server(1), 'start', 'ceph-osd');
  },
};

/** The hosts share this machine's clock, so the certificates are aged instead. */
export const certificateRenewal: Scenario = {
  async run({ site, cluster }) {
    const paths = hostPaths(cluster.name);
    const { ca: _ca, ...files } = tlsFiles(paths);
    const server = site.server(3);
    const { host } = server;
    const secrets = JSON.parse(readFileSync(host.path(paths.secrets), 'utf8')) as Secrets;
    const authority = JSON.parse(secrets['cluster-ca'] ?? '') as KeyedCertificate;
    const [, address = ''] = /([\d.]+):2379/.exec(await host.sh('ss -Hltn')) ?? [];

    const running = await cluster.instances();
    for (const [pem, subject, ports] of [
      [files.etcdMember, etcdMemberSubject, [2379, 2380]],
      [files.host, hostSubject, [24_007]],
    ] as const) {
      const request = { subject, names: [address], uses: ['server', 'client'] } as const;
      const series = issueSeries(authority, request);
      writeFileSync(
        host.path(seriesFile(pem)),
        JSON.stringify([issueCertificate(authority, { ...request, validForMs: dayMs }), ...series]),
      );
      await cluster.systemctl(server, 'start', 'renewal');
      for (const port of ports) {
        const { stdout } = await host.run(['openssl', 's_client', '-connect', `${address}:${port}`, '-cert', pem]);
        assert.equal(new X509Certificate(stdout).serialNumber, new X509Certificate(series[0].certificate).serialNumber, `port ${port}`);
      }
    }
    assert.deepEqual(await cluster.instances(), running);

    const expired = issueCertificate(authority, {
      subject: 'expired',
      uses: ['server', 'client'],
      startsInMs: -9 * dayMs,
      validForMs: dayMs,
    });
    const all = [...Object.values(files), gatewayPem(paths)];
    for (const pem of all) writeFileSync(host.path(pem), expired.certificate + expired.privateKey, { flush: true });
    await site.cut(server);
    await host.boot();
    await cluster.redundant();
    for (const pem of all) assert.ok(new X509Certificate(readFileSync(host.path(pem))).validToDate.getTime() > Date.now(), pem);
  },
};

function soleHolder(site: Site, except?: Server): Promise<Server> {
  const poll = async (): Promise<Server | undefined> => {
    const found = await Promise.all(site.servers.map(({ host }) => host.sh(`ip address show to ${floatingAddress}`)));
    const [holder, ...more] = site.servers.filter((_, k) => found[k] !== '');
    return more.length === 0 && holder !== except ? holder : undefined;
  };
  return until('one host has the floating address', poll, 30_000, 250);
}

export const gatewayFaults: Scenario = {
  async run({ site, cluster, user }) {
    for (const [fault, repair, unit] of [
      ['kill --signal=STOP', 'kill --signal=CONT', 'gateway'],
      ['stop', 'start', 'gateway'],
      ['stop', 'start', 'keepalived'],
    ] as const) {
      const holder = await soleHolder(site);
      await cluster.systemctl(holder, fault, unit);
      const successor = await soleHolder(site, holder);
      await cluster.systemctl(holder, repair, unit);
      await user.saved();
      assert.equal((await soleHolder(site)).name, successor.name);
    }

    const holder = await soleHolder(site);
    const leader = (await cluster.healthy()).containers.find(({ etcdMember }) => etcdMember === 'leader') ?? assert.fail('no leader');
    const { host } = site.servers.find(({ name }) => name === leader.agent) as Server;
    await host.sh(`for pid in $(find /sys/fs/cgroup -path '*/regent-${cluster.name}-containers/*/cgroup.procs' -exec sort -u {} +); do
      kill -KILL "$pid" || true
    done`);
    await until(
      'the leader is replaced',
      async () => (await cluster.healthy()).containers.every(({ taskId }) => taskId !== leader.taskId),
      90_000,
      500,
    );
    assert.equal((await soleHolder(site)).name, holder.name, 'a container failover moved the address');
  },
};

/** Runs the configuration from the manual. */
export const loadBalancer: Scenario = {
  async run({ site, cluster, client }) {
    const [, config = ''] = /```haproxy\n([^`]+)```/.exec(readFileSync(join(thisCheckout, 'docs/operations/deployment.md'), 'utf8')) ?? [];
    const { host } = site.server(1);
    await host.sh('apt-get update; apt-get install --yes --no-install-recommends haproxy');
    await host.sh('cat >/etc/haproxy/haproxy.cfg; systemctl restart haproxy', { input: config.replace('bind :443', 'bind :8443') });
    await client.save('balanced.txt', 'through HAProxy');
    const url = `https://localhost:8443/files/balanced.txt`;
    const token = new URL(cluster.url).searchParams.get('token');
    const curl = `curl -sS --cacert ${gatewayFolder(hostPaths(cluster.name))}/authority.pem -H 'Authorization: token ${token}' ${url}`;
    const read = async (): Promise<void> => assert.equal(await host.sh(`for _ in {1..6}; do ${curl}; done`), 'through HAProxy'.repeat(6));
    await read();
    const victim = site.server(2);
    await site.cut(victim);
    await cluster.healthy();
    await read();
    await victim.host.boot();
    await host.sh('systemctl disable --now haproxy');
  },
};
