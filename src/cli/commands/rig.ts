/** `rig up` and `rig down`: a local cluster without a daemon or the embedded Mesos, to which users attach their own Mesos. */
import { UsageError } from '../../domain/errors.ts';
import type { Settings } from '../../domain/settings.ts';
import { agentCommand, masterCommand, shellLine } from '../../targets/local/mesos.ts';
import type { RigDescription } from '../../targets/local/description.ts';
import { upRig } from '../../targets/local/up.ts';
import { phasesOf, type Output } from '../../util/output.ts';
import { rigSettings } from '../../targets/local/lifecycle/start-settings.ts';
import { planStart, savePlan } from '../../targets/local/lifecycle/start-plan.ts';
import { down } from './down.ts';

export async function rigUp(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const startedMs = performance.now();
  const plan = planStart(options, output);
  const given = plan.settings;
  const warn = (message: string): void => output.err(`regent: ${message}\n`);
  if (options['mesos'] !== undefined && given.mesos !== undefined) refuseLoopback(given.mesos);
  const phases = phasesOf(output);
  if (!output.quiet && !output.json) output.err(`regent: rig ${given.name}\n`);
  const wanted = { ...(await rigSettings(plan, phases, warn)), mesos: 'external' as const };
  const rig = await upRig(wanted, phases, warn);
  savePlan(plan);
  const master = masterOf(rig, given);
  const resources = { cpus: wanted.agentCpus, memMib: wanted.agentMemMib };
  const agents = rig.agents.map((agent) => ({ ...agent, command: agentCommand(rig, agent, master, resources) }));
  if (output.json) {
    const { name, network, pool, infraEtcd, image, dockerHost, calicoBinDir } = rig;
    output.out(
      JSON.stringify({
        name,
        network,
        pool,
        infraEtcd,
        image,
        dockerHost,
        calicoBinDir,
        master,
        masterCommand: masterCommand(rig),
        agents,
        tookMs: Math.round(performance.now() - startedMs),
      }) + '\n',
    );
    return 0;
  }
  const more = given.name === 'regent' ? '' : ` --name ${given.name}`;
  output.out(
    [
      '',
      ...(given.mesos === undefined
        ? ['Start a master (or use any master that is reachable from the bridge):', '', `  ${shellLine(masterCommand(rig))}`, '']
        : []),
      'Start these agents as root, with mesos-agent on the PATH:',
      ...agents.flatMap(({ command }) => ['', `  ${shellLine(command)}`]),
      ...(given.mesos === undefined
        ? [
            '',
            'If the masters use a ZooKeeper on the bridge, pass ' +
              `--master=zk://${rig.mesosMaster.replace(/^.*\/\/|:\d+$/g, '')}:2181/mesos to each agent instead.`,
          ]
        : []),
      '',
      'Then:',
      '',
      `  ./regent up${more} --mesos ${given.mesos ?? rig.mesosMaster}`,
      '',
    ].join('\n'),
  );
  return 0;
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
function masterOf(rig: RigDescription, { mesos }: Pick<Settings, 'mesos'>): string {
  const given = mesos ?? rig.mesosMaster;
  return given.startsWith('zk://') ? given : (given.split(',')[0] ?? '').replace(/^https?:\/\//, '').replace(/\/$/, '');
}

export const rigDown = down;
