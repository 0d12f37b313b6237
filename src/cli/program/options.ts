/** Options that several commands share. */
import { Option, type Command } from 'commander';
import { UsageError } from '../../domain/errors.ts';
import { settingSpecs, type SettingsCommand, type SettingSpec } from '../../domain/settings.ts';
import { refuseRetired, retiredSettings } from '../../domain/settings/retired.ts';

/** Lets an option that takes a comma-separated list be repeated. */
export const appendToList = (value: string, before?: string): string => (before === undefined ? value : `${before},${value}`);

/** The option of a setting that takes a value. If a single value is repeated, the last one counts. */
function valueOption({ flag, placeholder, isList, isRepeatable }: SettingSpec, description: string): Option {
  return new Option(`--${flag} <${placeholder}>`, description).argParser((value: string, before?: string) => {
    if (isRepeatable === true) return appendToList(value, before);
    if (isList === true && before !== undefined && before !== value)
      throw new UsageError(`--${flag} is repeated`, { next: 'Give it once, and separate the items with commas.' });
    return value;
  });
}

/** The option of a setting, and for a switch its negation. */
export function optionsOf(spec: SettingSpec, remark: string): readonly Option[] {
  const { flag, placeholder, help, allowed } = spec;
  if (placeholder !== '') return [valueOption(spec, `${help}: ${allowed}${remark}`)];
  return [new Option(`--${flag}`, `${help}${remark}`), new Option(`--no-${flag}`, `turn --${flag} off`)];
}

export function withSettings(command: Command, which: SettingsCommand): Command {
  for (const spec of settingSpecs.filter(({ commands }) => commands.includes(which))) {
    const { placeholder, fallback, heading } = spec;
    const standard = fallback === undefined || placeholder === '' ? '' : ` (default ${String(fallback)})`;
    for (const option of optionsOf(spec, standard)) command.optionsGroup(heading).addOption(option);
  }
  // `run` explains why it has no data folders.
  if (which === 'run') command.addOption(new Option('--data <DIR>').hideHelp());
  command.optionsGroup('General options:').helpOption('-h, --help', 'show this help');
  if (which === 'up' || which === 'rig')
    command
      .option('--reset', 'forget the settings saved by earlier runs; data and tokens are kept')
      .option('--unset <SETTING[,SETTING]>', 'forget these saved settings', appendToList);
  return command.option('--config <FILE>', 'read settings from a YAML file whose keys are the option names');
}

/** Accepts the options of removed settings, so that the command can say what became of them. */
export function addRetiredOptions(command: Command): void {
  for (const { flag } of retiredSettings.filter(({ values }) => values === undefined))
    if (command.options.some(({ long }) => long === '--config') && !command.options.some(({ long }) => long === `--${flag}`))
      command.addOption(new RetiredOption(`--${flag} [VALUE]`).hideHelp()).addOption(new RetiredOption(`--no-${flag}`).hideHelp());
}

class RetiredOption extends Option {}

/** @throws {UsageError} if the command line has such an option */
export function refuseRetiredOptions(command: Command): void {
  for (const option of command.options.filter((each) => each instanceof RetiredOption))
    if (command.getOptionValueSource(option.attributeName()) === 'cli') refuseRetired(`--${option.name()}`, option.name());
}

export function withName(command: Command): Command {
  return command.addOption(new Option('--name <NAME>', 'cluster name').default('regent').env('REGENT_NAME'));
}

/** The options that `findCluster` reads. */
export function withCluster(command: Command): Command {
  return command
    .optionsGroup('Select the cluster:')
    .addOption(new Option('--name <NAME>', 'a cluster on this machine, or a deployment used before (default: regent)').env('REGENT_NAME'))
    .option('--config <FILE>', 'the cluster that this configuration file describes')
    .option('--socket <PATH>', "the daemon's UNIX socket")
    .option('--endpoint <URL[,URL]>', "the daemon's TLS address; needs --credentials")
    .option('--credentials <FILE>', 'client certificate file for --endpoint')
    .optionsGroup('Options:');
}

/** The option that `startCountdown` reads. */
export function withTimeout(command: Command, fallback?: string): Command {
  return command.option('--timeout <DURATION>', 'stop waiting after this long, such as 90s; the operation continues', fallback);
}

/** Adds `--timeout`, the limit of the wait for work, to a command that removes containers. */
export function withKernelTimeout(command: Command, also = ''): Command {
  return command.option(
    '--timeout <DURATION>',
    `wait this long for a container's cells, jobs and programs, then end them (default: no limit)${also}`,
  );
}

export function common(command: Command): Command {
  return command.option('--json', 'print one JSON document on stdout').option('--quiet', 'do not print progress');
}
