/** The key that a cluster's exposures are signed with: made from the key file, which daemons and `up` have. */
import type { KeyObject } from 'node:crypto';
import { publicKeyText, signingKey } from '../../protocols/signed-json.ts';
import { ensureKeyFile } from './key-file.ts';

export const exposureKey = (keyFile: string, read = ensureKeyFile): KeyObject => signingKey(read(keyFile).bytes, 'regent exposure');

/** What gateways are told, to know the exposures that were written with this key file. */
export const exposureSigner = (keyFile: string): string => publicKeyText(exposureKey(keyFile));
