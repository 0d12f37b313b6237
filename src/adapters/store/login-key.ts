/** Derives the keys of logins from the key file. */
import { identityKeyFrom, loginKeyFrom, operatorTokenFrom } from '../../protocols/login-keys.ts';
import { keyBytes, readKeyFile } from './key-file.ts';

export { digestOf, randomSecret } from '../../protocols/sealed-json.ts';

interface ClusterKey {
  readonly name: string;
  readonly keyFile: string;
}

export const loginKeyOf = ({ name, keyFile }: ClusterKey): string => loginKeyFrom(readKeyFile(keyFile).bytes, name);

/** The same key, from the content of a key file. */
export const loginKeyOfContent = (name: string, content: Buffer): string => loginKeyFrom(content.subarray(0, keyBytes), name);

export const identityKeyOf = (cluster: ClusterKey): string => identityKeyFrom(loginKeyOf(cluster));

/** The token that the cluster's gateways accept from Regent's own commands. */
export function gatewayTokenOf(cluster: ClusterKey & { readonly logins?: boolean | undefined }, jupyterToken: string): string {
  return cluster.logins === true ? operatorTokenFrom(loginKeyOf(cluster), jupyterToken) : jupyterToken;
}
