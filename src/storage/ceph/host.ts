/** One host of a CephFS, and where it keeps its files. */
import { join } from 'node:path';
import { monitorPort } from '../../domain/storage/ports.ts';

export const replicaCount = 3;

export interface CephMember {
  readonly name: string;
  readonly address: string;
  /** 0 to 2, which a host's replacement inherits; `null` on a host with only a client. */
  readonly replica: number | null;
}

/** Plain JSON without secrets. */
export interface CephHost {
  /** The UUID of the cluster. */
  readonly id: string;
  readonly self: CephMember;
  /** All hosts, including this one. */
  readonly members: readonly CephMember[];
  readonly storeMib: number;
  /** The version of Regent, so that the keeper restarts with a new one. */
  readonly version?: string;
  readonly folders: {
    /** See `provideCeph`. */
    readonly programs: string;
    readonly config: string;
    /** The monitor's database and the store. Users may mount a disk here. */
    readonly data: string;
    /** Empty after a boot. */
    readonly run: string;
    /** The mount point. */
    readonly share: string;
  };
}

export type ServiceKind = 'mon' | 'osd' | 'mds' | 'client';

export const replicasOf = ({ members }: Pick<CephHost, 'members'>): readonly CephMember[] =>
  members.filter(({ replica }) => replica !== null);

/** The name of a replica's monitor and metadata server. Ceph allows no leading digit. */
export const daemonName = ({ replica }: CephMember): string => `replica${replica}`;
export const monitorAddress = ({ address }: CephMember): string => `[v2:${address}:${monitorPort}]`;

export const configFile = ({ folders }: CephHost): string => join(folders.config, 'ceph.conf');
export const keyringFile = ({ folders }: CephHost): string => join(folders.config, 'keyring');
/** Holds the `CephHost` itself. The keeper exits when it changes. */
export const hostFile = ({ folders }: CephHost): string => join(folders.config, 'host.json');
export const spaceFile = ({ folders }: CephHost): string => join(folders.run, 'space');
export const socketFile = ({ folders }: CephHost, kind: ServiceKind): string => join(folders.run, `${kind}.asok`);
