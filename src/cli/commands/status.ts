import { RegentError } from '../../domain/errors.ts';
import { findCluster } from '../find-cluster.ts';
import type { Output } from '../output.ts';
import { statusText, type StatusReport } from '../status-text.ts';
import { versionReport } from '../version-report.ts';

export async function status(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  if (options['check'] === true) return (await import('./status-check.ts')).statusCheck(options, output);
  const { name, isLocal, api } = await findCluster(options);
  const read = async (): Promise<StatusReport> => {
    if (isLocal) return (await import('../local-cluster/host-status.ts')).localStatus(name);
    const answer = await api.status();
    return { status: answer, url: answer.url ?? 'unknown', processes: [], masters: [], zookeeper: [], imageMade: null, problems: [] };
  };
  const show = async (): Promise<StatusReport> => {
    const report = await read();
    return { ...report, versions: await versionReport(name, isLocal, report.status) };
  };
  const print = (shown: StatusReport): void => {
    const { status: answer, url: _url, problems, versions, ...others } = shown;
    const document = {
      ...answer,
      ...others,
      version: versions?.version,
      commandVersion: versions?.commandVersion,
      problems: problems.map(({ message }) => message),
    };
    output.out(output.json ? `${JSON.stringify(document)}\n` : statusText(shown, options['verbose'] === true));
  };
  if (options['watch'] !== true) {
    print(await show());
    return 0;
  }
  let before = '';
  for (;;) {
    // Keep watching while the daemon restarts.
    const shown = await show().catch((error: unknown) => {
      if (error instanceof RegentError && error.code === 'REGENT_NO_DAEMON') return error;
      throw error;
    });
    const text = shown instanceof RegentError ? shown.message : textOf(shown);
    if (text !== before) {
      if (process.stdout.isTTY && !output.json) output.move('\u001b[2J\u001b[H');
      if (shown instanceof RegentError) output.err(`${shown.message}\n${shown.next ?? ''}\n`);
      else print(shown);
    }
    before = text;
    await new Promise((resolve) => setTimeout(resolve, 250));
  }
}

/** Omits the daemon's memory use, which changes with every request. */
const textOf = (shown: StatusReport): string => JSON.stringify({ ...shown, status: { ...shown.status, memoryBytes: 0 } });
