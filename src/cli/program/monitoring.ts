import type { Command } from 'commander';
import { conditionTitles } from '../../operations/verify/titles.ts';
import { faultNames } from '../../domain/fault-names.ts';
import type { Act } from './action.ts';
import { common, withCluster, withName } from './options.ts';

const conditionLines = (): string =>
  Object.entries(conditionTitles)
    .map(([id, title]) => `  ${id}  ${title}`)
    .join('\n');

export function addMonitoringCommands(program: Command, act: Act): void {
  program.commandsGroup('Monitor and troubleshoot:');
  withCluster(program.command('logs'))
    .description('print the logs of the daemon, gateway, Mesos and other services')
    .argument('[part]', 'a service, such as daemon, gateway or mesos-master; on servers also HOST or HOST/SERVICE (default: all)')
    .option('--follow', 'keep printing new lines')
    .option('--lines <N>', 'start with the last N lines of each log (default: 20 with --follow; 1000 per server)')
    .addHelpText('after', '\nExample:\n  ./regent logs daemon --follow')
    .action(act(async () => (await import('../commands/logs.ts')).logs));

  common(withCluster(program.command('history')))
    .description('list the latest failovers and other incidents, with id, cause and downtime')
    .addHelpText('after', '\nExample:\n  ./regent history --json')
    .action(act(async () => (await import('../commands/history.ts')).history));

  common(withCluster(program.command('report')))
    .description('write versions, settings, status, checks, events and logs to a file for support, without secrets')
    .argument('[file]', 'the file to create, or - for stdout (default: regent-report-TIME.txt)')
    .option('--timeout <DURATION>', 'omit what has not arrived after this long', '60s')
    .addHelpText('after', '\nExample:\n  ./regent report --config cluster.yaml')
    .action(act(async () => (await import('../commands/report.ts')).report));

  common(withCluster(program.command('inspect')))
    .description('print the URL of the live inspector, or open a recording')
    .argument('[file]', 'a recording from the inspector or a simulation, or a report; needs no cluster')
    .option('--open', 'open the URL in a browser')
    .option('--incident <ID>', 'replay an incident that `regent history` lists, or the latest')
    .option('--control', 'print a URL that also lets you send events; needs a cluster started with --allow-control')
    .option('--programs', 'start a standalone inspector that XState programs connect to')
    .option('--watch <URL>', 'inspect the XState 4 program that runs @xstate/inspect/server at this URL')
    .addHelpText(
      'after',
      '\nExamples:\n  ./regent inspect --open\n  ./regent inspect --incident latest\n  ./regent inspect regent-1234.inspector.jsonl.gz\n' +
        '  ./regent inspect --watch ws://127.0.0.1:8888',
    )
    .action(act(async () => (await import('../commands/inspect.ts')).inspect));

  common(withCluster(program.command('verify')))
    .description('check conditions C1–C9 on the running cluster')
    .addHelpText('after', `\nConditions:\n${conditionLines()}\n\nExample:\n  ./regent verify --json`)
    .action(act(async () => (await import('../commands/verify.ts')).verify));

  common(withCluster(program.command('chaos')))
    .description('inject a fault, measure downtime and recovery, then verify')
    .argument('<fault>', `${faultNames.join(', ')}; or mix: random, overlapping faults under a workload`)
    .option('--count <N>', 'number of rounds', '1')
    .option('--seed <S>', 'random seed for choosing targets', '1')
    .option('--yes', 'do not ask; without a terminal, needed for kill-leader on servers')
    .addHelpText('after', '\nExample:\n  ./regent chaos kill-leader --count 5')
    .action(act(async () => (await import('../commands/chaos.ts')).chaos));

  withName(program.command('docker'))
    .description("run a docker command against the cluster's own Docker engine")
    .argument('[args...]', 'arguments for docker')
    .allowUnknownOption()
    .passThroughOptions()
    .helpOption(false)
    .addHelpText('after', '\nExample:\n  ./regent docker ps')
    .action(act(async () => (await import('../commands/docker.ts')).docker));

  const notify = program.command('notify').description('check the notifications by webhook and mail');
  common(withCluster(notify.command('test')))
    .description('send a test message to every destination of the notify setting')
    .addHelpText('after', '\nExample:\n  ./regent notify test')
    .action(act(async () => (await import('../commands/notify.ts')).sendTest));
}
