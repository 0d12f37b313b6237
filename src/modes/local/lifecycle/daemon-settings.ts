/** The daemon's effective settings: the user's, completed with the addresses and credentials of the provisioned cluster. */
import { totalmem } from 'node:os';
import { defaultMemoryMib, type Settings } from '../../../domain/settings.ts';
import { withoutLogins } from '../../../domain/settings/topics/logins.ts';
import { keyPath, socketPath } from '../access/cluster-files.ts';
import { inspectAddress } from '../access/urls.ts';
import { infraEtcdOf } from '../control-plane/infra-etcd.ts';
import { mesosCredentials } from '../control-plane/mesos-credentials.ts';
import type { LocalCluster } from '../description.ts';
import { hasOwnCertificate, certificateFor } from './certificate.ts';

interface Findings {
  readonly containerizer: Settings['containerizer'];
  /** The inspector's address at the last start. */
  readonly formerInspect: string | undefined;
  /** Ends the measurement of stalls, and returns its result. */
  readonly readStallMs: () => number | undefined;
}

/** Also creates the cluster's own certificate, if it uses one. */
export async function daemonSettingsOf(
  cluster: LocalCluster,
  settings: Settings,
  { containerizer, formerInspect, readStallMs }: Findings,
): Promise<Settings> {
  const { name, mesos } = settings;
  const infra = infraEtcdOf(cluster, 'daemon');
  const own = mesosCredentials(cluster.runDir);
  return {
    ...settings,
    ...(hasOwnCertificate(settings) && certificateFor(settings)),
    pool: cluster.pool,
    mesos: mesos ?? cluster.mesosMaster,
    ...(mesos === undefined && { mesosPrincipal: own.principal, mesosSecretFile: own.secretFile }),
    containerizer,
    mem: settings.mem ?? (mesos === undefined ? defaultMemoryMib(totalmem() / 1024 ** 2, settings.nodes) : undefined),
    image: cluster.image,
    network: cluster.network,
    networkPolicy: 'off',
    infraEtcd: infra.endpoints,
    infraEtcdCa: infra.ca,
    infraEtcdCert: infra.cert,
    infraEtcdKey: infra.key,
    infraEtcdLogin: infra.login,
    keyFile: keyPath(name),
    socket: socketPath(name),
    inspect: await inspectAddress(settings.inspect, formerInspect),
    calicoBinDir: cluster.calicoBinDir,
    egressMode: cluster.egressMode,
    notebookDir: cluster.notebookDir?.given,
    ...(settings.logins !== true && withoutLogins),
    stallMs: readStallMs(),
  };
}
