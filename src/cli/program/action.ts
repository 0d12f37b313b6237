/** Runs a command: creates its output, and turns its result or error into an exit status. */
import type { Command } from 'commander';
import { environmentName, readSetting, settingSpecs } from '../../domain/settings.ts';
import { namedOutput, selectedOutput } from '../named-output.ts';
import { createOutput, describeError, errorDocument, exitStatusOf, type Output } from '../../util/output.ts';

type Options = Record<string, unknown>;

export function outputOf(options: Options): Output {
  const terminal = process.stderr.isTTY === true && process.env['NO_COLOR'] === undefined && process.env['TERM'] !== 'dumb';
  return createOutput({ json: options['json'] === true, quiet: options['quiet'] === true, redraw: terminal });
}

/** Validates --name against its setting's rules, for the commands that read no other settings. */
function checkName(command: Command, { name }: Options): void {
  const spec = settingSpecs.find(({ flag }) => flag === 'name');
  if (spec === undefined || typeof name !== 'string') return;
  readSetting(spec, name, command.getOptionValueSource('name') === 'env' ? environmentName('name') : '--name');
}

export type Act = (
  run: (args: readonly string[], options: Options, output: Output) => Promise<number>,
) => (...given: unknown[]) => Promise<void>;

export function createAct(finish: (status: number) => void): Act {
  return (run) =>
    async (...given: unknown[]): Promise<void> => {
      const command = given.at(-1) as Command;
      const options = command.opts<Options>();
      const selectsCluster = command.options.some(({ long }) => long === '--endpoint');
      const takesFile = ['deploy', 'undeploy'].includes(command.name());
      const selection = takesFile ? { config: command.args[0] ?? options['config'] } : options;
      const output = await (selectsCluster || takesFile ? selectedOutput : namedOutput)(outputOf(options), selection, process.env);
      try {
        checkName(command, options);
        finish(await run(command.args, options, output));
      } catch (error) {
        if (output.json) output.out(errorDocument(error));
        output.err(describeError(error));
        finish(exitStatusOf(error));
      }
    };
}
