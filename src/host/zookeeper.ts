/** A member of the ZooKeeper ensemble in which the Mesos masters elect their leader, from Debian's packages. */
import { createConnection } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Program } from './program.ts';

export const java = '/usr/bin/java';
export const zooKeeperJars = ['/usr/share/java/zookeeper.jar', '/usr/share/java/slf4j-simple.jar'] as const;

type Properties = Readonly<Record<string, string | number | boolean>>;

const assignments = (properties: Properties): readonly string[] => Object.entries(properties).map(([name, value]) => `${name}=${value}`);

/** The ensemble stores a few small nodes, so the JVM is tuned for little memory and a quick start. */
export function zooKeeperProgram(configFile: string, systemProperties: Properties = {}): Program {
  return {
    command: [
      java,
      '-Xms16m',
      '-Xmx64m',
      '-XX:+UseSerialGC',
      '-XX:TieredStopAtLevel=1',
      ...assignments({ 'org.slf4j.simpleLogger.defaultLogLevel': 'warn', ...systemProperties }).map((property) => `-D${property}`),
      '-cp',
      zooKeeperJars.join(':'),
      'org.apache.zookeeper.server.quorum.QuorumPeerMain',
      configFile,
    ],
  };
}

interface Member {
  readonly address: string;
  readonly port: number;
  readonly dataDir: string;
  /** `host:quorum port:election port` of every member, by id from 1. */
  readonly ensemble: readonly string[];
}

/** The text of zoo.cfg; see the ZooKeeper Administrator's Guide, "Configuration Parameters". */
export function zooKeeperConfig({ address, port, dataDir, ensemble }: Member, overrides: Properties = {}): string {
  const lines = assignments({
    tickTime: 500,
    initLimit: 40,
    syncLimit: 10,
    dataDir,
    clientPort: port,
    clientPortAddress: address,
    'admin.enableServer': false,
    'autopurge.purgeInterval': 1,
    '4lw.commands.whitelist': 'srvr',
    ...Object.fromEntries(ensemble.map((member, k) => [`server.${k + 1}`, member])),
    ...overrides,
  });
  return `${lines.join('\n')}\n`;
}

/** `leader`, `follower` or `standalone`; `null` if the server is unresponsive or not part of a quorum. */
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
