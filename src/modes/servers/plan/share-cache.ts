/** Which cache a deployment's share has. */
import type { Settings } from '../../../domain/settings.ts';
import type { ShareCache } from '../../../storage/gluster.ts';
import type { Deployment } from '../deployment.ts';
import { usesGluster } from '../parts/gluster/layout.ts';

/** The cache weakens a guarantee that existing programs may rely on, so only a cluster without data gets it by default. */
export function shareCacheFor(
  { shareCache, storage }: Pick<Settings, 'shareCache' | 'storage'>,
  deployed: Pick<Deployment, 'shareCache'> | undefined,
): ShareCache {
  if (shareCache !== undefined) return shareCache;
  if (deployed !== undefined) return deployed.shareCache ?? 'off';
  return storage !== undefined ? 'off' : '1s';
}

/** For `upgrade`, unless the operator has already chosen. */
export function shareCacheAdvice(deployment: Pick<Deployment, 'shareCache' | 'values'>): readonly string[] {
  if (deployment.shareCache !== undefined || 'share-cache' in deployment.values || !usesGluster(deployment)) return [];
  return ['share-cache stays off. For faster git and Jupyter, read Cache in docs/reference/storage.md, set `share-cache: 1s` and deploy.'];
}
