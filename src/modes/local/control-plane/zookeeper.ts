/** The local cluster's ZooKeeper ensemble, from Debian's packages. Multiple Mesos masters use it for leader election. */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { java, zooKeeperConfig, zooKeeperJars, zooKeeperProgram } from '../../../host/zookeeper.ts';
import { writeIfDifferent } from '../../../util/files.ts';
import type { LocalCluster } from '../description.ts';
import type { Service } from '../host/services.ts';

/** The ZooKeeper session timeout, after which an unresponsive master loses leadership. It is long enough for a busy host. */
export const masterSessionMs = 4_000;

/** A server's client, quorum and election ports on the host's bridge address. */
const ports = (server: number) => ({ client: 2180 + server, peers: 2880 + server, election: 3880 + server });
const servers = [1, 2, 3];

export const zooKeeperPorts: readonly number[] = servers.flatMap((server) => Object.values(ports(server)));

/** `host:port` of each server. */
export const zooKeeperServers = (hostAddress: string): readonly string[] =>
  servers.map((server) => `${hostAddress}:${ports(server).client}`);

/** @throws {MachineError} if ZooKeeper or Java is not installed */
export function checkZooKeeper(): void {
  const missing = [java, ...zooKeeperJars].filter((file) => !existsSync(file));
  if (missing.length > 0)
    throw new MachineError(`several masters need ZooKeeper, and this machine has no ${missing.join(', ')}`, {
      next: 'Repeat the command with --masters 3, which installs it, or run: apt-get install libzookeeper-java default-jre-headless',
    });
}

/** Writes each server's folder and configuration, and returns the services. Empty with a single master. */
export function zooKeeperServices(cluster: LocalCluster): readonly Service[] {
  return cluster.zookeeper.map((_, k) => {
    const server = servers[k] ?? 0;
    const folder = join(cluster.stateDir, 'zookeeper', String(server));
    mkdirSync(folder, { recursive: true });
    writeIfDifferent(join(folder, 'myid'), `${server}\n`);
    const ensemble = servers.map((other) => `${cluster.hostAddress}:${ports(other).peers}:${ports(other).election}`);
    const config = join(folder, 'zoo.cfg');
    writeIfDifferent(config, zooKeeperConfig({ address: cluster.hostAddress, port: ports(server).client, dataDir: folder, ensemble }));
    return { name: `zookeeper-${server}`, ...zooKeeperProgram(config) };
  });
}
