import { setTimeout as delay } from 'node:timers/promises';
import { RegentError } from '../../domain/errors.ts';
import { isRedundant } from '../../domain/monitoring/host-health.ts';
import type { StatusWithoutDaemon, StatusReport } from '../../operations/status/report.ts';
import { findCluster } from '../../modes/find-target.ts';
import type { Output } from '../../util/output.ts';
import { statusText } from '../status-text.ts';
import type { Options } from '../../config/options.ts';

type StatusOptions = Options & { readonly check?: boolean; readonly verbose?: boolean; readonly watch?: boolean };

type Shown = StatusReport | StatusWithoutDaemon;

const watchIntervalMs = 250;

export async function status(options: StatusOptions, output: Output): Promise<number> {
  if (options.check === true) return (await import('./status-check.ts')).statusCheck(options, output);
  const verbose = options.verbose === true;
  const cluster = await findCluster(options, { allowsStandby: true });
  const print = (shown: Shown): void => {
    if (output.json) output.out(`${JSON.stringify(documentOf(shown))}\n`);
    else output.out('text' in shown ? shown.text : statusText(shown, verbose));
  };
  if (options.watch !== true) {
    const shown = await cluster.status(verbose);
    print(shown);
    return 'text' in shown ? 1 : 0;
  }
  let before = '';
  for (;;) {
    // Keep watching while the daemon restarts.
    const shown = await cluster.status(verbose).catch((error: unknown) => {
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
