/** Embedded masters and an agent as real processes on loopback, with the resources, image and network of the recordings. */
import { spawn, type ChildProcess } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { signalCommand } from '../../../src/stand-ins/mesos/agent/executor.ts';
import { until, within } from '../../support/deadline.ts';
import { freePort } from '../../support/free-ports.ts';
import { FakeZooKeeper } from '../mesos-client/fake-zookeeper.ts';
import { FakeDocker } from './fake-docker.ts';

const programs = join(import.meta.dirname, '../../../src/stand-ins/mesos');
const timeoutMs = 40_000;
/** Polls a condition. A failed request counts as false, and one that hangs fails the wait. */
const waitFor = (what: string, condition: () => Promise<boolean>): Promise<boolean> =>
  until(
    what,
    () =>
      within(
        what,
        condition().catch(() => false),
        timeoutMs,
      ),
    timeoutMs,
  );
const networkName = 'calico-net';
const recordedResources = 'cpus:2;mem:23081;disk:252899;ports:[31000-32000]';

export interface ClusterOptions {
  /** How long an agent may be unresponsive before the master marks it unreachable. */
  readonly agentLostAfterMs?: number;
  /** The agent's resources. Default: those of the recorded agent. */
  readonly resources?: string;
  readonly hostname?: string;
  /** The number of masters in a ZooKeeper election. Default: one standalone master. */
  readonly masters?: number;
  /** `host:port` of a running ZooKeeper. Default: the cluster's own fake. */
  readonly zookeeper?: string;
}

interface RunningMaster {
  readonly url: string;
  readonly process: ChildProcess;
}

const electionPath = '/mesos';

export class Cluster {
  readonly docker = new FakeDocker(['regent-node:latest']);
  readonly zookeeper = new FakeZooKeeper(electionPath, null);
  readonly #folder = mkdtempSync(join(tmpdir(), 'regent-mesos-'));
  readonly #agentPort: number;
  readonly #options: ClusterOptions;
  /** In the order of their start, which is their order of succession. */
  readonly #masters: RunningMaster[] = [];
  #agent: ChildProcess | undefined;

  private constructor(agentPort: number, options: ClusterOptions) {
    this.#agentPort = agentPort;
    this.#options = options;
  }

  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(await freePort(), options);
    await cluster.#startProcesses();
    return cluster;
  }

  /** The leading master's URL. */
  get url(): string {
    return this.#masters[0]?.url ?? '';
  }

  /** The URL of the last master in the order of succession. */
  get standbyUrl(): string {
    return this.#masters.at(-1)?.url ?? '';
  }

  get masterPid(): number {
    return this.#masters[0]?.process.pid ?? 0;
  }

  get agentUrl(): string {
    return `http://127.0.0.1:${this.#agentPort}`;
  }

  async #startProcesses(): Promise<void> {
    const folder = this.#folder;
    mkdirSync(join(folder, 'cni'));
    mkdirSync(join(folder, 'net.d'));
    writeFileSync(join(folder, 'net.d/10-calico.conf'), JSON.stringify({ cniVersion: '0.3.1', name: networkName, type: 'stub' }));
    // The stub plugin returns the recorded container's address. cni.test.ts covers the real plugin.
    writeFileSync(
      join(folder, 'cni/stub'),
      '#!/bin/sh\ncat > /dev/null\necho \'{"cniVersion":"0.3.1","ips":[{"version":"4","address":"10.99.0.2/24"}]}\'\n',
      { mode: 0o755 },
    );
    await this.docker.listen(join(folder, 'docker.sock'));
    const { masters = 0, agentLostAfterMs: lostAfterMs = 75_000, zookeeper } = this.#options;
    // A master exits if it is stalled for longer than this, as it may be on a busy machine.
    this.zookeeper.sessionMs = 4_000;
    if (masters > 0 && zookeeper === undefined) await this.zookeeper.start();
    // The sessions must survive the restart of a real server, which takes up to half a minute on a busy machine.
    const sessionMs = zookeeper === undefined ? 10_000 : 60_000;
    for (let number = 0; number < Math.max(1, masters); number += 1) {
      const port = await freePort();
      const url = `http://127.0.0.1:${port}`;
      const process = this.#run('master.ts', [
        '--ip',
        '127.0.0.1',
        '--port',
        String(port),
        '--work-dir',
        join(folder, `master-${number}`),
        '--cluster',
        'ref',
        '--agent-ping-timeout',
        String(lostAfterMs / 5),
        '--max-agent-ping-timeouts',
        '5',
        ...(masters === 0 ? [] : ['--zk', this.#zk, '--zk-session-timeout', String(sessionMs)]),
      ]);
      this.#masters.push({ url, process });
      await waitFor(`master ${number}`, async () => (await fetch(`${url}/redirect`, { redirect: 'manual' })).status === 307);
    }
    await this.startAgent();
  }

  get #zk(): string {
    return `zk://${this.#options.zookeeper ?? this.zookeeper.address}${electionPath}`;
  }

  /**
   * Kills the leading master, and resolves once another leads. With a real ZooKeeper it sends SIGTERM, because the session would otherwise
   * outlive the master by a minute.
   */
  async killMaster(): Promise<void> {
    await waitFor('a leading master', () => this.#moveLeaderFirst());
    const killed = this.#masters.shift();
    if (killed === undefined) return;
    killed.process.kill(this.#options.zookeeper === undefined ? 'SIGKILL' : 'SIGTERM');
    await waitFor('another leading master', () => this.#moveLeaderFirst());
  }

  /** Moves the leader to the front. On a busy machine, the first master may have lost its session to the next. */
  async #moveLeaderFirst(): Promise<boolean> {
    for (const master of this.#masters) {
      const isLeading = await fetch(`${master.url}/state`, { redirect: 'manual' }).then(
        ({ status }) => status === 200,
        () => false,
      );
      if (isLeading) return (this.#masters.sort((a, b) => Number(b === master) - Number(a === master)), true);
    }
    return false;
  }

  /** Resolves with the leading master's exit status. */
  masterExit(): Promise<number | null> {
    const [leader] = this.#masters;
    return new Promise((resolve) =>
      leader?.process.once('exit', (status) => {
        this.#masters.shift();
        resolve(status);
      }),
    );
  }

  /** Sends SIGSTOP to the agent, once it has received all acknowledgements. */
  async pauseAgent(): Promise<void> {
    await this.#awaitAcknowledgements();
    this.#agent?.kill('SIGSTOP');
  }

  resumeAgent(): void {
    this.#agent?.kill('SIGCONT');
  }

  /** Starts or restarts the agent, and waits until it has registered. */
  async startAgent(): Promise<void> {
    const folder = this.#folder;
    this.#agent = this.#run('agent.ts', [
      '--master',
      this.#options.masters === undefined ? this.url : this.#zk,
      '--ip',
      '127.0.0.1',
      '--port',
      String(this.#agentPort),
      '--hostname',
      this.#options.hostname ?? '127.0.0.1',
      '--work-dir',
      join(folder, 'agent'),
      '--docker-host',
      `unix://${join(folder, 'docker.sock')}`,
      '--cni-config-dir',
      join(folder, 'net.d'),
      '--cni-plugins-dir',
      join(folder, 'cni'),
      '--resources',
      this.#options.resources ?? recordedResources,
    ]);
    await waitFor('the agent', async () => (await fetch(`${this.agentUrl}/health`)).ok);
  }

  /** Starts a second agent, which registers with the given master. The caller must stop it. */
  async startAgentOf(master: string): Promise<ChildProcess> {
    return this.#run('agent.ts', [
      '--master',
      master,
      '--ip',
      '127.0.0.1',
      '--port',
      String(await freePort()),
      '--hostname',
      'other',
      '--work-dir',
      join(this.#folder, 'other'),
      '--docker-host',
      `unix://${join(this.#folder, 'docker.sock')}`,
    ]);
  }

  /** Sends SIGKILL to the agent, once it has received all acknowledgements. Its tasks keep running. */
  async killAgent(): Promise<void> {
    await this.#awaitAcknowledgements();
    await this.killAgentNow();
  }

  async #awaitAcknowledgements(): Promise<void> {
    await waitFor(
      'the last acknowledgement',
      async () =>
        ((await (await fetch(`${this.agentUrl}/state`)).json()) as { unacknowledged_updates: number }).unacknowledged_updates === 0,
    );
  }

  async killAgentNow(): Promise<void> {
    const agent = this.#agent;
    if (agent === undefined || agent.exitCode !== null || agent.signalCode !== null) return;
    const exited = new Promise((resolve) => agent.once('exit', resolve));
    agent.kill('SIGKILL');
    await exited;
  }

  async end(): Promise<void> {
    await this.killAgentNow();
    // Commands outlive their agent.
    for (const pidFile of globSync('**/pid', { cwd: this.#folder })) signalCommand(dirname(join(this.#folder, pidFile)), 'SIGKILL');
    for (const { process } of this.#masters) process.kill('SIGKILL');
    await this.zookeeper.stop();
    this.docker.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #run(program: string, args: readonly string[]): ChildProcess {
    return spawn(process.execPath, [join(programs, program), ...args], { stdio: ['ignore', 'ignore', 'inherit'] });
  }
}
