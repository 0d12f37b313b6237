/** Gathers every leading role on one server. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { tlsFiles } from '../../../../src/modes/servers/parts/certificates.ts';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import { parseRecord } from '../../../../src/modes/servers/record.ts';
import { infraClientUrl } from '../../../../src/host/infra-etcd.ts';
import { until } from '../../../support/deadline.ts';
import type { DeployedCluster } from './deployed-cluster.ts';
import { floatingAddress, type Server } from './site.ts';

interface Role {
  isOn(cluster: DeployedCluster, server: Server): Promise<boolean>;
  moveTo(cluster: DeployedCluster, server: Server): Promise<void>;
}

const othersThan = ({ site }: DeployedCluster, server: Server): readonly Server[] => site.servers.filter((other) => other !== server);

function meshAddress({ name }: DeployedCluster, { host }: Server): string {
  const { deployment, self } = parseRecord(readFileSync(host.path(hostPaths(name).record), 'utf8'), 'the record');
  return String(deployment.hosts.find(({ index }) => index === self)?.meshAddress);
}

/** A role that a server wins when its rivals stop. */
const elected = (unit: string, isOn: Role['isOn']): Role => ({
  isOn,
  async moveTo(cluster, server) {
    const others = othersThan(cluster, server);
    await Promise.all(others.map((other) => cluster.systemctl(other, 'stop', unit)));
    await until(`${unit} leads on ${server.name}`, () => isOn(cluster, server), 60_000, 300);
    await Promise.all(others.map((other) => cluster.systemctl(other, 'start', unit)));
  },
});

const mesosMaster: Role = {
  async isOn(cluster, server) {
    const address = meshAddress(cluster, server);
    const { stdout } = await server.host.run([
      'curl',
      '--silent',
      '--include',
      '--max-time',
      '5',
      `http://${address}:5050/master/redirect`,
    ]);
    return [address, server.name].some((leader) => stdout.includes(`//${leader}:5050`));
  },
  // A restart sends a rival to the end of the queue. A real master that is elected while both rivals are stopped exits for lack of a quorum.
  async moveTo(cluster, server) {
    await Promise.all(othersThan(cluster, server).map((other) => cluster.systemctl(other, 'restart', 'mesos-master')));
    await until(`the Mesos master on ${server.name} leads`, () => this.isOn(cluster, server), 60_000, 300);
  },
};

const daemon = elected('daemon', async (cluster, server) => (await cluster.activeDaemon([server])) !== null);

const address = elected('keepalived', async (_, { host }) => (await host.sh(`ip -oneline address show to ${floatingAddress}`)) !== '');

const jupyter: Role = {
  async isOn(cluster, { name }) {
    const { containers, leader } = await cluster.healthy();
    return containers.some(({ taskId, agent }) => taskId === leader && agent === name);
  },
  async moveTo(cluster, server) {
    const heir = (await cluster.healthy()).containers.find(({ agent }) => agent === server.name);
    const script = `etcdctl move-leader $(etcdctl member list | grep -F //${heir?.address}: | cut -d, -f1)`;
    await cluster.run('ssh', '--root', `${cluster.name}-0`, '--', script);
    await until(`Jupyter runs on ${server.name}`, () => this.isOn(cluster, server), 30_000, 250);
  },
};

function infraEtcdctl(cluster: DeployedCluster, servers: readonly Server[]): string {
  const paths = hostPaths(cluster.name);
  const { ca, root } = tlsFiles(paths);
  const endpoints = servers.map((server) => infraClientUrl(meshAddress(cluster, server))).join(',');
  return `${paths.etcdFolder}/etcdctl --endpoints=${endpoints} --cacert=${ca} --cert=${root} --key=${root} --dial-timeout=20s --command-timeout=20s`;
}

const infraEtcd: Role = {
  isOn: async (cluster, server) => (await server.host.sh(`${infraEtcdctl(cluster, [server])} endpoint status`)).includes(', true, false, '),
  async moveTo(cluster, server) {
    const id = `$(${infraEtcdctl(cluster, [server])} endpoint status | cut -d, -f2)`;
    await server.host.sh(`${infraEtcdctl(cluster, cluster.site.servers)} move-leader ${id}`);
  },
};

/** Only ZooKeeper's leader listens for followers. */
async function zooKeeperLeader({ site }: DeployedCluster): Promise<Server | null> {
  for (const server of site.servers) if ((await server.host.sh('ss -Hltn sport = 2888')) !== '') return server;
  return null;
}

/** Chooses ZooKeeper's leader, because that role cannot be transferred. */
export async function arrangeWorstHost(cluster: DeployedCluster): Promise<Server> {
  // Load can cause an election meanwhile, so the last pass must find nothing to move.
  for (let pass = 0; pass < 6; pass += 1) {
    await cluster.redundant();
    const server = await until('ZooKeeper has a leader', () => zooKeeperLeader(cluster), 60_000, 500);
    let isArranged = true;
    for (const role of [mesosMaster, daemon, jupyter, infraEtcd, address]) {
      if (await role.isOn(cluster, server)) continue;
      isArranged = false;
      await role.moveTo(cluster, server);
    }
    if (isArranged) return server;
  }
  return assert.fail('the leading roles do not stay on one server');
}
