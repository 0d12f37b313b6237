import { createReadStream } from 'node:fs';
import { listSecrets, removeSecret, setSecret } from '../../api/routes/secrets.ts';
import type { Options } from '../../config/options.ts';
import { requireSecretName } from '../../domain/secrets/user-secrets.ts';
import { formatTime } from '../../operations/backup/format.ts';
import { findCluster } from '../../modes/find-target.ts';
import { printResult, table, warn, type Output } from '../../util/output.ts';
import { promptForValue, readValue } from '../secret-input.ts';

/** Longer than the daemon waits for the containers. */
const deadline = { timeoutMs: 40_000 };

export async function set(
  options: Options & { readonly fromFile?: string },
  output: Output,
  [name = '']: readonly string[],
): Promise<number> {
  requireSecretName(name);
  const cluster = await findCluster(options);
  const { fromFile = '-' } = options;
  const isTyped = fromFile === '-' && process.stdin.isTTY;
  const value = await (isTyped ? promptForValue(name) : readValue(fromFile === '-' ? process.stdin : createReadStream(fromFile)));
  const result = await cluster.api.call(setSecret, { name, value }, deadline);
  const text = `Set ${name} for new kernels, terminals and jobs. Restart a running kernel to use it.\nEvery editor can read its value.`;
  printResult(output, { name: cluster.name, ...result }, text);
  for (const warning of result.warnings) warn(output, warning);
  return 0;
}

export async function list(options: Options, output: Output): Promise<number> {
  const { name, api } = await findCluster(options, { allowsStandby: true });
  const { secrets } = await api.call(listSecrets, undefined);
  const rows = secrets.map((secret) => [secret.name, formatTime(secret.updatedMs)]);
  const none = 'No secrets. Add one with `./regent secrets set NAME`.';
  printResult(output, { name, secrets }, rows.length === 0 ? none : table([['NAME', 'UPDATED'], ...rows]));
  return 0;
}

export async function remove(options: Options, output: Output, [name = '']: readonly string[]): Promise<number> {
  const cluster = await findCluster(options);
  const result = await cluster.api.call(removeSecret, { name }, deadline);
  printResult(output, { name: cluster.name, ...result }, `Removed ${name}. Running kernels, terminals and jobs keep its value.`);
  for (const warning of result.warnings) warn(output, warning);
  return 0;
}
