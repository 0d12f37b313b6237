import type { StateWords } from '#inspector/state-words.ts';
import type { Millis, SessionId } from '#inspector/feed-format.ts';
import type { HostnamesByTask } from '../domain/containers/container-labels.ts';
import type { Failover } from '../domain/monitoring/failovers.ts';
import type { ClusterTag, ContainerTag, MesosSessionTag } from '../domain/monitoring/tags.ts';

/** Casts the untyped facts of a feed that Regent produced. */
export function clusterIn({ facts }: { readonly facts: object | null }): ClusterFacts | null {
  return facts as ClusterFacts | null;
}

/** The gateways' route. Recordings store it under its released field name. */
export const routeIn = (facts: ClusterFacts): ClusterFacts['exposure'] => facts.exposure;

/** The codes of the log entries that mark a gap in a stored incident. It lasts `forMs` more, and since any `fields.sinceMs`. */
export const gapCodes = { takeover: 'recording.takeover', omitted: 'recording.omitted' } as const;

/** The data of the Cluster view. `null` means unknown. */
export interface ClusterFacts {
  readonly name: string;
  readonly size: number;
  /** The number of voters in etcd's member list. Absent while that is unknown. */
  readonly voters?: number;
  /** State path of the cluster's statechart. */
  readonly state: string;
  readonly tags: readonly ClusterTag[];
  readonly whole: boolean;
  /** Present if etcd's full quota is the only reason why `whole` is false. */
  readonly isOnlyEtcdFull?: boolean;
  readonly frameworkId: string | null;
  /** Element k is the id of the task that has the hostname NAME-k. */
  readonly names: readonly (string | null)[];
  /** The hostnames by which the page calls the current and recent containers (display-names.ts). A recording may lack them. */
  readonly displayNames?: HostnamesByTask;
  readonly leader: { readonly taskId: string; readonly memberId: string; readonly raftTerm: string } | null;
  readonly exposure: { readonly epoch: number; readonly container: string | null };
  /** By agent id. */
  readonly agents: { readonly [agentId: string]: AgentFacts };
  /** By slot, counted from 0. */
  readonly containers: { readonly [slot: string]: ContainerFacts };
  readonly storage: 'unknown' | 'available' | 'unavailable';
  /** The Mesos session's state path, the configured master addresses, the leading master and, while connected, all discovered masters. */
  readonly masters: {
    readonly state: string;
    readonly tags: readonly MesosSessionTag[];
    readonly addresses: readonly string[];
    readonly leading: string | null;
    readonly known?: readonly string[];
  };
  readonly daemons: readonly DaemonFacts[];
  /** The result of probing each gateway as a client would. Absent if gateways are not probed. */
  readonly gateways?: readonly GatewayFacts[];
  /** What the cluster and failover statecharts wait for, from their state labels. Each item completes "waiting for …". */
  readonly waits?: readonly string[];
  /** One message for each unresponsive member, resource shortage and etcd alarm. */
  readonly waitingFor: readonly string[];
  /** `waitingFor` without the unresponsive members. A recording may lack it. */
  readonly blockers?: readonly string[];
  /** The latest failover that this daemon measured. */
  readonly failover?: Failover;
}

export interface AgentFacts {
  readonly hostname: string;
  /** Why placement avoids this agent (failed launches or a drain). Absent if it does not. */
  readonly distrusted?: string;
  /** Present if the agent stopped responding, and has shown no sign of life since. */
  readonly isUnreachable?: true;
}

export interface ContainerFacts {
  readonly slot: number;
  readonly taskId: string;
  /** The session id of the actor that manages this container. */
  readonly sessionId: SessionId | null;
  readonly name: string | null;
  /** Its display name, slot and incarnation. A recording may lack it. */
  readonly label?: string;
  /** One of `wanted`, `launching`, `provisioning`, `joining`, `member`, `outOfReach`, `condemned` and `lost`. */
  readonly phase: string;
  /** State path of its statechart. */
  readonly state: string;
  readonly tags: readonly ContainerTag[];
  /** The labels of that state. A recording may lack them. */
  readonly words?: StateWords;
  readonly sinceMs: Millis;
  readonly agentId: string | null;
  readonly address: string | null;
  readonly containerId: string | null;
  readonly etcd: EtcdFacts;
  readonly hostsJupyter: boolean;
  /** The id of the task that this one replaces. */
  readonly replaces: string | null;
  /** How long its etcd waits for a CPU, in milliseconds per second. Present only while etcd is starved of CPU. */
  readonly cpuWaitMsPerS?: number;
  /** Absent while unknown. */
  readonly kernels?: readonly { readonly id: string; readonly notebook: string | null; readonly busy: boolean }[];
  /** The reason that the container's statechart recorded for its state. Empty if there is none. */
  readonly why: string;
}

export interface EtcdFacts {
  readonly role: 'none' | 'learner' | 'follower' | 'leader';
  readonly memberId: string | null;
  readonly raftTerm: string | null;
  /** Whether the member responded to the latest poll. */
  readonly healthy: boolean;
  /** How many Raft log entries the member is behind the leader. */
  readonly lag: number | null;
}

export interface GatewayFacts {
  readonly address: string;
  /** Whether the latest probe of this address got a response. */
  readonly answers: boolean;
  readonly sinceMs: Millis;
  /** Why the probe failed. Empty if it succeeded. */
  readonly why: string;
}

export interface DaemonFacts {
  readonly id: string;
  readonly leads: boolean;
  readonly pid: number | null;
}
