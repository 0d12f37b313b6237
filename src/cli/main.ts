/** The command line. Each command is imported on demand, to keep start-up fast. */
import { Command, CommanderError, Option } from 'commander';
import { environmentName, readSetting, settingSpecs, type SettingsCommand } from '../domain/settings.ts';
import { UsageError } from '../domain/errors.ts';
import { faultNames } from '../domain/fault-names.ts';
import { leave } from './leave.ts';
import { namedOutput } from './named-output.ts';
import { createOutput, describeError, errorDocument, exitStatusOf, printable, type Output } from './output.ts';
import { conditionTitles } from '../acceptance/titles.ts';

// Other accounts use the folders that root makes for a rig; a secret file has a mode of its own.
process.umask(0o022);

type Options = Record<string, unknown>;

function outputOf(options: Options): Output {
  const terminal = process.stderr.isTTY === true && process.env['NO_COLOR'] === undefined && process.env['TERM'] !== 'dumb';
  return createOutput({ json: options['json'] === true, quiet: options['quiet'] === true, redraw: terminal });
}

const optionGroups: readonly (readonly [heading: string, flags: RegExp])[] = [
  ['Cluster and image:', /^(name|nodes|agents|cpus|mem|image|notebook|requirements)$/],
  ['Access and TLS:', /^(listen|tls.*|insecure|host-names|allow-origin|trusted-proxy)$/],
  ['Mesos, Calico and storage:', /^(pool|mesos.*|containerizer|calico-bin|network.*|infra-etcd.*|key-file|storage)$/],
  ['Monitoring:', /^(socket|log-level|inspect|allow-control)$/],
];

function withSettings(command: Command, which: SettingsCommand): Command {
  for (const { flag, placeholder, help, allowed, fallback, commands } of settingSpecs) {
    if (!(commands as readonly string[]).includes(which)) continue;
    command.optionsGroup(optionGroups.find(([, flags]) => flags.test(flag))?.[0] ?? 'Availability and etcd:');
    const standard = fallback === undefined ? '' : ` (default ${String(fallback)})`;
    const option =
      placeholder === '' ? new Option(`--${flag}`, help) : new Option(`--${flag} <${placeholder}>`, `${help}: ${allowed}${standard}`);
    command.addOption(option);
    if (placeholder === '') command.option(`--no-${flag}`, `turn --${flag} off`);
  }
  command.optionsGroup('General options:').helpOption('-h, --help', 'show this help');
  if (which !== 'run')
    command
      .option('--reset', 'forget the settings saved by earlier runs; data and tokens are kept')
      .option('--unset <SETTING[,SETTING]>', 'forget these saved settings', (value, before?: string) =>
        before === undefined ? value : `${before},${value}`,
      );
  return command.option('--config <FILE>', 'read settings from a YAML file whose keys are the option names');
}

function withName(command: Command): Command {
  return command.addOption(new Option('--name <NAME>', 'cluster name').default('regent').env('REGENT_NAME'));
}

/** Commands that take no other settings take the name by themselves; what is allowed is the table's to say. */
function checkName(command: Command, { name }: Options): void {
  const spec = settingSpecs.find(({ flag }) => flag === 'name');
  if (spec === undefined || typeof name !== 'string') return;
  readSetting(spec, name, command.getOptionValueSource('name') === 'env' ? environmentName('name') : '--name');
}

function common(command: Command): Command {
  return command.option('--json', 'print one JSON document on stdout').option('--quiet', 'do not print progress');
}

const conditionLines = (): string =>
  Object.entries(conditionTitles)
    .map(([id, title]) => `  ${id}  ${title}`)
    .join('\n');

export function makeProgram(finish: (status: number) => void): Command {
  const act =
    (run: (args: readonly string[], options: Options, output: Output) => Promise<number>) =>
    async (...given: unknown[]): Promise<void> => {
      const command = given.at(-1) as Command;
      const options = command.opts<Options>();
      const output = await namedOutput(outputOf(options), options, process.env);
      try {
        checkName(command, options);
        finish(await run(command.args, options, output));
      } catch (error) {
        if (output.json) output.out(errorDocument(error));
        output.err(describeError(error));
        finish(exitStatusOf(error));
      }
    };
  const program = new Command('regent')
    .description('An etcd cluster of Docker containers, launched through Mesos on a Calico network, with Jupyter on its leader.')
    .version('0.1.0')
    .enablePositionalOptions()
    .configureHelp({ helpWidth: 110 })
    .addHelpText('after', '\nExample:\n  ./regent up && ./regent verify');

  program.commandsGroup('Start, use and stop:');
  common(withSettings(program.command('up'), 'up'))
    .description('start a local cluster and wait until it serves Jupyter')
    .addHelpText('after', '\nExample:\n  ./regent up --nodes 3 --listen 127.0.0.1:8888')
    .action(act(async (_, options, output) => (await import('./commands/up.ts')).up(options, output)));

  common(withName(program.command('status')))
    .description('show health, URL, leader, containers and recent events')
    .option('--verbose', 'also show raw state paths, task ids and election timing')
    .option('--watch', 'refresh on every change until interrupted')
    .addHelpText('after', '\nExample:\n  ./regent status --json')
    .action(act(async (_, options, output) => (await import('./commands/status.ts')).status(options, output)));

  withName(program.command('ssh'))
    .description('open a shell or run a command in a container, as the user regent')
    .argument('<container>', 'NAME-k, such as regent-0')
    .argument('[command...]', 'command to run (default: a shell)')
    .option('--root', 'log in as root')
    .passThroughOptions()
    .addHelpText('after', '\nExample:\n  ./regent ssh --root regent-1 -- etcdctl member list')
    .action(act(async (args, options, output) => (await import('./commands/ssh.ts')).ssh(args, options, output)));

  common(withName(program.command('down')))
    .description('stop the cluster; keep its data, settings and logs')
    .option('--purge', 'also delete all data, settings and logs; asks first on a terminal')
    .option('--yes', 'do not ask before --purge')
    .option('--force', 'stop even if the etcd keys cannot be saved, or the framework cannot be removed from your own Mesos')
    .addHelpText('after', '\nExample:\n  ./regent down --purge')
    .action(act(async (_, options, output) => (await import('./commands/down.ts')).down(options, output)));

  program.commandsGroup('Monitor and troubleshoot:');
  // Log files are printed as they were written, so their hints are not rewritten.
  withName(program.command('logs'))
    .description('print the logs of the daemon, gateway, Mesos and other services')
    .argument('[part]', 'a service, such as daemon, gateway, mesos-master or mesos-agent-agent1 (default: all)')
    .option('--follow', 'keep printing new lines')
    .addHelpText('after', '\nExample:\n  ./regent logs daemon --follow')
    .action(act(async (args, options) => (await import('./commands/logs.ts')).logs(args[0], options, outputOf(options))));

  common(withName(program.command('inspect')))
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
    .action(act(async (args, options, output) => (await import('./commands/inspect.ts')).inspect(args[0], options, output)));

  common(withName(program.command('verify')))
    .description('check conditions C1–C9 on the running cluster')
    .addHelpText('after', `\nConditions:\n${conditionLines()}\n\nExample:\n  ./regent verify --json`)
    .action(act(async (_, options, output) => (await import('./commands/verify.ts')).verify(options, output)));

  common(withName(program.command('chaos')))
    .description('inject a fault, measure downtime and recovery, then verify')
    .argument('<fault>', `${faultNames.join(', ')}; or mix: random, overlapping faults under a workload`)
    .option('--count <N>', 'number of rounds', '1')
    .option('--seed <S>', 'random seed for choosing targets', '1')
    .addHelpText('after', '\nExample:\n  ./regent chaos kill-leader --count 5')
    .action(act(async (args, options, output) => (await import('./commands/chaos.ts')).chaos(args[0] ?? '', options, output)));

  withName(program.command('docker'))
    .description("run a docker command against the cluster's own Docker engine")
    .argument('[args...]', 'arguments for docker')
    .allowUnknownOption()
    .passThroughOptions()
    .helpOption(false)
    .addHelpText('after', '\nExample:\n  ./regent docker ps')
    .action(act(async (args, options) => (await import('./commands/docker.ts')).docker(args, options)));

  program.commandsGroup('Maintain:');
  common(withName(program.command('scale')))
    .description('change the number of containers while Jupyter keeps serving')
    .argument('<containers>', '3 to 9; an even size tolerates no more failures than the odd size below it')
    .addHelpText('after', '\nExample:\n  ./regent scale 5')
    .action(act(async (args, options, output) => (await import('./commands/orders.ts')).scale(args[0] ?? '', options, output)));

  common(withName(program.command('pause')))
    .description('suspend automatic repair and failover; containers keep running')
    .addHelpText('after', '\nExample:\n  ./regent pause')
    .action(act(async (_, options, output) => (await import('./commands/orders.ts')).pause(options, output)));

  common(withName(program.command('resume')))
    .description('resume automatic repair and failover')
    .addHelpText('after', '\nExample:\n  ./regent resume')
    .action(act(async (_, options, output) => (await import('./commands/orders.ts')).resume(options, output)));

  common(withName(program.command('drain')))
    .description('move all containers off a Mesos agent, one at a time')
    .argument('<agent>', 'agent hostname, such as agent1')
    .addHelpText('after', '\nExample:\n  ./regent drain agent1')
    .action(act(async (args, options, output) => (await import('./commands/orders.ts')).drain(args[0] ?? '', options, output)));

  common(withName(program.command('undrain')))
    .description('allow containers on a drained agent again')
    .argument('<agent>', 'agent hostname, such as agent1')
    .addHelpText('after', '\nExample:\n  ./regent undrain agent1')
    .action(act(async (args, options, output) => (await import('./commands/orders.ts')).undrain(args[0] ?? '', options, output)));

  common(withName(program.command('rebalance')))
    .description('spread containers across agents now (automatic within two minutes)')
    .addHelpText('after', '\nExample:\n  ./regent rebalance')
    .action(act(async (_, options, output) => (await import('./commands/orders.ts')).rebalance(options, output)));

  common(withName(program.command('rotate')))
    .description('rotate all SSH keys without downtime')
    .addHelpText('after', '\nExample:\n  ./regent rotate && ./regent verify')
    .action(act(async (_, options, output) => (await import('./commands/rotate.ts')).rotate(options, output)));

  common(program.command('image'))
    .description('show the node image and its build date')
    .option('--renew', "rebuild it with Debian's updates; a cluster uses it after `down` and `up`")
    .addHelpText('after', '\nExample:\n  ./regent image --renew && ./regent down && ./regent up')
    .action(act(async (_, _options, output) => (await import('./commands/image.ts')).image(output)));

  program.commandsGroup('Back up and recover:');
  common(withName(program.command('snapshot')))
    .description('save an etcd snapshot to the shared storage')
    .addHelpText('after', '\nExample:\n  ./regent snapshot')
    .action(act(async (_, options, output) => (await import('./commands/recover.ts')).snapshot(options, output)));

  common(withName(program.command('recover')))
    .description('recover etcd from a permanent quorum loss, or restore a snapshot')
    .option('--from <NAME-k>', 'member to force a new cluster from (default: the most up-to-date survivor)')
    .option('--snapshot <FILE>', 'snapshot to restore: a file name, "newest", or "former" (the last snapshot of the previous etcd cluster)')
    .option('--yes', 'confirm the recovery (default: dry run)')
    .addHelpText('after', '\nExample:\n  ./regent recover --snapshot newest --yes')
    .action(act(async (_, options, output) => (await import('./commands/recover.ts')).recover(options, output)));

  program.commandsGroup('Use your own Mesos:');
  const rig = program.command('rig').description('manage local networking, storage and the image for your own Mesos');
  common(withSettings(rig.command('up'), 'rig'))
    .description('create the local infrastructure and print the command for each Mesos agent')
    .addHelpText('after', '\nExample:\n  ./regent rig up --mesos http://10.50.0.1:5050')
    .action(act(async (_, options, output) => (await import('./commands/rig.ts')).rigUp(options, output)));
  common(withName(rig.command('down')))
    .description('stop the local infrastructure and everything in it; keep the data')
    .option('--purge', 'also delete all data, settings and logs; asks first on a terminal')
    .option('--yes', 'do not ask before --purge')
    .option('--force', 'stop even if the etcd keys cannot be saved, or the framework cannot be removed from your own Mesos')
    .addHelpText('after', '\nExample:\n  ./regent rig down --purge')
    .action(act(async (_, options, output) => (await import('./commands/rig.ts')).rigDown(options, output)));

  withSettings(program.command('run'), 'run')
    .description('run the daemon in the foreground against existing Mesos, Calico and storage')
    .addHelpText('after', '\nExample:\n  ./regent run --config regent.yaml')
    .action(act(async (_, options) => (await import('./commands/run.ts')).run(options)));

  program.commandsGroup('Learn (no root or Docker needed):');
  common(program.command('demo'))
    .description('run a simulated cluster and inject faults from the inspector')
    .option('--speed <X>', 'simulation speed: 0 (paused), 1 (real time) or 10', '1')
    .option('--nodes <N>', 'number of containers, 3 to 9', '3')
    .option('--seed <S>', 'simulation seed (default: random)')
    .option('--port <P>', 'inspector port on 127.0.0.1; 0 picks a free port', '0')
    .addHelpText('after', '\nExample:\n  ./regent demo --speed 10')
    .action(act(async (_, options, output) => (await import('./commands/demo.ts')).demo(options, output)));

  common(withName(program.command('lab')))
    .description('step through a consensus protocol')
    .argument('<protocol>', 'raft, paxos or exposure')
    .option('--scenario <NAME>', 'scenario to play (default: the first in --list)')
    .option('--list', 'list scenarios and mutants')
    .option('--auto', 'play all steps without prompting')
    .option('--brief', 'omit the node table after each step')
    .option('--free', 'choose each move by number; without a terminal, read one number per line from stdin')
    .option('--inspect', 'play in the browser, with statecharts, messages and a button for each move')
    .option('--port <P>', 'inspector port on 127.0.0.1; 0 picks a free port', '0')
    .option('--mutant <NAME>', 'find and play the shortest run in which this mutant violates an invariant')
    .option('--compare-etcd', "kill the running cluster's leader as the scenario does, and compare etcd's terms and timing")
    .option('--check', 'model-check all reachable states of small instances')
    .addHelpText('after', '\nExample:\n  ./regent lab raft --scenario election')
    .action(act(async (args, options, output) => (await import('./commands/lab.ts')).lab(args[0], options, output)));

  program.commandsGroup('Develop:');
  program
    .command('test')
    .description('run the tests, installing what they need')
    .argument('[suite...]', 'unit, contract, model, sim, lab, rig, attacks, browser (default: all)')
    .addHelpText('after', '\nExample:\n  ./regent test unit')
    .action(() => {
      throw new UsageError('the tests are run by the launcher', { next: 'Run: ./regent test' });
    });

  common(program.command('statecharts'))
    .description('generate statecharts/: every statechart as JSON and as a diagram')
    .option('--check', 'list outdated files without writing them')
    .addHelpText('after', '\nExample:\n  ./regent statecharts --check')
    .action(act(async (_, options, output) => (await import('./commands/statecharts.ts')).statecharts(options, output)));

  common(program.command('settings'))
    .description('generate the settings reference, JSON Schema and example file in docs/')
    .option('--check', 'list outdated files without writing them')
    .addHelpText('after', '\nExample:\n  ./regent settings --check')
    .action(act(async (_, options, output) => (await import('./commands/settings.ts')).settings(options, output)));

  program.commandsGroup('Help:').helpCommand('help [command]', 'show help for a command');

  for (const command of [program, ...program.commands, ...rig.commands]) {
    command.exitOverride();
    command.configureOutput({ writeErr: (text) => void process.stderr.write(text) });
    command.showHelpAfterError(`Run \`./${pathOf(command)} --help\` for usage.`);
  }
  return program;
}

/** `regent rig up` of the command that is reached so. */
function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}

export async function main(argv: readonly string[]): Promise<number> {
  let status = 0;
  const program = makeProgram((value) => (status = value));
  try {
    await program.parseAsync(argv, { from: 'user' });
    return status;
  } catch (error) {
    if (error instanceof CommanderError) {
      if (error.exitCode === 0) return 0;
      // Commander has printed the message for people; a program that asked for JSON gets it as a document.
      if (argv.includes('--json')) process.stdout.write(errorDocument(new UsageError(error.message.replace(/^error: /, ''))));
      return 2;
    }
    process.stderr.write(printable(describeError(error)));
    return exitStatusOf(error);
  }
}

if (import.meta.main) {
  // A reader that has seen enough (`| head`) is no error.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(0);
    process.stderr.write(`regent: cannot write to stdout: ${error.message}\n`);
    process.exit(1);
  });
  // Progress that is read no more: the work goes on, and its exit status tells how it ended.
  process.stderr.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') process.exit(1);
  });
  await leave(await main(process.argv.slice(2)));
}
