/** Tries the real Mesos and Calico as soon as they are on a host, so that an unsuitable build fails before any service is installed. */
import type { Part } from '../part.ts';
import { tryCalico } from './engines/felix.ts';
import { canDropCapabilities, checkCgroupLayout } from './engines/installed-mesos.ts';

export const engineCheck: Part = {
  name: 'engine-check',
  runsOn: ({ deployment }) => deployment.mesos.kind === 'installed' || deployment.calico.kind === 'installed',
  resources: () => ({}),

  async prepare(context) {
    const { deployment } = context;
    if (deployment.mesos.kind === 'installed') {
      canDropCapabilities(deployment);
      checkCgroupLayout(deployment);
    }
    if (deployment.calico.kind === 'installed') await tryCalico(context);
  },
};
