import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readSecretFile } from '../../adapters/setting-files.ts';
import { UsageError } from '../../domain/errors.ts';
import { attempt } from '../../util/attempt.ts';

const next = "Create a new one on the daemon's host with the credentials command.";

/** Reads an API credentials file. @throws {UsageError} if it is unreadable, accessible to other users, malformed or expired */
export function readCredentials(file: string): string {
  const pem = readSecretFile(file, 'credentials');
  const certificate = attempt(() => new X509Certificate(pem));
  if (certificate === null || !attempt(() => certificate.checkPrivateKey(createPrivateKey(pem))))
    throw new UsageError(`credentials: ${file} does not contain a certificate and its private key`, { next });
  if (certificate.validToDate.getTime() < Date.now())
    throw new UsageError(`credentials: ${file} expired at ${certificate.validToDate.toISOString()}`, { next });
  return pem;
}
