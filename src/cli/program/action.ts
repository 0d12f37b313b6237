/** Runs a command: creates its output, and turns its result or error into an exit status. */
import type { Command } from 'commander';
import { environmentName, readSetting, settingSpecs } from '../../domain/settings.ts';
import { namedOutput, selectedOutput, outputOf } from '../named-output.ts';
import { describeError, errorDocument, exitStatusOf, type Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';
import { refuseRetiredOptions } from './options.ts';

/** Validates --name against its setting's rules, for the commands that read no other settings. */
function checkName(command: Command, { name }: Options): void {
  const spec = settingSpecs.find(({ flag }) => flag === 'name');
  if (spec === undefined || typeof name !== 'string') return;
  readSetting(spec, name, command.getOptionValueSource('name') === 'env' ? environmentName('name') : '--name');
}

/** A command. `O` declares the options that its definition in this folder gives it. It returns the exit status. */
type Handler<O extends Options> = (options: O, output: Output, args: readonly string[]) => number | Promise<number>;

/** Creates a Commander action from a function that imports the command. */
export type Act = <O extends Options>(load: () => Promise<Handler<O>>) => (...given: unknown[]) => Promise<void>;

/** Extends `act` for commands that remove containers, so that they report the variables that were lost. */
export function movingKernels(act: Act): Act {
  return <O extends Options>(load: () => Promise<Handler<O>>) =>
    act<O>(async () => {
      const [handler, { reportingLostVariables }] = await Promise.all([load(), import('../../operations/lost-variables.ts')]);
      return (options, output, args) => reportingLostVariables(output, async (reporting) => handler(options, reporting, args));
    });
}

export function createAct(finish: (status: number) => void): Act {
  return <O extends Options>(load: () => Promise<Handler<O>>) =>
    async (...given: unknown[]): Promise<void> => {
      const command = given.at(-1) as Command;
      const options = command.opts<O>();
      const selectsCluster = command.options.some(({ long }) => long === '--endpoint');
      const takesFile = ['deploy', 'undeploy'].includes(command.name());
      const selection = takesFile ? { config: command.args[0] ?? options['config'] } : options;
      const output = await (selectsCluster || takesFile ? selectedOutput : namedOutput)(outputOf(options), selection, process.env);
      try {
        refuseRetiredOptions(command);
        checkName(command, options);
        finish(await (await load())(options, output, command.args));
      } catch (error) {
        if (output.json) output.out(errorDocument(error));
        output.err(describeError(error));
        finish(exitStatusOf(error));
      }
    };
}
