/** An in-memory cluster for the tests of `verify` and `chaos`. */
import { type RegentEvent } from '../../../../src/domain/events/catalog.ts';
import type { JupyterRoute } from '../../../../src/domain/jupyter/jupyter-route.ts';
import type { MemberStatus } from '../../../../src/domain/etcd/leadership.ts';
import type { EventLogEntry } from '../../../../src/domain/monitoring/status.ts';
import type { ExecResult } from '../../../../src/ports/container-engine.ts';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import type { BlackHole, Cut } from '../../../../src/operations/verify/chaos/cluster.ts';
import type { Listener } from '../../../../src/operations/verify/cluster-view.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import type { PartKind, PartState } from '../../../../src/domain/monitoring/part-state.ts';
import type { CalicoEndpoint } from '../../../../src/adapters/calico/datastore.ts';

export interface FakeContainer {
  readonly id: string;
  readonly taskId: string;
  readonly address: string;
}

export class FakeCluster {
  /** The first container is the etcd leader. */
  containers: FakeContainer[] = [1, 2, 3].map((k) => fakeContainer(k));
  /** Task ids in hostname order: entry k has the hostname NAME-k. */
  names: string[] = this.containers.map(({ taskId }) => taskId);
  route: JupyterRoute = { epoch: 1, container: 't1', address: '10.9.0.1', port: 8888 };
  clusterIds: Record<string, string> = {};
  /** Incremented by each election. */
  raftTerm = 1;
  #elected = 't1';
  /** Handles commands in containers, except the queries for the address and the hosts table. */
  answer: (id: string, script: string) => Promise<ExecResult> = () => Promise.resolve({ exitCode: 0, stdout: '', stderr: '' });
  /** Whether a write through that container is read back. */
  takesWrites: (taskId: string) => boolean = () => true;
  onKill: (id: string) => void = () => undefined;
  /** The workload endpoints in Calico's datastore. */
  endpoints: () => readonly CalicoEndpoint[] = () =>
    this.containers.map(({ id, address }) => ({ node: 'a', containerId: id, addresses: [address] }));
  allocations: () => readonly { readonly address: string; readonly containerId: string }[] = () =>
    this.containers.map(({ id, address }) => ({ address, containerId: id }));
  listeners: () => readonly Listener[] = () => [{ address: '10.8.0.1', port: 5050, of: 'this machine' }];
  /** Process ids of the daemons. The first one that is not frozen is active. */
  daemons: number[] = [11, 12];
  frozen: number[] = [];
  /** Events in the daemon's event log, all at time 0. Use `decisions` for entries with a time. */
  events: RegentEvent[] = [];
  /** Masters, agents and ZooKeeper servers. */
  mesos: (PartState & { readonly kind: PartKind; readonly pid: number })[] = [];
  frameworkId = 'F';
  decisions: EventLogEntry[] = [];
  onSignal: (pid: number, signal: string) => void = () => undefined;
  onCut: (cut: Cut | BlackHole) => void = () => undefined;
  onHeal: () => void = () => undefined;
  readonly world: ChaosCluster;

  constructor() {
    const address = (taskId: string): string => this.containers.find((container) => container.taskId === taskId)?.address ?? '10.9.9.9';
    const notImplemented = (): never => {
      throw new Error('not in this world');
    };
    this.world = {
      name: 'c',
      size: 3,
      pool: '10.9.0.0/16',
      // Nothing listens on port 1.
      outside: new GatewayClient('127.0.0.1:1'),
      token: 'token',
      engine: {
        list: () => Promise.resolve(this.containers.map(({ id }) => ({ id, names: [], state: 'running' }))),
        exec: (id, command) => {
          const script = command.at(-1) ?? '';
          const succeed = (stdout: string): Promise<ExecResult> => Promise.resolve({ exitCode: 0, stdout, stderr: '' });
          if (script.startsWith('ip -4')) return succeed(this.containers.find((container) => container.id === id)?.address ?? '');
          if (script === 'cat /etc/hosts') return succeed(this.names.map((taskId, k) => `${address(taskId)} c-${k}\n`).join(''));
          return this.answer(id, script);
        },
        kill: (id) => Promise.resolve(this.onKill(id)),
        close: () => undefined,
      },
      etcd: {
        statuses: (endpoints) => {
          const leader = this.containers[0]?.taskId ?? '';
          if (leader !== this.#elected) this.raftTerm += 1;
          this.#elected = leader;
          return Promise.resolve(
            endpoints
              .filter(({ taskId }) => this.containers.some((container) => container.taskId === taskId))
              .map(({ taskId }): MemberStatus => ({
                taskId,
                memberId: taskId.slice(1),
                leaderId: leader.slice(1) || '0',
                raftTerm: String(this.raftTerm),
                isLearner: false,
                clusterId: this.clusterIds[taskId] ?? '77',
              })),
          );
        },
        members: () =>
          Promise.resolve(
            this.containers.map((container) => ({
              id: container.taskId.slice(1),
              name: container.taskId,
              peerUrls: [`https://${container.address}:2380`],
              isLearner: false,
            })),
          ),
        putThroughOneGetThroughAll: ([writer]) =>
          writer !== undefined && this.takesWrites(writer.taskId) ? Promise.resolve() : Promise.reject(new Error('the write was lost')),
        moveLeader: (_, memberId) => {
          this.containers.sort((a, b) => Number(b.taskId === `t${memberId}`) - Number(a.taskId === `t${memberId}`));
          return Promise.resolve();
        },
        addLearner: notImplemented,
        promote: notImplemented,
        remove: notImplemented,
        membersKnownTo: notImplemented,
        peerView: notImplemented,
        readLease: notImplemented,
        grantLease: notImplemented,
        callElection: notImplemented,
        forget: () => undefined,
        close: () => Promise.resolve(),
      },
      registers: { read: notImplemented, write: notImplemented, swap: notImplemented, clear: notImplemented, close: () => undefined },
      parts: {
        list: () => [...this.daemons.map((pid, k) => ({ role: k === 0 ? 'daemon' : `daemon-${k + 1}`, pid })), ...this.mesos],
        states: (kind) => Promise.resolve(this.mesos.filter((part) => part.kind === kind)),
        signal: (pid, signal) => this.onSignal(pid, signal),
        daemon: () => {
          const pid = this.daemons.find((daemon) => !this.frozen.includes(daemon));
          const logged = this.events.map((event): EventLogEntry => ({ ...event, atMs: 0, firstMs: 0, times: 1 }));
          const decisions = [...logged, ...this.decisions];
          const { frameworkId } = this;
          return Promise.resolve(pid === undefined ? null : { pid, tags: ['managing', 'subscribed'], frameworkId, decisions });
        },
      },
      tasks: () =>
        Promise.resolve(
          this.containers.map(({ id, taskId, address: own }) => ({
            taskId,
            agentId: 'a',
            hostname: 'h',
            state: 'TASK_RUNNING',
            address: own,
            containerId: id,
          })),
        ),
      agents: () => Promise.resolve(['h']),
      endpoints: () => Promise.resolve(this.endpoints()),
      allocations: () => Promise.resolve(this.allocations()),
      listeners: () => Promise.resolve(this.listeners()),
      asRoot: (at, command) => this.answer(at, command),
      cutOff: (cut) => {
        this.onCut(cut);
        return Promise.resolve(() => Promise.resolve(this.onHeal()));
      },
      readRoute: () => Promise.resolve(this.route),
      close: () => Promise.resolve(),
    };
  }
}

export function fakeContainer(k: number): FakeContainer {
  return { id: `id${k}`, taskId: `t${k}`, address: `10.9.0.${k}` };
}
