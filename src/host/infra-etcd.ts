/** The etcd that stores the daemon's state and Calico's. */
import type { EtcdUser } from '../adapters/store/etcd-users.ts';
import { flags, type Program } from './program.ts';
import { policyKey, receiptKey } from '../adapters/egress/channel.ts';

/** `root` is for programs that only the host's root starts. */
export const infraUsers = ['root', 'daemon', 'gateway', 'calico'] as const;
export type InfraUser = (typeof infraUsers)[number];

export function permissionsOf(clusterName: string): Readonly<Record<Exclude<InfraUser, 'root'>, EtcdUser['permissions']>> {
  const own = `/regent/${clusterName}/`;
  return {
    daemon: [{ prefix: own, type: 'READWRITE' }],
    gateway: [
      { prefix: `${own}exposure`, type: 'READ' },
      { prefix: `${own}gateway/`, type: 'READWRITE' },
      { prefix: `${own}logins/`, type: 'READWRITE' },
    ],
    // A server's egress router has this login too.
    calico: [
      { prefix: '/calico/', type: 'READWRITE' },
      { prefix: policyKey(clusterName), type: 'READ' },
      { prefix: receiptKey(clusterName, ''), type: 'READWRITE' },
    ],
  };
}

export interface InfraEtcd {
  readonly executable: string;
  readonly address: string;
  readonly dataDir: string;
  /** PEM files. `server` holds a certificate and its key. Clients and peers need a certificate from `ca`. */
  readonly tls: { readonly ca: string; readonly server: string };
  /** Set for one of several members, which reads the others from `ETCD_INITIAL_CLUSTER`. */
  readonly memberName?: string;
}

export const infraClientUrl = (address: string): string => `https://${address}:2379`;
export const infraPeerUrl = (address: string): string => `https://${address}:2380`;

export function infraEtcdProgram({ executable, address, dataDir, tls, memberName }: InfraEtcd): Program {
  const client = infraClientUrl(address);
  const peer = infraPeerUrl(address);
  return {
    command: [
      executable,
      ...flags({
        name: memberName ?? 'infra',
        'data-dir': dataDir,
        'listen-client-urls': client,
        'advertise-client-urls': client,
        'listen-peer-urls': peer,
        'initial-advertise-peer-urls': peer,
        'initial-cluster': memberName === undefined ? `infra=${peer}` : undefined,
        // These two reject requests from web pages.
        'host-whitelist': address,
        cors: client,
        'auto-compaction-retention': '1h',
        // The passwords are long and random, so they need no slow hash.
        'bcrypt-cost': 4,
        'log-level': 'warn',
      }),
      ...['', 'peer-'].flatMap((side) => [
        `--${side}client-cert-auth`,
        `--${side}trusted-ca-file=${tls.ca}`,
        `--${side}cert-file=${tls.server}`,
        `--${side}key-file=${tls.server}`,
      ]),
    ],
  };
}
