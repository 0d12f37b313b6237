import type { Command } from 'commander';
import { UsageError } from '../../domain/errors.ts';
import type { Act } from './action.ts';
import { common } from './options.ts';

export function addDevelopmentCommands(program: Command, act: Act): void {
  program.commandsGroup('Develop (in a checkout):');
  program
    .command('test')
    .description('run the tests, installing what they need')
    .argument(
      '[suite...]',
      'unit, python, scripts, contract, mutants, model, lab, sim, package, journeys, rig, attacks, hosts, browser, compat, soak, ' +
        'engines, vm (default: the basic tier; `--all`: all but the last four), or the path of a test file; ' +
        'the three-server scenarios are separate: `npm run soak`',
    )
    .addHelpText('after', '\nExample:\n  ./regent test unit')
    .action(() => {
      throw new UsageError('the tests are run by the launcher', { next: 'Run: ./regent test' });
    });

  common(program.command('statecharts'))
    .description('generate statecharts/: every statechart as JSON and as a diagram')
    .option('--check', 'list outdated files without writing them')
    .addHelpText('after', '\nExample:\n  ./regent statecharts --check')
    .action(act(async () => (await import('../commands/statecharts.ts')).statecharts));

  common(program.command('settings'))
    .description('generate the command and settings references, JSON Schema and example file in docs/')
    .option('--check', 'list outdated files without writing them')
    .addHelpText('after', '\nExample:\n  ./regent settings --check')
    .action(act(async () => (await import('../commands/settings.ts')).settingsOf(program)));
}
