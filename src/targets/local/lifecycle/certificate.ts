/** The certificate that `up` serves: its own, or the user's. */
import { UsageError, errorMessageOf } from '../../../domain/errors.ts';
import { TlsFiles } from '../../../util/tls-files.ts';

export { makeCertificate, ownCertificate, type OwnCertificate } from '../../../adapters/tls/own-certificate.ts';

/** @throws {UsageError} if the user's files are unreadable or do not belong together */
export function checkCertificate(certFile: string, keyFile: string): void {
  try {
    void new TlsFiles(certFile, keyFile);
  } catch (cause) {
    throw new UsageError(`--tls-cert, --tls-key: ${errorMessageOf(cause)}`, {
      cause,
      next: 'Pass a certificate and its private key in PEM, or let Regent create them: --tls --unset tls-cert,tls-key.',
    });
  }
}
