/** The restic repository locations that Regent supports. */

export type BackupLocation =
  | { readonly kind: 'folder' | 's3' }
  | { readonly kind: 'sftp'; readonly destination: string; readonly port: string | undefined };

export const locationForms = 'a folder, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH or s3:HOST/BUCKET, without a password';

/** Parses a repository's location; `null` if it is unsupported. Locations appear in logs, so one that contains a password is invalid. */
export function parseLocation(text: string): BackupLocation | null {
  if (/\p{Cc}/u.test(text)) return null;
  if (text.startsWith('/')) return { kind: 'folder' };
  if (/^s3:(https?:\/\/|\/\/)?([\w.-]+|\[[\da-f:]+\])(:\d+)?\/[^/@?][^@?]*$/.test(text)) return { kind: 's3' };
  const [, destination, port] =
    /^sftp:\/\/((?:\w[\w.-]*@)?(?:\w[\w.-]*|\[[\da-f:]+\]))(?::(\d+))?\/./.exec(text) ??
    /^sftp:((?:\w[\w.-]*@)?\w[\w.-]*):(?!.*@.*:)./.exec(text) ??
    [];
  return destination === undefined ? null : { kind: 'sftp', destination: destination.replace(/[[\]]/g, ''), port };
}
