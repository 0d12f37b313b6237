import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { controlHosts, type Deployment, type Secrets } from '../deployment.ts';
import { browserAuthority } from '../parts/gateway-certificate.ts';
import { hostPaths } from '../paths.ts';
import { folderOf } from '../access/cache.ts';

/** Returns where the gateways' CA certificate is: in the cache, or else on a host. `null` with the user's own certificate. */
export function saveAuthority(deployment: Deployment, secrets: Secrets): string | null {
  const pem = browserAuthority(deployment, secrets);
  if (pem === null) return null;
  const file = join(folderOf(deployment.name), `authority-${encodeURIComponent(deployment.id).slice(0, 8)}.pem`);
  try {
    writeFileSync(file, pem);
    return file;
  } catch {
    return `${controlHosts(deployment)[0]?.ssh}:${hostPaths(deployment.name).config}/authority.pem`;
  }
}
