/** `doctor`: checks the settings, and then what they would start. */
import { readSetting, readSettings, settingSpecs, type SettingSource } from '../domain/settings.ts';
import { failure, warning, type Finding } from '../host/checks/result.ts';
import type { Output } from '../util/output.ts';
import { sourcesOf } from '../config/sources.ts';
import type { Options } from '../config/options.ts';
import { targetToExamine } from './find-target.ts';
import type { Target } from '../operations/target.ts';

/** @param target default: what the settings would start */
export async function examine(options: Options, output: Output, target?: Target): Promise<readonly Finding[]> {
  const invalid: Finding[] = [];
  const report = (cause: unknown): void => void invalid.push({ id: 'settings', ...failure(cause) });
  try {
    const sources = sourcesOf(options, process.env, { isApplied: true });
    const settings = readSettings(sources.map((source) => withValidValues(source, report)));
    const hasHosts = sources.some(({ values }) => values['hosts'] !== undefined);
    if (hasHosts && invalid.length > 0) return invalid;
    // A trial would use the default in place of an invalid value.
    const given = invalid.length > 0 && options['trial'] === true ? { ...options, trial: false } : options;
    const findings = await (target ?? (await targetToExamine(options, sources, settings.name))).doctor(settings, given, output);
    const hasRepository = findings.some(({ id }) => id === 'backup');
    // Omit the `settings` check if a value is invalid, because it would only repeat the first error.
    return [
      ...invalid,
      ...findings.filter(({ id }) => id !== 'settings' || invalid.length === 0),
      ...(hasRepository ? [] : unusedBackupSettings(sources)),
    ];
  } catch (cause) {
    report(cause);
    return invalid;
  }
}

function unusedBackupSettings(sources: readonly SettingSource[]): readonly Finding[] {
  const given = settingSpecs
    .map(({ flag }) => flag)
    .filter((flag) => flag.startsWith('backup-') && sources.some(({ values }) => (values[flag] ?? 'off') !== 'off'));
  if (given.length === 0 || given.includes('backup-repository')) return [];
  const message = `no backups are scheduled without a repository; ignoring ${given.join(', ')}`;
  return [{ id: 'backup', ...warning(message, 'Set backup-repository and backup-password-file.') }];
}

/** Reports and drops each invalid value, so that it hides no other problem. */
function withValidValues(source: SettingSource, report: (cause: unknown) => void): SettingSource {
  const values = { ...source.values };
  for (const spec of settingSpecs) {
    const given = values[spec.flag];
    try {
      if (given !== undefined) readSetting(spec, given, source.place(spec.flag));
    } catch (cause) {
      report(cause);
      values[spec.flag] = undefined;
    }
  }
  return { ...source, values };
}
