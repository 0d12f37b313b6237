/** A private ZooKeeper server from Debian's package, on loopback. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { until } from '../../support/deadline.ts';
import { skipUnless } from '../../support/prerequisites.ts';

const jars = '/usr/share/java';
const classpath = ['zookeeper.jar', 'zookeeper-jute.jar']
  .map((jar) => join(jars, jar))
  .concat(join(jars, '*'))
  .join(':');

/** The reason to skip, or `false` if ZooKeeper is installed. */
export const realZooKeeperIsMissing = skipUnless(
  existsSync(join(jars, 'zookeeper.jar')) && existsSync('/usr/bin/java'),
  'ZooKeeper or Java is missing',
);

export class RealZooKeeper {
  readonly address: string;
  readonly #folder: string;
  #process: ChildProcess;

  private constructor(folder: string, address: string) {
    this.#folder = folder;
    this.address = address;
    this.#process = this.#run();
  }

  static async start(): Promise<RealZooKeeper> {
    const folder = mkdtempSync(join(tmpdir(), 'regent-zookeeper-'));
    // With a private address, no other test can take the port during a restart.
    const ip = ['127', ...Array.from({ length: 3 }, () => randomInt(1, 255))].join('.');
    writeFileSync(
      join(folder, 'zoo.cfg'),
      `tickTime=500\ndataDir=${folder}/data\nclientPort=2181\nclientPortAddress=${ip}\nadmin.enableServer=false\n` +
        'maxSessionTimeout=60000\n4lw.commands.whitelist=srvr,cons\n',
    );
    const server = new RealZooKeeper(folder, `${ip}:2181`);
    await waitUntilServing(server.address);
    return server;
  }

  #run(): ChildProcess {
    return spawn(
      'java',
      ['-Xmx128m', '-cp', classpath, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', join(this.#folder, 'zoo.cfg')],
      { stdio: 'ignore' },
    );
  }

  /** Kills and restarts the server. Its sessions survive on disk. */
  async restart(): Promise<void> {
    await this.#kill();
    this.#process = this.#run();
    await waitUntilServing(this.address);
  }

  /** Runs one command in ZooKeeper's own CLI. */
  shell(...command: string[]): string {
    return execFileSync('java', ['-Xmx64m', '-cp', classpath, 'org.apache.zookeeper.ZooKeeperMain', '-server', this.address, ...command], {
      encoding: 'utf8',
      // This includes stderr in the error.
      stdio: 'pipe',
    });
  }

  /** Whether the last request on some connection was a ping. */
  async hasAnsweredPing(): Promise<boolean> {
    return (await fourLetterCommand(this.address, 'cons')).includes('lop=PING');
  }

  async stop(): Promise<void> {
    await this.#kill();
    rmSync(this.#folder, { recursive: true });
  }

  async #kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    if (this.#process.exitCode === null && this.#process.signalCode === null) await once(this.#process, 'exit');
  }
}

/** Sends one of ZooKeeper's four-letter commands. Resolves with an empty string if the server does not respond. */
function fourLetterCommand(address: string, command: string): Promise<string> {
  const { hostname, port } = new URL(`tcp://${address}`);
  const socket = connect(Number(port), hostname);
  socket.setTimeout(2_000, () => socket.destroy());
  socket.once('connect', () => socket.end(command));
  return text(socket).catch(() => '');
}

/** An open port is not enough: a starting server accepts connections, and may never answer them. */
async function waitUntilServing(address: string): Promise<void> {
  await until('ZooKeeper serves', async () => (await fourLetterCommand(address, 'srvr')).startsWith('Zookeeper version'), 60_000, 100);
}
