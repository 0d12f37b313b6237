/** A daemon that is known only by its address. Normally `run` started it, on the operator's own Mesos, Calico and storage. */
import { ApiClient } from '../../api/client.ts';
import { getSettings } from '../../api/routes/diagnostics.ts';
import { describeAddress } from '../../api/transport.ts';
import { sourcesOf } from '../../config/sources.ts';
import { UsageError } from '../../domain/errors.ts';
import { requireActive } from '../../domain/monitoring/standby.ts';
import { externalMesosMemoryMib, readSettings } from '../../domain/settings.ts';
import { apiCluster } from '../../operations/api-cluster.ts';
import { needsLocalCluster } from '../../operations/misplaced.ts';
import { runIfApproved } from '../../operations/upgrade-plan.ts';
import type { Cluster, Target } from '../../operations/target.ts';
import { readCredentials } from './credentials-file.ts';
import { pickValues } from '../../domain/settings/effective.ts';

/** `name` is `undefined` if only the daemon knows it. */
export type ExternalSelection =
  | { readonly kind: 'socket'; readonly name: string | undefined; readonly socket: string }
  | { readonly kind: 'tls'; readonly name: string | undefined; readonly endpoints: readonly string[]; readonly credentials: string };

/** @param config the configuration file on the command line */
export function externalTarget(selection: ExternalSelection, config: unknown): Target {
  async function connect(): Promise<Cluster> {
    const address =
      selection.kind === 'socket'
        ? { socket: selection.socket }
        : { endpoints: selection.endpoints, credentials: readCredentials(selection.credentials) };
    const api = new ApiClient(address);
    const { name, standby } = await api.status();
    if (selection.name !== undefined && selection.name !== name)
      throw new UsageError(`the daemon at ${describeAddress(address)} manages the cluster ${name}, not ${selection.name}`, {
        next: 'Correct the name or the address.',
      });
    return { ...apiCluster(name, api), standby };
  }

  async function connectToActive(): Promise<Cluster> {
    const cluster = await connect();
    requireActive(cluster.standby);
    return cluster;
  }

  const startSettings: Target['startSettings'] = async () => (await (await connect()).api.call(getSettings, undefined)).settings;

  return {
    connect,
    connectForBackup: connect,
    readiness: async () =>
      (await import('../../operations/readiness.ts')).readReadiness(connect, () =>
        selection.kind === 'socket' && config !== undefined ? readSettings(sourcesOf({ config }, process.env)) : null,
      ),
    logs: async (request, output) => (await import('./logs.ts')).printDaemonLog((await connect()).api, request, output),
    doctor: async (settings, options, output) => (await import('./doctor.ts')).examineExternal(settings, options, output),
    upgrade: async (options, output, approve) =>
      runIfApproved(await (await import('./upgrade.ts')).planUpgrade(await connectToActive(), options, output), approve, output),
    restore: async (request, output) => (await import('./restore.ts')).restoreForRun(request, output),
    stop: async (request, output) => (await import('./stop.ts')).stopExternal(await connectToActive(), request, output),
    async chaos(request) {
      if (request.fault !== 'kill-leader') throw needsLocalCluster(`chaos ${request.fault}`);
      return (await import('../../operations/kill-leader.ts')).killLeaderRounds(await connectToActive(), request);
    },
    startSettings,
    async configuredSettings() {
      const running = await startSettings();
      const given = pickValues(running, ({ fallback }, value) => value !== String(fallback));
      return { applies: ({ commands }) => commands.includes('run'), given, defaults: { mem: String(externalMesosMemoryMib) }, running };
    },
    savedSettings: async () => ({}),
  };
}
