/** A daemon on each control host. One is active, and serves the operator API. */
import { existsSync, statSync } from 'node:fs';
import { stringify } from 'yaml';
import { configuredAccess, fileVariables } from '../../../adapters/backup/access.ts';
import { parseLocation } from '../../../domain/backup/backup-location.ts';
import { UsageError } from '../../../domain/errors.ts';
import { settingSpecs } from '../../../domain/settings.ts';
import { accepts } from '../../../util/accepts.ts';
import { daemonProgram } from '../../../host/daemon.ts';
import { controlHostCount, controlHosts, egressOf, isControlHost, liveFlags, settingsOf } from '../deployment.ts';
import type { HookContext, Needs, Part, PartContext, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { networkUnits } from './certificates.ts';
import { engineSettings } from './engines/daemon-settings.ts';
import { infraEtcdAccess } from './etcd-access.ts';
import { gatewayPem, publicNames } from './gateway-certificate.ts';
import { highPriority, pickSecrets, seeLog } from './support.ts';

const daemonFlags = new Set(settingSpecs.filter(({ commands }) => commands.includes('run')).map(({ flag }) => flag));

const sharedRepositoryAdvice = 'Mount the same network folder there on every control host, or use an S3 or SFTP repository.';

function daemonValues(context: PartContext): Readonly<Record<string, string | undefined>> {
  const { deployment, paths } = context;
  const { name, values, ports, floatingAddress } = deployment;
  const etcd = infraEtcdAccess(context, 'daemon');
  return {
    'stall-ms': '120',
    ...Object.fromEntries(Object.entries(values).filter(([flag]) => daemonFlags.has(flag))),
    ...engineSettings(context),
    name,
    socket: undefined,
    egress: egressOf(deployment),
    ...deployment.applied,
    ...(deployment.egressMode === 'routed' && { 'egress-mode': 'routed' }),
    standbys: String(controlHostCount - 1),
    listen: `${floatingAddress ?? '0.0.0.0'}:${ports.gateway}`,
    'host-names': values['host-names'] ?? (floatingAddress === null ? publicNames(deployment).join(',') : undefined),
    'api-listen': `0.0.0.0:${ports.api}`,
    'tls-cert': gatewayPem(paths),
    'tls-key': gatewayPem(paths),
    'key-file': paths.keyFile,
    'infra-etcd': etcd.endpoints.join(','),
    'infra-etcd-ca': etcd.ca,
    'infra-etcd-cert': etcd.cert,
    'infra-etcd-key': etcd.key,
    'infra-etcd-login': etcd.login,
    // A site's Mesos may have agents on other hosts, which only have the site's own mount.
    storage: (deployment.mesos.kind === 'external' ? values['storage'] : undefined) ?? paths.storage,
  };
}

function needs({ deployment }: Placement): Needs {
  const repository = deployment.values['backup-repository'] ?? '';
  const kind = parseLocation(repository)?.kind;
  return {
    packages: [
      { name: 'restic', provides: 'restic' },
      { name: 'openssh-client', provides: 'ssh' },
    ],
    ports: [{ port: deployment.ports.api, protocol: 'tcp' }],
    prerequisites:
      kind === 'folder'
        ? [{ anyOf: [repository], message: `backup-repository: ${repository} does not exist`, fix: sharedRepositoryAdvice }]
        : [],
  };
}

/** Checks that this host can use the backup repository, because any control host may have to take the next scheduled backup. */
async function checkBackupAccess({ deployment, host }: Placement): Promise<void> {
  const settings = settingsOf(deployment);
  if (settings.backupRepository === undefined) return;
  const { location, variables } = await configuredAccess(settings);
  if (parseLocation(location)?.kind === 'folder' && statSync(location).dev === statSync('/').dev)
    throw new UsageError(
      `backup-repository: ${location} is on the root disk of ${host.name}, so backups would stop when the active daemon moves`,
      {
        next: sharedRepositoryAdvice,
      },
    );
  for (const variable of fileVariables)
    if (!existsSync(variables[variable] ?? '/'))
      throw new UsageError(`backup-credentials-file: the file in ${variable} is missing on ${host.name}`, {
        next: 'Copy it to every control host.',
      });
}

/**
 * Checks that this host's daemon has started, and that some daemon serves the API. A standby serves nothing, so its connection to the infra
 * etcd shows that it has started.
 */
async function health(context: HookContext): Promise<string | null> {
  const { deployment, run } = context;
  const pid = (await run('systemctl', ['show', '--property=MainPID', '--value', unitName(deployment.name, 'daemon')])).trim();
  if (!(await run('ss', ['-Htnp', 'state', 'established'])).includes(`pid=${pid},`))
    return `the daemon has not started yet; ${seeLog(context, 'daemon')}`;
  const listening = await Promise.all(controlHosts(deployment).map(({ meshAddress }) => accepts(meshAddress, deployment.ports.api)));
  return listening.includes(true) ? null : `no daemon serves the API; ${seeLog(context, 'daemon')}`;
}

export const daemon: Part = {
  name: 'daemon',
  runsOn: ({ host }) => isControlHost(host),
  needs,

  resources(context) {
    const { deployment, paths, secrets } = context;
    const { name } = deployment;
    const values = daemonValues(context);
    const text = serviceFile({
      description: `Daemon of ${name}`,
      program: daemonProgram(paths.runtime, paths.daemonConfig),
      // At shutdown, the daemon releases its lock while the local etcd member still runs.
      unit: { After: [...networkUnits(name), unitName(name, 'infra-etcd')] },
      // By default, systemd stops the whole unit if the kernel kills one of its processes, such as restic, for lack of memory.
      service: { ...highPriority, RestartSec: '500ms', OOMPolicy: 'continue' },
    });
    const readAtStart = [
      JSON.stringify(
        Object.entries(values)
          .filter(([flag]) => !liveFlags.includes(flag))
          .toSorted(([one], [other]) => one.localeCompare(other)),
      ),
      ...['mesos-secret-file', 'mesos-ca'].map((flag) => secrets[`file/${flag}`] ?? ''),
      ...Object.values(pickSecrets(secrets, 'file/oidc-secret-file')),
    ];
    return {
      files: [{ path: paths.daemonConfig, content: stringify(values, { sortMapEntries: true, lineWidth: 0 }) }],
      units: [{ name: unitName(name, 'daemon'), text, restartOn: [deployment.version, ...readAtStart] }],
    };
  },

  prepare: checkBackupAccess,
  health,
};
