import { masterCommand, shellLine } from '../../modes/local/control-plane/mesos.ts';
import { printResult, type Output } from '../../util/output.ts';
import { stopTarget, type DownOptions } from './down.ts';
import type { Options } from '../../config/options.ts';
import { startInfrastructure } from '../../modes/local/lifecycle/start-infrastructure.ts';
import { localTarget } from '../../modes/local/target.ts';

export async function rigUp(options: Options, output: Output): Promise<number> {
  const startedMs = performance.now();
  const { cluster, given, master, agents } = await startInfrastructure(options, output);
  const { name, network, pool, infraEtcd, image, dockerHost, calicoBinDir } = cluster;
  const tookMs = Math.round(performance.now() - startedMs);
  const document = {
    name,
    network,
    pool,
    infraEtcd,
    image,
    dockerHost,
    calicoBinDir,
    master,
    masterCommand: masterCommand(cluster),
    agents,
    tookMs,
  };
  const more = given.name === 'regent' ? '' : ` --name ${given.name}`;
  const lines = [
    '',
    ...(given.mesos === undefined
      ? ['Start a master (or use any master that is reachable from the bridge):', '', `  ${shellLine(masterCommand(cluster))}`, '']
      : []),
    'Start these agents as root, with mesos-agent on the PATH:',
    ...agents.flatMap(({ command }) => ['', `  ${shellLine(command)}`]),
    ...(given.mesos === undefined
      ? [
          '',
          'If the masters use a ZooKeeper on the bridge, pass ' +
            `--master=zk://${cluster.mesosMaster.replace(/^.*\/\/|:\d+$/g, '')}:2181/mesos to each agent instead.`,
        ]
      : []),
    '',
    'Then:',
    '',
    `  ./regent up${more} --mesos ${given.mesos ?? cluster.mesosMaster}`,
  ];
  printResult(output, document, lines.join('\n'));
  return 0;
}

export const rigDown = (options: DownOptions & { readonly name: string }, output: Output): Promise<number> =>
  stopTarget(localTarget(options.name), options, output);
