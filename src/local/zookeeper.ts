/** A ZooKeeper ensemble of the rig's own, from Debian's packages, for several masters to stand for election in. */
import { existsSync, mkdirSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { MachineError } from '../domain/errors.ts';
import type { RigDescription } from './description.ts';
import { writeIfDifferent } from './files.ts';
import type { Service } from './services.ts';

const java = '/usr/bin/java';
const jars = ['/usr/share/java/zookeeper.jar', '/usr/share/java/slf4j-simple.jar'];

/** A master that ZooKeeper has not heard of for so long leads no more: long enough for a machine that is busy. */
export const masterSessionMs = 4_000;

/** Each server's own ports on the machine's address on the bridge: for clients, for its peers, and for their elections. */
const ports = (server: number) => ({ client: 2180 + server, peers: 2880 + server, election: 3880 + server });
const servers = [1, 2, 3];

export const zooKeeperPorts: readonly number[] = servers.flatMap((server) => Object.values(ports(server)));

/** `host:port` of each server. */
export const zooKeeperServers = (hostAddress: string): readonly string[] =>
  servers.map((server) => `${hostAddress}:${ports(server).client}`);

/** @throws {MachineError} where the machine has no ZooKeeper, or no Java */
export function checkZooKeeper(): void {
  const missing = [java, ...jars].filter((file) => !existsSync(file));
  if (missing.length > 0)
    throw new MachineError(`several masters need ZooKeeper, and this machine has no ${missing.join(', ')}`, {
      next: 'Repeat the command with --masters 3, which installs it, or run: apt-get install libzookeeper-java default-jre-headless',
    });
}

/** Their folders are made; with one master there is none. */
export function zooKeeperServices(rig: RigDescription): readonly Service[] {
  return rig.zookeeper.map((_, k) => {
    const server = servers[k] ?? 0;
    const folder = join(rig.stateDir, 'zookeeper', String(server));
    mkdirSync(folder, { recursive: true });
    writeIfDifferent(join(folder, 'myid'), `${server}\n`);
    writeIfDifferent(join(folder, 'zoo.cfg'), configuration(rig, server, folder));
    return {
      name: `zookeeper-${server}`,
      command: [
        java,
        // Little to keep, and two cores for all.
        '-Xms16m',
        '-Xmx64m',
        '-XX:+UseSerialGC',
        '-XX:TieredStopAtLevel=1',
        '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
        '-cp',
        jars.join(':'),
        'org.apache.zookeeper.server.quorum.QuorumPeerMain',
        join(folder, 'zoo.cfg'),
      ],
    };
  });
}

/** ZooKeeper Administrator's Guide, "Configuration Parameters". */
function configuration({ hostAddress }: RigDescription, server: number, folder: string): string {
  return [
    // Milliseconds; a session lasts two of them at least.
    'tickTime=500',
    'initLimit=40',
    'syncLimit=10',
    `dataDir=${folder}`,
    `clientPort=${ports(server).client}`,
    `clientPortAddress=${hostAddress}`,
    'admin.enableServer=false',
    'autopurge.purgeInterval=1',
    '4lw.commands.whitelist=srvr',
    ...servers.map((other) => `server.${other}=${hostAddress}:${ports(other).peers}:${ports(other).election}`),
    '',
  ].join('\n');
}

/** What a server says that it is: `leader`, `follower`, `standalone`; `null` where it answers nothing, or belongs to no quorum now. */
export async function zooKeeperMode(server: string, timeoutMs = 1_000): Promise<string | null> {
  const [, host = '', port = ''] = /^(.*):(\d+)$/.exec(server) ?? [];
  const socket = createConnection({ host, port: Number(port), signal: AbortSignal.timeout(timeoutMs) });
  try {
    socket.write('srvr');
    return /^Mode: (\w+)$/m.exec(await text(socket))?.[1] ?? null;
  } catch {
    return null;
  } finally {
    socket.destroy();
  }
}
