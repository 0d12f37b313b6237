import type { Deployment } from '../deployment.ts';
import { publicNames } from '../parts/gateway-certificate.ts';

/** Jupyter's URL, without the token. */
export function jupyterUrl(deployment: Deployment): string {
  const origin = deployment.values['public-origin'] ?? `https://${publicNames(deployment)[0]}:${deployment.ports.gateway}`;
  return new URL(`${origin}${deployment.values['base-url'] ?? '/'}lab`).href;
}
