/** A cluster.yaml resolved against the hosts. It is plain JSON without secrets, and every host stores a copy. */
import { readSettings, type Settings } from '../../domain/settings.ts';
import { flagsWhere, isChangedByApi, provisionedFlags } from '../../domain/settings/effects.ts';
import { valuesOf } from '../../domain/settings/effective.ts';

export const controlHostCount = 3;
/** The flags that `scale` and `apply` change in a running daemon. Changing them needs no restart. */
export const liveFlags: readonly string[] = flagsWhere((spec) => isChangedByApi(spec) || spec.effect.includes('scale'));

export interface Host {
  /** 1 to 254, fixed for life. A replacement gets a new index, even at the same address. */
  readonly index: number;
  /** A DNS label that is unique among the hosts: the name of the Mesos agent and the Calico node. */
  readonly name: string;
  /** `[USER@]HOST[:PORT]`, as in cluster.yaml. */
  readonly ssh: string;
  /** The address on the site network. The next three fields describe the same link. */
  readonly address: string;
  readonly prefixLength: number;
  readonly device: string;
  readonly mtu: number;
  /** The host's further IPv4 and IPv6 addresses at the last deploy. A stored record may lack them. */
  readonly otherAddresses?: readonly string[];
  readonly meshAddress: string;
  /** This host's slice of the container pool, a /26 or larger. */
  readonly pool: string;
  /** 1 to 3 on a control host, which inherits it from the host that it replaces. `null` on a host that only runs containers. */
  readonly seat: number | null;
  /** Whether it has been a control host since the first deploy. Others join quorums that already exist. */
  readonly isInitial: boolean;
  /** The Debian release. Ubuntu 24.04 counts as 13, whose library names it shares. */
  readonly debian: number;
  readonly isUbuntu?: true;
  readonly hasKernelWireguard: boolean;
}

export interface Engine {
  /** `installed`: Regent runs the real programs. `external`: the site runs them. */
  readonly kind: 'installed' | 'embedded' | 'external';
  /** A folder on every host with the uploaded files; `null` if the programs come from the hosts' own packages. */
  readonly folder: string | null;
  /** Set if the programs come from Calico's release archive. */
  readonly isRelease?: true;
}

export interface Deployment {
  /** Random. It distinguishes two clusters of the same name. */
  readonly id: string;
  readonly name: string;
  /** The id of the versioned copy of Regent. */
  readonly version: string;
  /** Sorted by index. Exactly three have a seat. */
  readonly hosts: readonly Host[];
  /** Removed hosts that the parts have yet to evict. They are stopped or dead. A replacement may have the same name and address. */
  readonly departed: readonly Host[];
  /** `null` if a load balancer is in front of the gateways. */
  readonly floatingAddress: string | null;
  readonly ports: { readonly gateway: number; readonly api: number; readonly mesh: number };
  readonly meshNetwork: string;
  readonly pool: string;
  readonly mesos: Engine;
  readonly calico: Engine;
  /** `archive` is a path on every host. */
  readonly image: { readonly tag: string; readonly archive: string };
  /** Absent with a site's own storage, and in the record of a release that had another engine. `folder` is a path on every host. */
  readonly ceph?: { readonly folder: string; readonly storeMib: number };
  /** Absent with `egress-mode: proxy`. It outlasts the key in cluster.yaml. */
  readonly egressMode?: 'routed';
  /** The values of `scale` and `apply` from a restored backup. Like those, each lasts until its key is edited, or until `undeploy`. */
  readonly applied?: Readonly<Record<string, string>>;
  /** The keys of cluster.yaml as canonical text. Paths name the uploaded copies on the hosts. */
  readonly values: Readonly<Record<string, string>>;
}

/** Secrets by name, such as `mesh/3`. Only control hosts store them. */
export type Secrets = Readonly<Record<string, string>>;

export const isControlHost = (host: Host): boolean => host.seat !== null;

/** Returns the control hosts, sorted by seat. */
export function controlHosts({ hosts }: Pick<Deployment, 'hosts'>): readonly Host[] {
  return hosts.filter(isControlHost).sort((one, other) => Number(one.seat) - Number(other.seat));
}

export function settingsOf({ values }: Pick<Deployment, 'values'>): Settings {
  return readSettings([{ place: (flag) => `the deployed setting ${flag}`, values }]);
}

/**
 * Returns the deployment's `egress` setting. On a site's own Calico, the site's policies may open more, so the default is that of `run`.
 */
export function egressOf({ values, calico }: Pick<Deployment, 'values' | 'calico'>): string {
  return values['egress'] ?? (calico.kind === 'external' ? 'direct' : 'none');
}

/** The changed settings that need new containers. A key that only spells out its default is no change. */
export function changedProvisionedFlags(before: Pick<Deployment, 'values'>, after: Pick<Deployment, 'values'>): readonly string[] {
  const [from, to] = [valuesOf(settingsOf(before)), valuesOf(settingsOf(after))];
  return provisionedFlags.filter((flag) => from[flag] !== to[flag]);
}
