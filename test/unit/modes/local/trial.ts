import type { LocalSettings } from '../../../../src/modes/local/settings/settings.ts';

/** Settings for a cluster that the tests plan but never start. */
export const trial: LocalSettings = {
  name: 'trial',
  agents: 3,
  pool: undefined,
  calicoBinDir: '/opt/calico',
  imagePath: '/cache/i.tar',
  imageTag: 'regent-node:abc',
  etcdProgram: '/cache/etcd',
  nodeProgram: '/cache/node',
  sourceDir: '/src',
  mesos: 'embedded',
  agentCpus: 4,
  agentMemMib: 4096,
};
