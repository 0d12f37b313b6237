/** Tries the real Mesos and Calico as soon as they are on a host, so that an unsuitable build fails before any service is installed. */
import type { Part } from '../part.ts';
import { canDropCapabilities, checkCgroupLayout } from './engines/installed-mesos.ts';
import { findProgram } from './engines/programs.ts';

export const engineCheck: Part = {
  name: 'engine-check',
  runsOn: ({ deployment }) => deployment.mesos.kind === 'installed' || deployment.calico.kind === 'installed',
  resources: () => ({}),

  async prepare({ deployment, run }) {
    if (deployment.mesos.kind === 'installed') {
      canDropCapabilities(deployment);
      checkCgroupLayout(deployment);
    }
    if (deployment.calico.kind !== 'installed') return;
    const felix = findProgram(deployment, 'calico', 'calico-felix');
    await run(felix, [felix.endsWith('/calico-node') ? '-v' : '--version']);
    await run(findProgram(deployment, 'calico', 'calico'), ['-v']);
  },
};
