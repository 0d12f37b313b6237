/** A daemon's signing key, for tests that write routes themselves. */
import { createPublicKey } from 'node:crypto';
import { publicKeyText, signingKey, signJson } from '../../../src/protocols/signed-json.ts';

const key = signingKey(Buffer.alloc(32), 'test');

export const publicKey = createPublicKey(key);
/** The `--signer` value that makes a gateway trust that key. */
export const signer = publicKeyText(key);
export const signedFor = (cluster: string, route: object): string => signJson(key, `/regent/${cluster}/exposure`, JSON.stringify(route));
