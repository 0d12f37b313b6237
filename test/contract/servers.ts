/** Programs, an etcd and a TCP proxy for tests. Child processes are killed when the test process exits. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cacheDirectory } from '../../src/host/image/image.ts';
import { createEtcdJsonClient, type EtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { until } from '../support/deadline.ts';
import { freePort } from '../support/free-ports.ts';
import { skipUnless } from '../support/prerequisites.ts';

/** The image build installs it, with `etcdctl` beside it. */
export const etcdProgram = join(cacheDirectory(), 'bin/etcd');
/** The reason to skip tests that need a real etcd, or false. */
export const noEtcd = skipUnless(existsSync(etcdProgram), `${etcdProgram} is missing`);

const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export interface Program {
  readonly child: ChildProcess;
  /** Its stdout and stderr so far. */
  readonly output: () => string;
  /** Resolves with its exit status, or the signal that killed it. */
  readonly ended: Promise<number | string>;
}

export function start(
  program: string,
  args: readonly string[],
  options: { readonly env?: NodeJS.ProcessEnv; readonly cwd?: string } = {},
): Program {
  const child = spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
  running.add(child);
  let written = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text: string) => (written += text));
  const ended = new Promise<number | string>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('close', (code, signal) => {
      running.delete(child);
      resolve(code ?? signal ?? 'ended');
    });
  });
  return { child, output: () => written, ended };
}

export async function listening(server: Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** A single-member etcd on free ports, with its data on tmpfs if possible. The data survives `kill` and `start`. */
export class TestEtcd {
  readonly url: string;
  readonly client: EtcdJsonClient;
  readonly #folder: string;
  readonly #peerPort: number;
  #program: Program | null = null;

  private constructor(port: number, peerPort: number) {
    this.url = `http://127.0.0.1:${port}`;
    this.client = createEtcdJsonClient([this.url], 2_000);
    this.#peerPort = peerPort;
    this.#folder = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'regent-test-etcd-'));
    process.on('exit', () => rmSync(this.#folder, { recursive: true, force: true }));
  }

  static async start(): Promise<TestEtcd> {
    const etcd = new TestEtcd(await freePort(), await freePort());
    await etcd.start();
    return etcd;
  }

  async start(): Promise<void> {
    const peer = `http://127.0.0.1:${this.#peerPort}`;
    const program = start(etcdProgram, [
      '--name',
      'test',
      '--data-dir',
      this.#folder,
      '--unsafe-no-fsync',
      '--log-level',
      'error',
      '--listen-client-urls',
      this.url,
      '--advertise-client-urls',
      this.url,
      '--listen-peer-urls',
      peer,
      '--initial-advertise-peer-urls',
      peer,
      '--initial-cluster',
      `test=${peer}`,
      '--heartbeat-interval',
      '20',
      '--election-timeout',
      '200',
    ]);
    this.#program = program;
    await until(
      'etcd answers',
      async () => {
        if (program.child.exitCode !== null) throw new Error(`etcd exited: ${program.output()}`);
        return this.client.get('/').then(
          () => true,
          () => false,
        );
      },
      10_000,
    );
  }

  async kill(): Promise<void> {
    this.#program?.child.kill('SIGKILL');
    await this.#program?.ended;
  }

  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** A proxy to a loopback port. It records what clients send, and can stall or reset their connections. */
export class TcpProxy {
  readonly #server: Server;
  readonly #pairs = new Set<readonly [Socket, Socket]>();
  #received = '';
  #isHeld = false;
  port = 0;

  private constructor(target: number) {
    this.#server = createServer((client) => {
      const upstream = connect(target, '127.0.0.1');
      const pair = [client, upstream] as const;
      this.#pairs.add(pair);
      const end = (): void => {
        this.#pairs.delete(pair);
        client.destroy();
        upstream.destroy();
      };
      for (const socket of pair) socket.on('error', end).on('close', end);
      client.on('data', (bytes: Buffer) => {
        this.#received += bytes.toString('latin1');
        upstream.write(bytes);
      });
      upstream.on('data', (bytes: Buffer) => client.write(bytes));
      if (this.#isHeld) for (const socket of pair) socket.pause();
    });
  }

  static async to(target: number): Promise<TcpProxy> {
    const proxy = new TcpProxy(target);
    proxy.port = await listening(proxy.#server);
    return proxy;
  }

  /** The bytes that clients have sent, on all connections. */
  get received(): string {
    return this.#received;
  }

  get connections(): number {
    return this.#pairs.size;
  }

  /** Stops forwarding without closing a connection, as a network partition does. */
  hold(): void {
    this.#isHeld = true;
    for (const pair of this.#pairs) for (const socket of pair) socket.pause();
  }

  release(): void {
    this.#isHeld = false;
    for (const pair of this.#pairs) for (const socket of pair) socket.resume();
  }

  close(): void {
    for (const [client] of this.#pairs) client.resetAndDestroy();
    this.#server.close();
  }
}
