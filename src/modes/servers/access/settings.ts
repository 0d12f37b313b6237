import { externalMesosMemoryMib } from '../../../domain/settings.ts';
import type { ConfiguredSettings } from '../../../domain/settings/origins.ts';
import { egressOf, type Deployment } from '../deployment.ts';
import { containerizerOf, networkName } from '../parts/engines/layout.ts';
import { inapplicable } from '../workstation/cluster-file.ts';

/** Only the workstation knows these. */
const unrecorded = /^(ssh-.*|endpoint|credentials|.*-package(-checksum)?)$/;

export function deployedSettings(deployment: Deployment): ConfiguredSettings {
  const { values, hosts, pool, image, egressMode = 'proxy' } = deployment;
  return {
    applies: ({ flag }) => !(flag in inapplicable) && !unrecorded.test(flag),
    given: { ...values, hosts: hosts.map(({ ssh }) => ssh).join(',') },
    defaults: {
      'egress-mode': egressMode,
      egress: egressOf(deployment),
      mem: String(externalMesosMemoryMib),
      tls: 'true',
      pool,
    },
    running: { image: image.tag, containerizer: containerizerOf(deployment), network: networkName(deployment) },
  };
}
