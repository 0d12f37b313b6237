import { rmSync, writeFileSync } from 'node:fs';
import { issueCredentials, revokeCredentials } from '../../api/routes/access.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { printResult, type Output } from '../../util/output.ts';
import { shellQuote } from '../../util/shell.ts';
import { createFile } from '../create-file.ts';
import { integerOption } from '../integer-option.ts';

type CredentialsOptions = Options & { readonly user: string; readonly days: string; readonly revokeAll?: boolean };

export function credentials(options: CredentialsOptions, output: Output, [file]: readonly string[]): Promise<number> {
  if ((file === undefined) !== (options.revokeAll === true))
    throw new UsageError('give either a file to create or --revoke-all', { next: 'For example: `./regent credentials operator.pem`' });
  return file === undefined ? revokeAll(options, output) : issue(file, options, output);
}

async function issue(file: string, options: CredentialsOptions, output: Output): Promise<number> {
  const days = integerOption('days', options.days, 1, 3650);
  const { name, api, apiAddresses } = await findCluster(options, { prefersSocket: true, allowsStandby: true });
  createFile(file, '', 0o600);
  const { user } = options;
  const issued = await api.call(issueCredentials, { user, days }).catch((error: unknown) => {
    rmSync(file);
    throw error;
  });
  writeFileSync(file, issued.credentials);
  const { expiresAt, listen } = issued;
  const endpoints = (await apiAddresses())?.join(',https://') ?? listen?.replace(/^0\.0\.0\.0/, 'HOST');
  const usage =
    listen === null
      ? 'The daemon does not listen on TLS yet: restart it with --api-listen ADDRESS:PORT.'
      : `Use it with: --endpoint https://${endpoints} --credentials ${shellQuote(file)}`;
  const text = `${file} gives full control of ${name} until ${expiresAt}. Keep it secret.\n${usage}`;
  printResult(output, { name, file, user, expiresAt, listen }, text);
  return 0;
}

async function revokeAll(options: CredentialsOptions, output: Output): Promise<number> {
  const { name, api } = await findCluster(options, { prefersSocket: true, allowsStandby: true });
  await api.call(revokeCredentials, undefined);
  const advice = 'If one was leaked, also run `./regent rotate` and `./regent rotate --token`.';
  printResult(output, { name, revoked: true }, `All API credentials of ${name} are revoked. ${advice}`);
  return 0;
}
