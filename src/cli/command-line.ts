/** The command line. Each command is imported on demand, to keep start-up fast. */
import { Command, CommanderError } from 'commander';
import { UsageError } from '../domain/errors.ts';
import { version, withCommandName } from '../util/installation.ts';
import { pathOf, withSubcommandFirst } from './command-tree.ts';
import { describeError, errorDocument, exitStatusOf, printable } from '../util/output.ts';
import { createAct } from './program/action.ts';
import { addDevelopmentCommands } from './program/development.ts';
import { addJobCommands } from './program/jobs.ts';
import { addLearningCommands } from './program/learning.ts';
import { addLifecycleCommands } from './program/lifecycle.ts';
import { addMaintenanceCommands } from './program/maintenance.ts';
import { addMonitoringCommands } from './program/monitoring.ts';
import { addRetiredOptions } from './program/options.ts';
import { addOwnMesosCommands } from './program/own-mesos.ts';
import { addRecoveryCommands } from './program/recovery.ts';
import { addSecretCommands } from './program/secrets.ts';
import { addServerCommands } from './program/servers.ts';
import { addSetupCommands } from './program/setup.ts';

// Other accounts need access to the folders that root creates for a cluster. Secret files set their own mode.
process.umask(0o022);

export function makeProgram(finish: (status: number) => void): Command {
  const act = createAct(finish);
  const program = new Command('regent')
    .description('An etcd cluster of Docker containers, launched through Mesos on a Calico network, with Jupyter on its leader.')
    .version(version)
    .enablePositionalOptions()
    .configureHelp({ helpWidth: 110 })
    .addHelpText('after', '\nExample:\n  ./regent up && ./regent verify');

  addLifecycleCommands(program, act);
  addServerCommands(program, act);
  addMonitoringCommands(program, act);
  addJobCommands(program, act);
  addSecretCommands(program, act);
  addMaintenanceCommands(program, act);
  addRecoveryCommands(program, act);
  addOwnMesosCommands(program, act);
  addSetupCommands(program, act);
  addLearningCommands(program, act);
  addDevelopmentCommands(program, act);
  program.commandsGroup('Help:').helpCommand('help [command]', 'show help for a command');

  for (const command of [program, ...program.commands, ...program.commands.flatMap(({ commands }) => commands)]) {
    addRetiredOptions(command);
    command.exitOverride();
    command.configureOutput({
      writeOut: (text) => void process.stdout.write(withCommandName(text)),
      writeErr: (text) => void process.stderr.write(withCommandName(text)),
    });
    command.showHelpAfterError(`Run \`./${pathOf(command)} --help\` for usage.`);
  }
  return program;
}

export async function main(argv: readonly string[]): Promise<number> {
  let status = 0;
  const program = makeProgram((value) => (status = value));
  try {
    await program.parseAsync(withSubcommandFirst(program, argv), { from: 'user' });
    return status;
  } catch (error) {
    if (error instanceof CommanderError) {
      if (error.exitCode === 0) return 0;
      // Commander has already printed the message as text. With --json, also print it as a document.
      if (argv.includes('--json')) process.stdout.write(errorDocument(new UsageError(error.message.replace(/^error: /, ''))));
      return 2;
    }
    process.stderr.write(printable(withCommandName(describeError(error))));
    return exitStatusOf(error);
  }
}
