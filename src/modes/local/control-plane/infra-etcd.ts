/** The local infra etcd requires client certificates. Together with the packet rules, this keeps out the host's other accounts. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { issueCertificate, makeTlsAuthority } from '../../../adapters/tls/authority.ts';
import type { EtcdAccess } from '../../../adapters/clients/etcd-json.ts';
import { infraClientUrl, type InfraEtcd, type InfraUser } from '../../../host/infra-etcd.ts';
import type { LocalCluster } from '../description.ts';
import { loginFile } from './infra-etcd-users.ts';

const filesIn = (folder: string) => ({
  ca: join(folder, 'ca.pem'),
  server: join(folder, 'server.pem'),
  client: join(folder, 'client.pem'),
  clientOf: (user: CertifiedUser) => join(folder, `${user}.pem`),
});
const folderOf = (runDir: string): string => join(runDir, 'infra-etcd');

/** The users of gRPC clients (`etcdctl` and Calico), which authenticate by certificate. */
const certifiedUsers = ['root', 'calico'] as const satisfies readonly InfraUser[];
type CertifiedUser = (typeof certifiedUsers)[number];

type Location = Pick<LocalCluster, 'runDir' | 'stateDir' | 'hostAddress'>;
type Access = EtcdAccess & { readonly endpoints: readonly string[] };
const endpointsAt = ({ hostAddress }: Pick<Location, 'hostAddress'>): readonly string[] => [infraClientUrl(hostAddress)];

/** Access for a client of etcd's JSON gateway. It uses a password, because the gateway rejects a certificate that names a user. */
export function infraEtcdOf(place: Location, user: InfraUser): Access {
  const { ca, client } = filesIn(folderOf(place.runDir));
  return { endpoints: endpointsAt(place), ca, cert: client, key: client, login: loginFile(place.stateDir, user) };
}

/** Access for a gRPC client, with a certificate that names the user. */
export function certifiedInfraEtcdOf(place: Omit<Location, 'stateDir'>, user: CertifiedUser): Access {
  const { ca, clientOf } = filesIn(folderOf(place.runDir));
  return { endpoints: endpointsAt(place), ca, cert: clientOf(user), key: clientOf(user) };
}

/** Creates the infra etcd's certificates unless they exist. They last until the cluster stops. The CA's key is discarded. */
export function createInfraCertificates({ name, runDir, hostAddress }: LocalCluster): void {
  const folder = folderOf(runDir);
  if (existsSync(folder)) return;
  const staged = `${folder}.new`;
  rmSync(staged, { recursive: true, force: true });
  mkdirSync(staged, { mode: 0o700 });
  const authority = makeTlsAuthority(`infra etcd of ${name}`);
  const write = (path: string, text: string): void => writeFileSync(path, text, { mode: 0o600 });
  const files = filesIn(staged);
  write(files.ca, authority.certificate);
  for (const [path, request] of [
    [files.server, { subject: 'infra', names: [hostAddress], uses: ['server', 'client'] }],
    [files.client, { subject: '', uses: ['client'] }],
    ...certifiedUsers.map((user) => [files.clientOf(user), { subject: user, uses: ['client'] }] as const),
  ] as const) {
    const { certificate, privateKey } = issueCertificate(authority, request);
    write(path, certificate + privateKey);
  }
  renameSync(staged, folder);
}

export const infraTlsFiles = (runDir: string): InfraEtcd['tls'] => filesIn(folderOf(runDir));
