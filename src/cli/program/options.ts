/** Options that several commands share. */
import { Option, type Command } from 'commander';
import { settingSpecs, type SettingsCommand } from '../../domain/settings.ts';

const optionGroups: readonly (readonly [heading: string, flags: RegExp])[] = [
  ['Cluster and image:', /^(name|nodes|agents|cpus|mem|image|notebook|requirements)$/],
  ['Access and TLS:', /^(listen|tls.*|insecure|host-names|allow-origin|trusted-proxy)$/],
  ['Mesos, Calico and storage:', /^(pool|mesos.*|containerizer|calico-bin|network.*|infra-etcd.*|key-file|storage)$/],
  ['Monitoring:', /^(socket|log-level|inspect|allow-control)$/],
];

export function withSettings(command: Command, which: SettingsCommand): Command {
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

export function withName(command: Command): Command {
  return command.addOption(new Option('--name <NAME>', 'cluster name').default('regent').env('REGENT_NAME'));
}

export function common(command: Command): Command {
  return command.option('--json', 'print one JSON document on stdout').option('--quiet', 'do not print progress');
}
