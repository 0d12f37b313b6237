/** The keys of logins. Gateways and daemons hold the login key. Containers never get it, so notebook code cannot forge a credential. */
import { deriveKey } from './sealed-json.ts';

/** Marks the tokens that a gateway checks. Any other is a dashboard's own, or worthless. */
export const tokenPrefix = 'regent_';

export interface LoginKey {
  /** Random and public. It is empty for a cluster's first key. */
  readonly id: string;
  readonly secret: string;
}

export const loginKeyFrom = (keyBytes: Buffer, clusterName: string, id = ''): string =>
  deriveKey(keyBytes, `regent logins ${clusterName}${id === '' ? '' : ` ${id}`}`);

/** Returns the file in which the host's daemon leaves a later `LoginKey` for the gateway, as JSON. */
export const rotatedKeyFile = (firstKeyFile: string): string => `${firstKeyFile}.rotated`;

/**
 * Derives the key with which Jupyter checks the identity header. Notebook code can read it, but gateways never forward a client's identity
 * header.
 */
export const identityKeyFrom = (firstKey: string): string => deriveKey(firstKey, 'identity');

/** Derives the token that Regent's own commands present at a gateway. */
export const operatorTokenFrom = (loginKey: string, jupyterToken: string): string =>
  tokenPrefix + deriveKey(loginKey, `operator ${jupyterToken}`);
