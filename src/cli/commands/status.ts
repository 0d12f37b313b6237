import { setTimeout as delay } from 'node:timers/promises';
import { getHosts } from '../../api/routes/hosts.ts';
import { RegentError } from '../../domain/errors.ts';
import { deploymentProblems, isRedundant } from '../../domain/host-health.ts';
import { sharedResult } from '../../util/shared-result.ts';
import type { StatusWithoutDaemon } from '../../targets/servers/access/status.ts';
import { findCluster, type Cluster } from '../../targets/find-target.ts';
import type { Output } from '../../util/output.ts';
import { statusText, type StatusReport } from '../status-text.ts';
import { versionReport } from '../../targets/status/versions.ts';

type Shown = StatusReport | StatusWithoutDaemon;

const watchIntervalMs = 250;
const hostsMaxAgeMs = 3_000;

export async function status(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  if (options['check'] === true) return (await import('./status-check.ts')).statusCheck(options, output);
  const verbose = options['verbose'] === true;
  const cluster = await findCluster(options);
  const read = readerOf(cluster, verbose);
  const show = async (): Promise<Shown> => {
    const report = await read();
    return 'text' in report
      ? report
      : { ...report, versions: await versionReport(cluster.name, cluster.isLocal, report.status, report.deployment) };
  };
  const print = (shown: Shown): void => {
    if (output.json) output.out(`${JSON.stringify(documentOf(shown))}\n`);
    else output.out('text' in shown ? shown.text : statusText(shown, verbose));
  };
  if (options['watch'] !== true) {
    const shown = await show();
    print(shown);
    return 'text' in shown ? 1 : 0;
  }
  let before = '';
  for (;;) {
    // Keep watching while the daemon restarts.
    const shown = await show().catch((error: unknown) => {
      if (error instanceof RegentError && error.code === 'REGENT_NO_DAEMON') return error;
      throw error;
    });
    const text = shown instanceof RegentError ? shown.message : JSON.stringify(shown, withoutGauges);
    if (text !== before) {
      if (process.stdout.isTTY && !output.json) output.move('\u001b[2J\u001b[H');
      if (shown instanceof RegentError) output.err(`${shown.message}\n${shown.next ?? ''}\n`);
      else print(shown);
    }
    before = text;
    await delay(watchIntervalMs);
  }
}

function readerOf(cluster: Cluster, verbose: boolean): () => Promise<Shown> {
  const { name, isLocal, api, servers } = cluster;
  const readHosts = sharedResult(() => api.call(getHosts, undefined), hostsMaxAgeMs);
  return async () => {
    if (isLocal) return (await import('../../targets/local/access/status.ts')).localStatus(name);
    const answer = await (servers === undefined
      ? api.status()
      : (await import('../../targets/servers/access/status.ts')).readDeployedStatus(cluster, servers, verbose));
    if ('text' in answer) return answer;
    const report = { status: answer, url: answer.url ?? 'unknown', processes: [], masters: [], zookeeper: [], imageMade: null };
    if (answer.host === undefined) return { ...report, problems: [] };
    const deployment = await readHosts();
    return { ...report, deployment, problems: deploymentProblems(deployment, answer.containers) };
  };
}

function documentOf(shown: Shown): object {
  if ('text' in shown) return shown.document;
  const { status: answer, url: _url, problems, versions, ...others } = shown;
  return {
    ...answer,
    ...others,
    isRedundant: shown.deployment && isRedundant(shown.deployment, answer.containers),
    version: versions?.version,
    commandVersion: versions?.commandVersion,
    problems: problems.map(({ message }) => message),
  };
}

/** Omits values that change with every request. */
const withoutGauges = (key: string, value: unknown): unknown => (key === 'memoryBytes' || key === 'freeMib' ? undefined : value);
