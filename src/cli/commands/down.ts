import type { Options } from '../../config/options.ts';
import { RegentError } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import { targetToStop } from '../../modes/find-target.ts';
import type { Target } from '../../operations/target.ts';
import { printResult, type Output } from '../../util/output.ts';
import { confirm } from '../confirm.ts';

export type DownOptions = Options & { readonly purge?: boolean; readonly force?: boolean; readonly yes?: boolean };

export async function down(options: DownOptions, output: Output): Promise<number> {
  return stopTarget(await targetToStop(options, (message) => output.err(`regent: ${message}\n`)), options, output);
}

export async function stopTarget(target: Target, { purge = false, force = false, yes }: DownOptions, output: Output): Promise<number> {
  const request = { purge, force, confirmPurge: yes === true ? () => Promise.resolve() : confirmPurge };
  const { name, removed, kept, snapshot, notes } = await target.stop(request, output);
  const lines = [
    removed ? `The cluster ${name} is down.` : `The cluster ${name} was not running.`,
    ...(snapshot === null ? [] : [`Its etcd keys are saved in the snapshot ${snapshot.file}.`]),
    ...notes,
    ...(kept.length === 0 ? [] : [`Kept for the next \`up\` (${hint('down --purge', name)} deletes them):`]),
    ...kept.map((path) => `  ${path}`),
  ];
  printResult(output, { name, removed, kept, snapshot }, lines.join('\n'));
  return 0;
}

async function confirmPurge(name: string, keptFolders: readonly string[] = []): Promise<void> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return;
  const kept = keptFolders.length === 0 ? '' : `, except the files in "${keptFolders.join('" and "')}"`;
  if (await confirm(`Delete the cluster ${name} with all its files, etcd keys and tokens${kept}?`)) return;
  throw new RegentError('REGENT_CANCELLED', 'cancelled: nothing was stopped or deleted', {
    next: `To stop the cluster and keep its data, run ${hint('down', name)}.`,
  });
}
