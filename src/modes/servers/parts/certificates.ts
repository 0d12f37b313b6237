/** The CA with which the hosts' services authenticate each other, and the renewal of all certificates on a host. */
import { join } from 'node:path';
import { makeTlsAuthority, type CertificateRequest, type KeyedCertificate } from '../../../adapters/tls/authority.ts';
import { issueSeries, isUsable } from '../../../adapters/tls/series.ts';
import { regentProgram } from '../../../host/program.ts';
import { installFile } from '../../../util/files.ts';
import { isControlHost, type Host, type Secrets } from '../deployment.ts';
import type { Part } from '../part.ts';
import { unitName, type HostPaths } from '../paths.ts';
import { commandLine, unitFile } from '../unit-file.ts';
import { installCurrentCertificates, readSeries, seriesFile } from './certificate-files.ts';
import { gatewayFolder } from './gateway-account.ts';
import { certificateFiles, createGatewaySecrets } from './gateway-certificate.ts';
import { secretOf } from './support.ts';

const secretName = 'cluster-ca';
const authorityCertificateName = 'cluster-ca-certificate';

/** The common names in the certificates of hosts and etcd members. */
export const hostSubject = 'host';
export const etcdMemberSubject = 'infra';

type TlsFile = 'ca' | 'host' | 'etcdMember' | 'client' | 'gatewayClient' | 'calico' | 'root';

/** Each file but `ca` holds a certificate and its key. */
export function tlsFiles(paths: HostPaths): Readonly<Record<TlsFile, string>> {
  const file = (name: string): string => join(paths.config, 'tls', `${name}.pem`);
  return {
    ca: file('ca'),
    host: file('host'),
    etcdMember: file('etcd-member'),
    client: file('client'),
    gatewayClient: join(gatewayFolder(paths), 'client.pem'),
    calico: file('calico'),
    root: file('root'),
  };
}

function requestsOf(host: Host): readonly (readonly [TlsFile, CertificateRequest])[] {
  const server = (subject: string): CertificateRequest => ({ subject, names: [host.meshAddress], uses: ['server', 'client'] });
  const client = (subject: string): CertificateRequest => ({ subject, uses: ['client'] });
  const privileged = [
    ['etcdMember', server(etcdMemberSubject)],
    ['root', client('root')],
    ['gatewayClient', client('')],
  ] as const;
  return [
    ['host', server(hostSubject)],
    // etcd's JSON API refuses a certificate with a common name.
    ['client', client('')],
    ['calico', client('calico')],
    ...(isControlHost(host) ? privileged : []),
  ];
}

const authorityOf = (secrets: Secrets): KeyedCertificate => JSON.parse(secretOf(secrets, secretName)) as KeyedCertificate;
const authorityCertificateOf = (secrets: Secrets): string => secrets[authorityCertificateName] ?? authorityOf(secrets).certificate;

const seriesName = (file: TlsFile): string => `certificates/${file}`;

/** The series that the workstation has sent, or else a new one. */
const seriesOf = (secrets: Secrets, file: TlsFile, request: CertificateRequest): string =>
  secrets[seriesName(file)] ?? JSON.stringify(issueSeries(authorityOf(secrets), request));

/** The units that a service with a mesh address and a certificate starts after. */
export const networkUnits = (cluster: string): readonly string[] => [unitName(cluster, 'mesh'), unitName(cluster, 'certificates')];

export const certificates: Part = {
  name: 'certificates',
  runsOn: () => true,
  createSecrets: (deployment, existing) => ({
    [secretName]: existing[secretName] ?? JSON.stringify(makeTlsAuthority(`hosts of ${deployment.name}`)),
    ...createGatewaySecrets(deployment, existing),
  }),
  // With the CA's key, a host could issue itself the certificate of etcd's root user. So the workstation issues for it.
  workerSecrets: (host, secrets) => ({
    [authorityCertificateName]: authorityCertificateOf(secrets),
    ...Object.fromEntries(requestsOf(host).map(([file, request]) => [seriesName(file), seriesOf(secrets, file, request)])),
  }),

  resources(context) {
    const { name } = context.deployment;
    const { command } = regentProgram(context.paths.runtime, 'renew-certificates.ts', [name]);
    const Unit = { Description: `Certificate renewal of ${name}` };
    const Service = { Type: 'oneshot', ExecStart: commandLine(command) };
    return {
      files: [
        { path: tlsFiles(context.paths).ca, content: authorityCertificateOf(context.secrets), mode: 0o644 },
        ...(isControlHost(context.host) ? certificateFiles(context) : []),
      ],
      units: [
        // Runs once per boot, before the services. It stays active, so the timer needs a unit of its own.
        {
          name: unitName(name, 'certificates'),
          text: unitFile({ Unit, Service: { ...Service, RemainAfterExit: 'yes' }, Install: { WantedBy: 'multi-user.target' } }),
        },
        { name: unitName(name, 'renewal'), text: unitFile({ Unit, Service }) },
        {
          name: unitName(name, 'renewal', 'timer'),
          text: unitFile({ Unit, Timer: { OnCalendar: 'daily UTC', OnClockChange: 'yes' }, Install: { WantedBy: 'multi-user.target' } }),
        },
      ],
    };
  },

  async prepare(context) {
    const { host, paths, secrets } = context;
    for (const [file, request] of requestsOf(host)) {
      const pem = tlsFiles(paths)[file];
      // A series is replaced when only its last certificate is left.
      const isCurrent = readSeries(pem)
        .slice(0, -1)
        .some((pair) => isUsable(pair, authorityCertificateOf(secrets), request.names ?? []));
      if (!isCurrent) installFile(seriesFile(pem), seriesOf(secrets, file, request));
    }
    if (installCurrentCertificates(paths).length > 0) context.report('installed certificates');
  },
};
