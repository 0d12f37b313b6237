/** Versions of stored data. A release opens every earlier version and refuses a newer one without changing it. */
import { RegentError } from './errors.ts';

/** The versions that this release writes. The state folder's version also covers the share, whose bricks it holds. */
export const formats = { stateFolder: 2, keyFile: 2, store: 2, backup: 1, incidents: 1, jobs: 1 } as const;

/**
 * The version of a store or a backup with logins. A release without logins refuses it, because it would admit removed users with the token.
 */
export const withLogins = (version: number): string => `${version}+logins`;

/**
 * @param subject names the data in the error, such as `the key file /etc/regent/key`
 * @throws {RegentError} `REGENT_UNKNOWN_FORMAT` unless this release can open that version
 */
export function requireKnownFormat(kind: keyof typeof formats, version: unknown, subject: string): void {
  if (typeof version === 'number' && Number.isInteger(version) && version >= 1 && version <= formats[kind]) return;
  if (version === withLogins(formats[kind])) return;
  throw new RegentError(
    'REGENT_UNKNOWN_FORMAT',
    `${subject} has format ${JSON.stringify(version)}, but this release reads only formats 1 to ${formats[kind]}`,
    { next: 'Use the newer release of Regent that wrote it. The data was not changed.' },
  );
}
