/** Identifies a versioned copy, and the version of this command. */
import { join } from 'node:path';
import { installationRoot } from '../../util/installation.ts';
import { idOf } from './contents.ts';
import { tryReadJson } from '../../util/files.ts';

export interface Manifest {
  readonly id: string;
  /** The versions of stored data that this copy writes. */
  readonly formats: Readonly<Record<string, number>>;
  /** The kernel's boot id when the copy was created. */
  readonly bootId: string;
}

export const manifestFile = 'version.json';

/** `null` if the folder is not a versioned copy. */
export function readManifest(folder: string): Manifest | null {
  return tryReadJson(join(folder, manifestFile));
}

let ownId: string | undefined;

export const commandVersion = (): string => (ownId ??= readManifest(installationRoot)?.id ?? idOf(installationRoot));

/** A versioned copy has no build cache, so it cannot build images. */
export const isCommandInCopy = (): boolean => readManifest(installationRoot) !== null;
