/** The CA with which the hosts' services authenticate each other, and the renewal of all certificates on a host. */
import { join } from 'node:path';
import { makeTlsAuthority, type CertificateRequest, type KeyedCertificate } from '../../../adapters/tls/authority.ts';
import { issueSeries, isUsable } from '../../../adapters/tls/series.ts';
import { regentProgram } from '../../../provision/program.ts';
import { installFile } from '../../../util/files.ts';
import { isControlHost } from '../deployment.ts';
import type { Part, PartContext, Placement } from '../part.ts';
import { unitName, type HostPaths } from '../paths.ts';
import { commandLine, unitFile } from '../unit-file.ts';
import { installCurrentCertificates, readSeries, seriesFile } from './certificate-files.ts';
import { gatewayFolder } from './gateway-account.ts';
import { certificateFiles, createGatewaySecrets } from './gateway-certificate.ts';
import { secretOf } from './support.ts';

const secretName = 'cluster-ca';

/** The common names in the certificates of hosts and etcd members. */
export const hostSubject = 'host';
export const etcdMemberSubject = 'infra';

/** Each file but `ca` holds a certificate and its key. */
export function tlsFiles(
  paths: HostPaths,
): Readonly<Record<'ca' | 'host' | 'etcdMember' | 'client' | 'gatewayClient' | 'calico' | 'root', string>> {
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

function requestsOf({ host, paths }: Placement): Readonly<Record<string, CertificateRequest>> {
  const files = tlsFiles(paths);
  const server = (subject: string): CertificateRequest => ({ subject, names: [host.meshAddress], uses: ['server', 'client'] });
  const client = (subject: string): CertificateRequest => ({ subject, uses: ['client'] });
  return {
    [files.host]: server(hostSubject),
    // etcd's JSON API refuses a certificate with a common name.
    [files.client]: client(''),
    [files.calico]: client('calico'),
    ...(isControlHost(host) && {
      [files.etcdMember]: server(etcdMemberSubject),
      [files.root]: client('root'),
      [files.gatewayClient]: client(''),
    }),
  };
}

const authorityOf = ({ secrets }: PartContext): KeyedCertificate => JSON.parse(secretOf(secrets, secretName)) as KeyedCertificate;

/** The units that a service with a mesh address and a certificate starts after. */
export const networkUnits = (cluster: string): readonly string[] => [unitName(cluster, 'mesh'), unitName(cluster, 'certificates')];

export const certificates: Part = {
  name: 'certificates',
  runsOn: () => true,
  createSecrets: (deployment, existing) => ({
    [secretName]: existing[secretName] ?? JSON.stringify(makeTlsAuthority(`hosts of ${deployment.name}`)),
    ...createGatewaySecrets(deployment, existing),
  }),

  resources(context) {
    const { name } = context.deployment;
    const { command } = regentProgram(context.paths.runtime, 'src/deploy/parts/renew-main.ts', [name]);
    const Unit = { Description: `Certificate renewal of ${name}` };
    const Service = { Type: 'oneshot', ExecStart: commandLine(command) };
    return {
      files: [
        { path: tlsFiles(context.paths).ca, content: authorityOf(context).certificate, mode: 0o644 },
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
    const authority = authorityOf(context);
    for (const [pem, request] of Object.entries(requestsOf(context))) {
      // A series is replaced when only its last certificate is left.
      const isCurrent = readSeries(pem)
        .slice(0, -1)
        .some((pair) => isUsable(pair, authority.certificate, request.names ?? []));
      if (!isCurrent) installFile(seriesFile(pem), JSON.stringify(issueSeries(authority, request)));
    }
    if (installCurrentCertificates(context.paths).length > 0) context.report('installed certificates');
  },
};
