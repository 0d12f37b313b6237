/** How `chaos` injects faults into a cluster and observes the recovery. Only a local cluster implements it. */
import type { JupyterRoute } from '../../../domain/jupyter/jupyter-route.ts';
import type { PartKind, PartState } from '../../../domain/monitoring/part-state.ts';
import type { ClusterStatus } from '../../../domain/monitoring/status.ts';
import type { ContainerEngine } from '../../../ports/container-engine.ts';
import type { EtcdRegisters } from '../../../ports/etcd-registers.ts';
import type { ClusterView } from '../cluster-view.ts';

export interface ChaosCluster extends Required<Omit<ClusterView, 'quickProbeTimeoutMs'>> {
  readonly engine: ContainerEngine;
  /** Key-value access to the cluster etcd. */
  readonly registers: EtcdRegisters;
  readonly parts: Components;
  /** Hostnames of the Mesos agents that are connected to the leading master. */
  agents(): Promise<readonly string[]>;
  /** Disconnects a part of the cluster. Resolves to a function that restores the network. */
  cutOff(cut: Cut | BlackHole): Promise<() => Promise<void>>;
  /** The current route. */
  readRoute(): Promise<JupyterRoute>;
  close(): Promise<void>;
}

/** The host processes that support the containers. */
export interface Components {
  /** As `recover --yes`; absent if the operator has reserved that decision with `on-quorum-loss: ask`. */
  confirmRecovery?(): Promise<void>;
  /** The local cluster's services. `pid` is `null` while a service is not running. */
  list(): readonly { readonly role: string; readonly pid: number | null }[];
  /** The states that the local cluster's components of this kind report. */
  states(kind: PartKind): Promise<readonly PartState[]>;
  signal(pid: number, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void;
  /** The active daemon's status, or `null` if no daemon responds. */
  daemon(): Promise<(Pick<ClusterStatus, 'pid' | 'tags' | 'frameworkId' | 'decisions'> & Partial<ClusterStatus>) | null>;
}

/** The packets to drop, as iptables(8) match expressions. */
export interface Cut {
  /** The agent's name. */
  readonly agent: string;
  readonly incoming: readonly string[];
  readonly outgoing: readonly string[];
}

/** A path MTU black hole (RFC 2923, 2.1): oversized packets from the agent's containers are dropped without an ICMP error. */
export interface BlackHole {
  readonly agent: string;
  /** The largest IP packet that gets through, in bytes. */
  readonly largest: number;
}

/** Drops all traffic to and from the agent. */
export const fullPartition = (agent: string): Cut => ({ agent, incoming: ['-i eth0'], outgoing: ['-o eth0'] });
