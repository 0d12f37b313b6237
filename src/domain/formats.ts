/** Versions of stored data. A release opens every earlier version and refuses a newer one without changing it. */
import { RegentError } from './errors.ts';

/** The versions that this release writes. The state folder's version also covers the share that it holds. */
export const formats = { stateFolder: 2, keyFile: 2, store: 2, backup: 1 } as const;

/**
 * Data without which an earlier release still runs. An installation's manifest lists only `formats`, because that release would refuse a
 * rollback over a kind that it does not know.
 */
export const optionalFormats = { incidents: 1, jobs: 1, userSecrets: 1, notifications: 1 } as const;
const known = { ...formats, ...optionalFormats };

/**
 * The version of a store or a backup with logins. A release without logins refuses it, because it would admit removed users with the token.
 */
export const withLogins = (version: number): string => `${version}+logins`;

/** The version of a state folder whose share is a folder of the host. An earlier release would start it on an empty GlusterFS volume. */
export const withStorage = (version: number): string => `${version}+storage`;

/** The version of a state folder that holds the share as a folder. An earlier release would serve empty or outdated bricks. */
export const withFolder = (version: number): string => `${version}+folder`;

/** The version of a state folder that holds the share on CephFS. An earlier release would start it on an empty GlusterFS volume. */
export const withCeph = (version: number): string => `${version}+ceph`;

/** The suffixes that a version of each kind may have. Each stays valid on an earlier version when the format is raised. */
const suffixed: Partial<Record<keyof typeof known, readonly ((version: number) => string)[]>> = {
  stateFolder: [withStorage, withFolder, withCeph],
  store: [withLogins],
  backup: [withLogins],
};

/**
 * Checks the version of a stored format.
 * @param subject names the data in the error, such as `the key file /etc/regent/key`
 * @throws {RegentError} `REGENT_UNKNOWN_FORMAT` unless this release can open that version
 */
export function requireKnownFormat(kind: keyof typeof known, version: unknown, subject: string): void {
  for (let each = 1; each <= known[kind]; each += 1)
    if (version === each || suffixed[kind]?.some((suffix) => version === suffix(each)) === true) return;
  throw new RegentError(
    'REGENT_UNKNOWN_FORMAT',
    `${subject} has format ${JSON.stringify(version)}, but this release reads only formats 1 to ${known[kind]}`,
    { next: 'Use the newer release of Regent that wrote it. The data was not changed.' },
  );
}
