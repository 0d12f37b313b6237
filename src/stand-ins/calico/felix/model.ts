/** Felix's internal model of the datastore's resources (Calico 3.31, "Resource definitions"). */
import type { Network } from './ipv4.ts';

export type Labels = ReadonlyMap<string, string>;
export type Direction = 'ingress' | 'egress';

export interface NamedPort {
  readonly name: string;
  /** IP protocol number. */
  readonly protocol: number;
  readonly port: number;
}

export interface Endpoint {
  /** `<namespace>/<resource name>`: unique in the datastore. */
  readonly id: string;
  readonly namespace: string;
  readonly node: string;
  readonly orchestrator: string;
  readonly workload: string;
  readonly endpoint: string;
  readonly interfaceName: string;
  readonly mac: string | undefined;
  /** IPv4 addresses, as /32 networks. */
  readonly addresses: readonly Network[];
  readonly profiles: readonly string[];
  readonly ports: readonly NamedPort[];
  /** The endpoint's own labels and those inherited from its profiles. */
  readonly labels: Labels;
}

/** Whether a resource with these labels matches a selector. */
export type Selects = (labels: Labels) => boolean;

export interface Selection {
  /** Identifies the selection, so that rules with the same selection share one nft set. */
  readonly text: string;
  readonly selects: Selects;
}

export type PortMatch = { readonly first: number; readonly last: number } | { readonly name: string };

export interface Peer {
  /** Unparsed and including IPv6, because the compiler treats an IPv6-only list differently from an empty one. */
  readonly nets: readonly string[];
  readonly notNets: readonly string[];
  readonly selectors: readonly Selection[];
  readonly notSelectors: readonly Selection[];
  readonly ports: readonly PortMatch[];
  readonly notPorts: readonly PortMatch[];
}

export interface Icmp {
  readonly type: number | undefined;
  readonly code: number | undefined;
}

export interface Rule {
  readonly action: 'allow' | 'deny' | 'pass' | 'log';
  readonly ipVersion: number | undefined;
  readonly protocol: number | undefined;
  readonly notProtocol: number | undefined;
  readonly icmp: Icmp | undefined;
  readonly notIcmp: Icmp | undefined;
  readonly source: Peer;
  readonly destination: Peer;
}

export interface Rules {
  readonly ingress: readonly Rule[];
  readonly egress: readonly Rule[];
}

export interface Policy extends Rules {
  /** Prefixed with the namespace, if the policy has one. */
  readonly name: string;
  readonly kind: 'GlobalNetworkPolicy' | 'NetworkPolicy';
  readonly tier: string;
  /** Lower values are evaluated first. A policy without an order comes last. */
  readonly order: number;
  readonly types: readonly Direction[];
  readonly selects: Selects;
}

export interface Profile extends Rules {
  readonly name: string;
  readonly labelsToApply: Labels;
}

export interface Tier {
  readonly name: string;
  readonly order: number;
  readonly defaultAction: 'deny' | 'pass';
}

export interface Pool {
  readonly network: Network;
  readonly natOutgoing: boolean;
  readonly isEncapsulated: boolean;
}

export interface Node {
  readonly name: string;
  /** The next hop that other nodes use for this node's blocks. */
  readonly address: string | undefined;
}

export interface Block {
  readonly network: Network;
  /** The node that the block belongs to; `undefined` for one without an owner. */
  readonly node: string | undefined;
  /** The block's assigned addresses, each with the node that uses it, which may be the block's owner. */
  readonly allocations: readonly { readonly address: number; readonly node: string }[];
}

export interface NetworkSet {
  readonly labels: Labels;
  readonly networks: readonly Network[];
}

/** The datastore's content at one revision. */
export interface Snapshot {
  readonly endpoints: readonly Endpoint[];
  readonly policies: readonly Policy[];
  readonly profiles: ReadonlyMap<string, Profile>;
  readonly tiers: readonly Tier[];
  readonly pools: readonly Pool[];
  readonly nodes: readonly Node[];
  readonly blocks: readonly Block[];
  readonly networkSets: readonly NetworkSet[];
  /** One warning per resource that was ignored as invalid. */
  readonly complaints: readonly string[];
}
