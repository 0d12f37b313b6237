import type { PartContext } from '../../part.ts';
import { containerizerOf, networkName } from './layout.ts';
import { frameworkPrincipal, frameworkSecretFile, zooKeeperUrl } from './mesos-access.ts';

/** The daemon's settings for Mesos and Calico, by flag. `mesos` contains a secret. */
export function engineSettings(context: PartContext): Readonly<Record<string, string>> {
  const { deployment, paths } = context;
  return {
    containerizer: containerizerOf(deployment),
    network: networkName(deployment),
    image: deployment.image.tag,
    ...(deployment.mesos.kind !== 'external' && {
      mesos: zooKeeperUrl(context),
      'mesos-principal': frameworkPrincipal,
      'mesos-secret-file': frameworkSecretFile(paths),
    }),
  };
}
