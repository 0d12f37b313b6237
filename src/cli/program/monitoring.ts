import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { conditionTitles } from '../../verify/titles.ts';
import { faultNames } from '../../domain/fault-names.ts';
import type { Options } from '../../targets/selection.ts';
import { outputOf, type Act } from './action.ts';
import { common, withCluster, withName } from './options.ts';

const conditionLines = (): string =>
  Object.entries(conditionTitles)
    .map(([id, title]) => `  ${id}  ${title}`)
    .join('\n');

/** The options with the name of the local cluster that they select. */
async function localOnly(options: Options, command: 'chaos' | 'docker'): Promise<Options> {
  return { ...options, name: await (await import('../../targets/find-target.ts')).findLocalCluster(options, command) };
}

/** Docker's own `--config` names a folder, so a file there was meant for Regent. */
async function refuseClusterFile(args: readonly string[]): Promise<void> {
  const config = args[0] === '--config' ? args[1] : /^--config=(.*)/.exec(args[0] ?? '')?.[1];
  if (config !== undefined && statSync(config, { throwIfNoEntry: false })?.isFile() === true) await localOnly({ config }, 'docker');
}

export function addMonitoringCommands(program: Command, act: Act): void {
  program.commandsGroup('Monitor and troubleshoot:');
  // Log files are printed as they were written, so their hints are not rewritten.
  withCluster(program.command('logs'))
    .description('print the logs of the daemon, gateway, Mesos and other services')
    .argument('[part]', 'a service, such as daemon, gateway or mesos-master; on servers also HOST or HOST/SERVICE (default: all)')
    .option('--follow', 'keep printing new lines')
    .option('--lines <N>', 'start with the last N lines of each log (default: 20 with --follow; 1000 per server)')
    .addHelpText('after', '\nExample:\n  ./regent logs daemon --follow')
    .action(act(async (args, options) => (await import('../commands/logs.ts')).logs(args[0], options, outputOf(options))));

  common(withCluster(program.command('inspect')))
    .description('print the URL of the live inspector, or open a recording')
    .argument('[file]', 'a recording exported from the inspector or written by a simulation; needs no cluster')
    .option('--open', 'open the URL in a browser')
    .option('--control', 'print a URL that also lets you send events; needs a cluster started with --allow-control')
    .option('--programs', 'start a standalone inspector that XState programs connect to')
    .option('--watch <URL>', 'inspect the XState 4 program that runs @xstate/inspect/server at this URL')
    .addHelpText(
      'after',
      '\nExamples:\n  ./regent inspect --open\n  ./regent inspect regent-1234.inspector.jsonl.gz\n  ./regent inspect --watch ' +
        'ws://127.0.0.1:8888',
    )
    .action(act(async (args, options, output) => (await import('../commands/inspect.ts')).inspect(args[0], options, output)));

  common(withCluster(program.command('verify')))
    .description('check conditions C1–C9 on the running cluster')
    .addHelpText('after', `\nConditions:\n${conditionLines()}\n\nExample:\n  ./regent verify --json`)
    .action(act(async (_, options, output) => (await import('../commands/verify.ts')).verify(options, output)));

  common(withCluster(program.command('chaos')))
    .description('inject a fault, measure downtime and recovery, then verify')
    .argument('<fault>', `${faultNames.join(', ')}; or mix: random, overlapping faults under a workload`)
    .option('--count <N>', 'number of rounds', '1')
    .option('--seed <S>', 'random seed for choosing targets', '1')
    .addHelpText('after', '\nExample:\n  ./regent chaos kill-leader --count 5')
    .action(
      act(async (args, options, output) =>
        (await import('../commands/chaos.ts')).chaos(args[0] ?? '', await localOnly(options, 'chaos'), output),
      ),
    );

  withName(program.command('docker'))
    .description("run a docker command against the cluster's own Docker engine")
    .argument('[args...]', 'arguments for docker')
    .allowUnknownOption()
    .passThroughOptions()
    .helpOption(false)
    .addHelpText('after', '\nExample:\n  ./regent docker ps')
    .action(
      act(async (args, options) => {
        await refuseClusterFile(args);
        return (await import('../commands/docker.ts')).docker(args, await localOnly(options, 'docker'));
      }),
    );
}
