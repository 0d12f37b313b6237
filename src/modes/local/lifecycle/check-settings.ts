/** The checks of the settings that precede a start. None changes anything. */
import { readMesosAccess } from '../../../adapters/mesos/access.ts';
import { readNotifyConfig } from '../../../adapters/notify/destinations.ts';
import { readOidcClient } from '../../../adapters/oidc-settings.ts';
import { MachineError, UsageError, errorMessageOf } from '../../../domain/errors.ts';
import { requireClosedAgents } from '../../../domain/mesos/open-agents.ts';
import { metricsPorts } from '../../../domain/monitoring/metrics-ports.ts';
import type { Settings } from '../../../domain/settings.ts';
import { probeAgents } from '../../../host/open-agents.ts';
import { isPortFree } from '../../../util/ports.ts';
import { TlsFiles } from '../../../util/tls-files.ts';
import { restartAgentsFix } from '../control-plane/agent-login.ts';
import { checkBackupSettings } from '../restore/start-checks.ts';
import type { MergedSettings } from '../settings/merge-settings.ts';
import { hasOwnCertificate } from './certificate.ts';
import { checkMachine } from './host-checks.ts';
import { findMaster } from './join-mesos.ts';

/** Checks the settings and the files that they name, and changes nothing. */
export async function checkGivenSettings(plan: MergedSettings): Promise<void> {
  const { settings } = plan;
  await checkBackupSettings(plan);
  // A saved file that has since been lost fails the notifications, but not the cluster.
  if (settings.notify !== undefined && 'notify' in plan.explicit && !('notify' in plan.inherited)) await readNotifyConfig(settings.notify);
  await checkSettings(settings);
}

/** Checks the settings' files, the running agents and the machine before an upgrade, and changes nothing. */
export async function checkStart(settings: Settings): Promise<void> {
  const { name, mesos } = settings;
  await checkSettings(settings);
  if (mesos !== undefined) requireClosedAgents(await probeAgents(readMesosAccess({ ...settings, mesos })), restartAgentsFix(name));
  await checkMachine(settings);
}

async function checkSettings(settings: Settings): Promise<void> {
  const access = readMesosAccess({ ...settings, mesos: settings.mesos ?? '' });
  readOidcClient(settings);
  const { tlsCert, tlsKey } = settings;
  if (!hasOwnCertificate(settings) && tlsCert !== undefined && tlsKey !== undefined) checkCertificate(tlsCert, tlsKey);
  if (settings.mesos !== undefined && settings.masters > 1) {
    throw new UsageError('--masters cannot be combined with --mesos', { next: 'Omit one of them, or drop a saved one with --unset.' });
  }
  if (settings.mesos === undefined && settings.containerizer === 'mesos') {
    throw new UsageError('--containerizer: the embedded Mesos supports only docker', {
      next: 'Use --containerizer docker, or your own Mesos with --mesos URL.',
    });
  }
  if (settings.mesos !== undefined) await findMaster(access);
}

export async function checkMetricsPorts({ metrics, standbys }: Settings): Promise<void> {
  const ports = metricsPorts(metrics, standbys);
  if (ports === null) return;
  for (const port of [...ports.daemons, ports.gateway])
    if (!(await isPortFree(ports.address, port)))
      throw new MachineError(`--metrics: cannot listen on ${ports.address}:${port}`, { next: 'Choose another address or port.' });
}

/**
 * Checks a TLS certificate and its key.
 * @throws {UsageError} if the user's files are unreadable or do not belong together
 */
function checkCertificate(certFile: string, keyFile: string): void {
  try {
    new TlsFiles(certFile, keyFile);
  } catch (cause) {
    throw new UsageError(`--tls-cert, --tls-key: ${errorMessageOf(cause)}`, {
      cause,
      next: 'Pass a certificate and its private key in PEM, or let Regent create them: --tls --unset tls-cert,tls-key.',
    });
  }
}
