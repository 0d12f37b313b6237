/** Restores a backup for `regent run`: the share, the secrets in the infra etcd, and a folder with the configuration. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { finishShareRestore, requireEmptyShare } from '../../adapters/backup/restore-share.ts';
import { importSecrets } from '../../adapters/backup/stored-secrets.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { readSettings, settingSpecs } from '../../domain/settings.ts';
import { refuseRetired } from '../../domain/settings/retired.ts';
import { refuseData, refuseNotebookDir } from '../../domain/settings/topics/notebooks.ts';
import { printResult, type Output } from '../../util/output.ts';
import { sourcesOf } from '../../config/sources.ts';
import { describeBackup } from '../../operations/backup/format.ts';
import { announceRestore, hasContent, relocateSettings, restoreFiles, writePrivateFile } from '../../operations/backup/restore-job.ts';
import { absolutePath } from '../../operations/backup/repository-options.ts';
import { openBackup, type RestoreRequest } from '../../operations/backup/open-backup.ts';
import { requireRoot } from '../../util/require-root.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import type { Options } from '../../config/options.ts';
import { backupPrograms, provideNeeds } from '../../host/needs/needs.ts';
import { pickValues } from '../../domain/settings/effective.ts';

/**
 * Restores a backup for a cluster of `regent run`.
 * @throws {RegentError} `REGENT_CLUSTER_EXISTS` instead of overwriting anything
 */
export async function restoreForRun(request: RestoreRequest, output: Output): Promise<void> {
  const { options } = request;
  const share = absolutePath(String(options.share));
  const folder = absolutePath(String(options.configDir));
  requireRoot();
  await provideNeeds({ programs: backupPrograms }, output);
  const job = await openBackup(request, output);
  exitOnInterrupt(output.err, 'Repeat the command to continue.');
  const { name, backup, manifest } = job;
  requireEmptyShare(share, backup.id);
  if (`${folder}/`.startsWith(`${share}/`)) throw new UsageError('--config-dir is inside the share, which belongs to the notebook user');
  const { values, files } = relocateSettings(job, folder, output);
  // The folder of a local cluster is not the site's share, and an agent without the attribute `storage` would mount it.
  if (manifest.deployment === 'up') delete values['storage'];
  const defaults = pickValues(
    manifest.defaults ?? {},
    ({ commands, fallback }, value) => commands.includes('run') && value !== String(fallback),
  );
  // A backup omits `egress: none`, which is the default everywhere but with `run`.
  const document = override({ egress: 'none', ...defaults, ...values, name, 'key-file': join(folder, 'key') }, options);
  const settings = readSettings([{ place: (flag) => `the restored setting ${flag}`, values: document }]);
  refuseNotebookDir(settings);
  refuseData(settings);
  const { infraEtcd, keyFile } = settings;
  if (infraEtcd === undefined || keyFile === undefined)
    throw new UsageError('the restored settings need infra-etcd and key-file', { next: "Pass your site's settings with --config FILE." });

  const config = join(folder, 'regent.yaml');
  const yaml = Buffer.from(stringify(document));
  files.set(keyFile, Buffer.from(manifest.keyFile, 'base64'));
  for (const [path, content] of [...files, [config, yaml] as const])
    if (existsSync(path) && !hasContent(path, content))
      throw new RegentError('REGENT_CLUSTER_EXISTS', `${path} already exists with other content`, {
        next: 'A restore overwrites nothing. Move the file away, or use another --config-dir.',
      });
  for (const [path, content] of files) if (!existsSync(path)) writePrivateFile(path, content);
  await importSecrets({ servers: infraEtcdFrom(infraEtcd, settings), clusterName: name, keyFile }, manifest.secrets);
  announceRestore(job, output);
  await restoreFiles(job, share, output);
  // The configuration comes last, so that no daemon starts with it too early.
  writePrivateFile(config, yaml);
  await finishShareRestore(share);
  const text = `Restored ${describeBackup(backup)}. Start the daemon and the gateway with --config ${config}.`;
  printResult(output, { name, backup, config }, text);
}

function override(restored: Readonly<Record<string, string>>, options: Options): Readonly<Record<string, string>> {
  const sources = sourcesOf(options, process.env, { isApplied: true });
  const flags = settingSpecs.map(({ flag }) => flag);
  const unset = typeof options['unset'] === 'string' ? options['unset'].split(',') : [];
  for (const flag of unset) refuseRetired('--unset', flag);
  const unknown = unset.find((flag) => !flags.includes(flag));
  if (unknown !== undefined) throw new UsageError(`--unset: unknown setting "${unknown}"`);
  const isDropped = (flag: string): boolean =>
    flag !== 'name' && flag !== 'key-file' && (options['reset'] === true || unset.includes(flag));
  return Object.fromEntries(
    flags.flatMap((flag) => {
      const value =
        sources.findLast(({ values }) => values[flag] !== undefined)?.values[flag] ?? (isDropped(flag) ? undefined : restored[flag]);
      return value === undefined ? [] : [[flag, value]];
    }),
  );
}
