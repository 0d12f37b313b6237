import type { Deployment } from '../deployment.ts';
import { publicNames } from '../parts/gateway-certificate.ts';

/** Jupyter's URL, without the token. */
export function jupyterUrl(deployment: Deployment): string {
  return new URL(`https://${publicNames(deployment)[0]}:${deployment.ports.gateway}${deployment.values['base-url'] ?? '/'}lab`).href;
}
