import type { Settings } from '../../domain/settings.ts';
import { ownImageEtcd } from '../../host/checks/etcd-release.ts';
import type { Finding } from '../../host/checks/result.ts';

/** An image that Regent has built keeps its tag in a registry. */
export function examineImageEtcd({ image = '' }: Settings): readonly Finding[] {
  return image === '' || /\bregent-node:[\da-f]{12}$/.test(image) ? [] : [ownImageEtcd(image)];
}
