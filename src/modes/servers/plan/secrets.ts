/** Decides which secrets leave the workstation for which host. */
import { isControlHost, type Host, type Secrets } from '../deployment.ts';
import type { Part } from '../part.ts';

/** A control host gets all secrets. Any other gets only what the parts share with it. */
export function divideSecrets(secrets: Secrets, parts: readonly Part[]): (host: Host) => Secrets {
  // Issuing certificates is slow, and a deploy sends the secrets several times.
  const byIndex = new Map<number, Secrets>();
  return (host) => {
    if (isControlHost(host)) return secrets;
    const shared =
      byIndex.get(host.index) ?? Object.fromEntries(parts.flatMap((part) => Object.entries(part.workerSecrets?.(host, secrets) ?? {})));
    byIndex.set(host.index, shared);
    return shared;
  };
}
