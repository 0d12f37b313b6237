import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { command } from '../../../util/process.ts';

/** Where an egress router works. Each host has one. */
export interface Site {
  readonly cluster: string;
  readonly host: string;
  readonly runDir: string;
  /** The host's address in the cluster's own network, where the resolver listens. */
  readonly address: string;
  /** The addresses of this host's containers. */
  readonly pool: string;
  /** The cluster's own networks, to which the router does not apply. */
  readonly networks: readonly string[];
  /** On a local cluster, packets first pass Calico in an agent's network namespace, and reach the host over the bridge. */
  readonly agents?: { readonly bridge: string; readonly namespaces: readonly string[] };
  /** Selects the endpoints that a Calico policy confines; `null` if Regent writes no policy. */
  readonly selector: string | null;
  /** The addresses of the cluster's other hosts. */
  readonly peers: readonly string[];
}

/** The bit in the packet mark and the connection mark that means "allowed". Calico, Kubernetes, Tailscale and wg-quick use others. */
export const markBit = '0x1000';
/** The nft condition under which the cluster's other tables let a container's packet out. Without a router, it never holds. */
export const isMarked = `meta mark & ${markBit} != 0`;

/** The router's state folder, which exists for as long as its changes to the host do. */
export const stateFolder = ({ runDir }: Pick<Site, 'runDir'>): string => join(runDir, 'egress');

/** The network namespaces that a packet crosses. `null` is the host's. An agent's may be gone during `down`. */
export const namespacesOf = ({ agents }: Site): readonly (string | null)[] => [
  null,
  ...(agents?.namespaces ?? []).filter((path) => existsSync(path)),
];

export function runIn(namespace: string | null, program: string, args: readonly string[], input?: string): Promise<string> {
  return namespace === null ? command(program, args, { input }) : command('nsenter', [`--net=${namespace}`, program, ...args], { input });
}
