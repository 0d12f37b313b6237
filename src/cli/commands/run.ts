import { statSync } from 'node:fs';
import { restartIfCompiled } from '../../util/compile-cache.ts';
import { cacheUserFiles } from '../../util/file-cache.ts';
import type { Options } from '../../config/options.ts';
import { settingsToRun, sourcesOf } from '../../config/sources.ts';
import { UsageError } from '../../domain/errors.ts';
import { replicated } from '../../domain/settings/topics/infrastructure.ts';
import type { Output } from '../../util/output.ts';
import { isGeneratedConfig, prepareDaemon } from '../../modes/daemon-mode.ts';
import { backupPrograms, provideNeeds } from '../../host/needs/needs.ts';

type RunOptions = Options & { readonly config?: string };

export async function run(options: RunOptions, output: Output): Promise<number> {
  const isGenerated = options.config !== undefined && isGeneratedConfig(options.config);
  const sources = sourcesOf(options, process.env, { isGenerated, isApplied: !isGenerated });
  const given = settingsToRun(sources);
  if (given.storage === replicated && !isGenerated)
    throw new UsageError('storage: replicated is only for `up`', { next: 'Give the folder in which the agents have the share.' });
  const isEgressGiven = sources.some(({ values }) => values['egress'] !== undefined);
  await provideNeeds({ page: true, programs: given.backupRepository === undefined ? {} : backupPrograms }, output);
  const { runDaemon } = await import('../../daemon/daemon.ts');
  const { keyFile, infraEtcdCa, infraEtcdCert, infraEtcdKey, infraEtcdLogin, mesosSecretFile, mesosCa, oidcSecretFile } = given;
  const required = [keyFile, infraEtcdCa, infraEtcdCert, infraEtcdKey, infraEtcdLogin, mesosSecretFile, mesosCa, oidcSecretFile];
  // Only the inspector needs the certificate, so a daemon can repair the cluster without it.
  await cacheUserFiles({ required, optional: [given.tlsCert, given.tlsKey] }, (reason) => output.err(`regent: ${reason}\n`));
  const { settings, features } = await prepareDaemon(given, options.config, isEgressGiven);
  // The restarted process could not read a pipe again.
  if (options.config === undefined || !isPipe(options.config)) restartIfCompiled();
  // Connections to removed containers may linger, and would keep the process alive.
  process.exit(await runDaemon(settings, features));
}

const isPipe = (path: string): boolean => /^\/(dev|proc)\//.test(path) || statSync(path, { throwIfNoEntry: false })?.isFIFO() === true;
