/** The cluster that `deploy` installs on servers. Each operation loads its own code, to keep start-up fast. */
import type { Options } from '../../config/options.ts';
import { fileSource } from '../../config/sources.ts';
import { UsageError } from '../../domain/errors.ts';
import { printable } from '../../util/output.ts';
import { cannotStopDeployment, notForDeployment, rehearseOnServers, upgradeNeedsFile } from '../../operations/misplaced.ts';
import type { Target } from '../../operations/target.ts';
import { deployedCluster, type Connection } from './access/cluster.ts';
import type { DeployedSelection } from './access/selection.ts';
import { serversCluster } from './cluster.ts';
import type { Deployment } from './deployment.ts';

const defaultLogLines = 1_000;

/**
 * Creates the `Target` for a deployment.
 * @param prefersSocket reaches the daemon through its host, and so needs no API credentials
 */
export function serversTarget(selection: DeployedSelection, { name, config }: Options, prefersSocket: boolean): Target {
  let isChoiceKnown = (name ?? config) !== undefined;
  function open(throughHost = prefersSocket): Promise<Connection> {
    // Report the implicit choice, because the user may have meant a local cluster.
    if (selection.ssh !== null && !isChoiceKnown)
      process.stderr.write(printable(`regent: using the deployment on ${selection.ssh.hosts.join(', ')}\n`));
    isChoiceKnown = true;
    return deployedCluster(selection, throughHost);
  }

  async function readDeployment(): Promise<Deployment> {
    const { refresh, deployment } = (await open()).servers;
    return refresh().catch(deployment);
  }

  return {
    connect: async () => serversCluster(await open()),
    async connectForBackup({ location }) {
      if (location.startsWith('/'))
        throw new UsageError('--repository: a folder would be on whichever host has the active daemon, and be lost with that host', {
          next: 'Give an sftp: or s3: location. For a folder that every control host mounts, set backup-repository and deploy again.',
        });
      return serversCluster(await open(true));
    },
    readiness: async () => (await import('./access/readiness.ts')).deployedReadiness(selection),
    logs: async ({ part, follow, lines = defaultLogLines }, output) =>
      (await import('./access/logs.ts')).printDeployedLogs((await open()).servers, part, { follow, lines }, output),
    doctor: async (_, options, output) => (await import('./access/doctor.ts')).examineDeployment(selection, options, output),
    async upgrade(options, output, approve) {
      if (typeof config === 'string' && 'hosts' in fileSource(config).values)
        return (await import('./workstation/upgrade.ts')).upgradeServers(config, options, output, approve);
      // Report an unreachable daemon before the usage error.
      await (await open()).api.status();
      throw upgradeNeedsFile(selection.name);
    },
    restore: async (request, output) => (await import('./workstation/restore.ts')).restoreToServers(String(config), request, output),
    stop: () => Promise.reject(cannotStopDeployment(selection.name)),
    async chaos(request) {
      if (request.fault !== 'kill-leader') throw notForDeployment(`chaos ${request.fault}`, selection.name, rehearseOnServers);
      return (await import('../../operations/kill-leader.ts')).killLeaderRounds(serversCluster(await open()), request);
    },
    async startSettings() {
      const { values, egressMode = 'proxy' } = await readDeployment();
      return { ...values, 'egress-mode': egressMode };
    },
    configuredSettings: async () => (await import('./access/settings.ts')).deployedSettings(await readDeployment()),
    savedSettings: async () => ({}),
  };
}
