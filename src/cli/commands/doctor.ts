import { readSetting, readSettings, settingSpecs, type SettingSource } from '../../domain/settings.ts';
import { version } from '../../util/installation.ts';
import { selectCluster } from '../../targets/selection.ts';
import { failure, runChecks, warning, type Finding } from '../../targets/doctor/check.ts';
import { deploymentChecks } from '../../targets/external/doctor.ts';
import { examineLocalCluster } from '../../targets/local/doctor/settings.ts';
import { table, type Output } from '../../util/output.ts';
import { sourcesOf } from '../../config/sources.ts';

type Options = Readonly<Record<string, unknown>>;

/** Exits with 1 if a check fails. Warnings do not count. */
export async function doctor(options: Options, output: Output): Promise<number> {
  const checks = await examine(options, output);
  const errors = checks.filter(({ status }) => status === 'error').length;
  if (output.json) output.out(`${JSON.stringify({ ok: errors === 0, version, checks })}\n`);
  else {
    const rows = checks
      .filter(({ status }) => status !== 'ok' || !output.quiet)
      .flatMap((check) => [[check.status, check.id, check.message], ...(check.status === 'ok' ? [] : [['', '', check.fix]])]);
    if (rows.length > 0) output.out(`${table(rows)}\n\n`);
    output.out(`${errors || 'No'} error${errors === 1 ? '' : 's'}.\n`);
  }
  return errors === 0 ? 0 : 1;
}

async function examine(options: Options, output: Output): Promise<readonly Finding[]> {
  const invalid: Finding[] = [];
  const report = (cause: unknown): void => void invalid.push({ id: 'settings', ...failure(cause) });
  try {
    const sources = sourcesOf(options, process.env);
    const settings = readSettings(sources.map((source) => withValidValues(source, report)));
    const hasHosts = sources.some(({ values }) => values['hosts'] !== undefined);
    if (hasHosts && invalid.length > 0) return invalid;
    const selection = await Promise.try(selectCluster, options, process.env, false).catch(() => null);
    if (selection?.kind === 'deployed')
      return await (await import('../../targets/servers/access/doctor.ts')).examineDeployment(selection, options, output);
    const isForRun = sources.some(({ values }) => ['infra-etcd', 'key-file', 'network'].some((flag) => values[flag] !== undefined));
    const findings = await (isForRun ? runChecks(deploymentChecks(settings, options)) : examineLocalCluster(settings, options, output));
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
