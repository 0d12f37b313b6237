/** Three containers of the node image with one share. The test takes the daemon's decisions, and sends the roster itself. */
import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { controlSocket, type JupyterOptions } from '../../../../src/adapters/ssh/jupyter-config.ts';
import type { DaemonReport } from '../../../../src/domain/jupyter/daemon-report.ts';
import { etcdLimits } from '../../../../src/domain/etcd/etcd-limits.ts';
import { initialCluster } from '../../../../src/domain/etcd/membership.ts';
import type { Node } from '../../../../src/ports/node-shell.ts';
import { until } from '../../../support/deadline.ts';
import { openNotebookShell } from '../../../contract/ports/notebook-shell.ts';
import { NodeRoot, type RealNode } from '../../../contract/ports/real-node.ts';

export const token = 'token';
const never = new AbortController().signal;

type NodeShell = Awaited<ReturnType<typeof openNotebookShell>>['shell'];

export interface Member extends Node {
  readonly container: RealNode;
  accepts: boolean;
}

export class Fleet {
  readonly share: string = mkdtempSync(join(tmpdir(), 'regent-share-'));
  members: Member[] = [];
  placement: 'leader' | 'spread' = 'leader';
  readonly #root: NodeRoot;
  readonly #started: RealNode[] = [];
  readonly #shell: NodeShell;
  readonly #daemonKey: string;
  #leader: Member | undefined;
  #version = 0;

  private constructor(shell: NodeShell, daemonKey: string, root: NodeRoot) {
    this.#root = root;
    this.#shell = shell;
    this.#daemonKey = daemonKey;
    chmodSync(this.share, 0o755);
  }

  /** @param archive another image than the default one */
  static async create(archive?: string, options: Partial<JupyterOptions> = {}): Promise<Fleet> {
    const { shell, daemonKey } = await openNotebookShell({ ...options, jupyterToken: token });
    return new Fleet(shell, daemonKey, new NodeRoot(archive));
  }

  get leader(): Member {
    return this.#leader ?? assert.fail('no Jupyter serves');
  }

  get follower(): Member {
    return this.members.find((member) => member !== this.#leader) ?? assert.fail('there is no follower');
  }

  get host(): string {
    return `${this.leader.address}:8888`;
  }

  named(taskId: string): Member {
    return this.members.find((member) => member.taskId === taskId) ?? assert.fail(`${taskId} is not a member`);
  }

  async add(): Promise<Member> {
    const number = this.#started.length + 1;
    const node = { taskId: `contract-s${number}-g1-i1`, address: `127.61.1.${number}` };
    const member = { ...node, container: this.#root.start(this.#daemonKey, node.taskId, this.share, node.address), accepts: true };
    this.#started.push(member.container);
    await this.#shell.provision(node, { expectedFingerprint: null, keepsJupyter: false }, never);
    this.members.push(member);
    if (this.#leader !== undefined) this.sendRoster();
    return member;
  }

  async serve(member: Member): Promise<void> {
    await standBy(member);
    this.#leader = member;
    assert.equal(control(member, `serve ${this.#roster()}`), 'serving');
  }

  /** Stops the serving Jupyter, and lets that of `next` serve. `meanwhile` runs while none serves. */
  async move(next: Member, how: 'end' | 'kill' = 'end', meanwhile?: () => void): Promise<void> {
    await standBy(next);
    const { container } = this.leader;
    if (how === 'end') await this.#shell.stopJupyter(this.leader, never);
    else container.inside('sv kill jupyter');
    await until('Jupyter has exited', () => container.inside('sv status jupyter').startsWith('down:'), 20_000, 20);
    meanwhile?.();
    await this.serve(next);
  }

  /** Gives a container an etcd of its own, on which its kernel lease then depends. Only one container can have one. */
  async startEtcd(member: Member): Promise<void> {
    const times = { heartbeatMs: 50, electionMs: 500 };
    const start = { name: member.taskId, initialCluster: initialCluster([member]), clusterToken: 'contract', limits: etcdLimits(512) };
    await this.#shell.startEtcd(member, { ...start, ...times, initialClusterState: 'new' }, never);
  }

  /** Declares a container dead or fenced. Notify Jupyter with `sendRoster` or `serve`. */
  drop(member: Member): void {
    this.members = this.members.filter((other) => other !== member);
    this.#shell.forget(member);
  }

  sendRoster(): void {
    assert.equal(control(this.leader, `roster ${this.#roster()}`), 'ok');
  }

  readonly askJobs: NodeShell['askJobs'] = (...call) => this.#shell.askJobs(...call);

  report(report: DaemonReport): Promise<void> {
    return this.#shell.writeReport(this.leader, report, never);
  }

  async api<T>(method: string, path: string, body?: object): Promise<T> {
    const response = await fetch(`http://${this.host}/api/${path}`, {
      method,
      headers: { authorization: `token ${token}`, connection: 'close' },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return (text === '' ? null : JSON.parse(text)) as T;
  }

  async close(): Promise<void> {
    await this.#shell.close();
    await Promise.all(this.#started.map((container) => container.end()));
    await this.#root.remove();
    rmSync(this.share, { recursive: true, force: true });
  }

  #roster(): string {
    this.#version += 1;
    const hosts = this.members.map(({ taskId, address, accepts }) => ({ taskId, address, accepts }));
    return JSON.stringify({ version: [1, this.#version], placement: this.placement, self: this.leader.taskId, hosts });
  }
}

/** Returns Jupyter's reply, or nothing if it does not listen. */
function control({ container }: Member, line: string, timeoutS = 60): string {
  return container.inside(`echo '${line}' | nc -w ${timeoutS} -U ${controlSocket} 2>/dev/null; true`).trim();
}

export async function standBy(member: Member): Promise<void> {
  member.container.inside('sv up jupyter');
  await until('Jupyter stands by', () => control(member, 'look', 1) === 'warm', 30_000, 100);
}
