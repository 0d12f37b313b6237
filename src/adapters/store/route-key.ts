/** The key that signs a cluster's routes. It is derived from the key file, which the daemons and `up` can read. */
import type { KeyObject } from 'node:crypto';
import { publicKeyText, signingKey } from '../../protocols/signed-json.ts';
import { ensureKeyFile, keyBytes } from './key-file.ts';

/** An input of the key derivation: with another text, no stored route would verify. */
const purpose = 'regent exposure';

export const routeSigningKey = (keyFile: string, read = ensureKeyFile): KeyObject => signingKey(read(keyFile).bytes, purpose);

/** The public key with which gateways verify the routes that were signed with this key file. */
export const routeSignerOf = (keyFile: string): string => publicKeyText(routeSigningKey(keyFile));

/** The same public key, from the content of a key file. */
export const signerOfKey = (content: Buffer): string => publicKeyText(signingKey(content.subarray(0, keyBytes), purpose));
