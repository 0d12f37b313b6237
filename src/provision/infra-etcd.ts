/** The etcd that stores the daemon's state and Calico's. */
import { flags, type Program } from './program.ts';

export interface InfraEtcd {
  readonly executable: string;
  readonly address: string;
  readonly dataDir: string;
  /** PEM files. `server` holds a certificate and its key. Clients and peers need a certificate from `ca`. */
  readonly tls: { readonly ca: string; readonly server: string };
  readonly fsync: boolean;
}

export const infraClientUrl = (address: string): string => `https://${address}:2379`;
export const infraPeerUrl = (address: string): string => `https://${address}:2380`;

export function infraEtcdProgram({ executable, address, dataDir, tls, fsync }: InfraEtcd): Program {
  const client = infraClientUrl(address);
  const peer = infraPeerUrl(address);
  return {
    command: [
      executable,
      ...flags({
        name: 'infra',
        'data-dir': dataDir,
        'listen-client-urls': client,
        'advertise-client-urls': client,
        'listen-peer-urls': peer,
        'initial-advertise-peer-urls': peer,
        'initial-cluster': `infra=${peer}`,
        // These two reject requests from web pages.
        'host-whitelist': address,
        cors: client,
        'auto-compaction-retention': '1h',
        // The passwords are long and random, so they need no slow hash.
        'bcrypt-cost': 4,
        'log-level': 'warn',
      }),
      ...(fsync ? [] : ['--unsafe-no-fsync']),
      ...['', 'peer-'].flatMap((side) => [
        `--${side}client-cert-auth`,
        `--${side}trusted-ca-file=${tls.ca}`,
        `--${side}cert-file=${tls.server}`,
        `--${side}key-file=${tls.server}`,
      ]),
    ],
  };
}
