/** The keys of logins. Gateways and daemons hold the login key. Containers never get it, so notebook code cannot forge a credential. */
import { deriveKey } from './sealed-json.ts';

/** Marks the tokens that a gateway checks. Any other is a dashboard's own, or worthless. */
export const tokenPrefix = 'regent_';

export const loginKeyFrom = (keyBytes: Buffer, clusterName: string): string => deriveKey(keyBytes, `regent logins ${clusterName}`);

/** Jupyter checks the identity header with it. Notebook code can read it, but gateways never forward a client's identity header. */
export const identityKeyFrom = (loginKey: string): string => deriveKey(loginKey, 'identity');

/** Regent's own commands present this at a gateway. */
export const operatorTokenFrom = (loginKey: string, jupyterToken: string): string =>
  tokenPrefix + deriveKey(loginKey, `operator ${jupyterToken}`);
