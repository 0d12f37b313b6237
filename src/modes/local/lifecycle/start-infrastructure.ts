/** `rig up`: a local cluster without a daemon or the embedded Mesos, to which users attach their own Mesos. */
import { UsageError } from '../../../domain/errors.ts';
import type { Settings } from '../../../domain/settings.ts';
import { agentCommand } from '../control-plane/mesos.ts';
import type { LocalCluster } from '../description.ts';
import { notebookDirToStart } from '../notebook-dir/start.ts';
import { storageToStart } from '../share/choose-folder.ts';
import { provisionCluster } from './up.ts';
import { phasesOf, type Output } from '../../../util/output.ts';
import { localSettings } from './start-settings.ts';
import { planStart, savePlan } from './start-plan.ts';
import type { Options } from '../../../config/options.ts';
import { provideNeeds } from '../../../host/needs/needs.ts';
import { checkHostFor } from '../../../host/needs/cluster-host.ts';
import { moveShareIfDue } from './move-share.ts';
import { needsToStart } from './needs.ts';

export interface Infrastructure {
  readonly cluster: LocalCluster;
  readonly given: Settings;
  /** The value for each agent's `--master`. */
  readonly master: string;
  readonly agents: readonly (LocalCluster['agents'][number] & { readonly command: ReturnType<typeof agentCommand> })[];
}

export async function startInfrastructure(options: Options, output: Output): Promise<Infrastructure> {
  checkHostFor('rig up');
  const plan = planStart(options, output);
  const given = plan.settings;
  const warn = (message: string): void => output.err(`regent: ${message}\n`);
  if (options['mesos'] !== undefined && given.mesos !== undefined) refuseLoopback(given.mesos);
  const storage = await storageToStart(plan.settings, options);
  await provideNeeds(needsToStart(plan), output);
  const notebookDir = await notebookDirToStart(plan, warn);
  const phases = phasesOf(output);
  if (!output.quiet && !output.json) output.err(`regent: rig ${given.name}\n`);
  const wanted = { ...(await localSettings(plan, phases, warn)), notebookDir, storage, mesos: 'external' as const };
  await moveShareIfDue(wanted, phases);
  const cluster = await provisionCluster(wanted, phases, warn);
  savePlan(plan);
  const master = masterOf(cluster, given);
  const resources = { cpus: wanted.agentCpus, memMib: wanted.agentMemMib };
  const agents = cluster.agents.map((agent) => ({ ...agent, command: agentCommand(cluster, agent, master, resources) }));
  return { cluster, given, master, agents };
}

/** Rejects a master on a loopback address, which the agents cannot reach from their own network namespaces. */
export function refuseLoopback(mesos: string): void {
  const own = mesos
    .replace(/^\w+:\/\//, '')
    .split(/[,/]/)
    .find((place) => /^(?:127\.|localhost\b|\[?::1\b)/.test(place.replace(/^.*@/, '')));
  if (own === undefined) return;
  throw new UsageError(`--mesos: the agents cannot reach ${own} from their network namespaces`, {
    next: 'Omit --mesos: Regent then prints the command for a master that all agents can reach.',
  });
}

/** The value for an agent's `--master`, which takes a `zk://` URL or one `host:port`, but no list (Mesos, "Configuration"). */
function masterOf(cluster: LocalCluster, { mesos }: Pick<Settings, 'mesos'>): string {
  const given = mesos ?? cluster.mesosMaster;
  return given.startsWith('zk://') ? given : (given.split(',')[0] ?? '').replace(/^https?:\/\//, '').replace(/\/$/, '');
}
