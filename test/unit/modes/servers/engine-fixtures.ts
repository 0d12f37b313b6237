import type { Deployment, Host } from '../../../../src/modes/servers/deployment.ts';

/** @param network the first three octets of the mesh */
export const hostOf = (index: number, seat: number | null = index, network = '10.230.0'): Host => ({
  index,
  name: `host${index}`,
  ssh: `host${index}`,
  address: `192.0.2.${index}`,
  prefixLength: 24,
  device: 'eth0',
  mtu: 1500,
  meshAddress: `${network}.${index}`,
  pool: `10.231.${index}.0/24`,
  seat,
  isInitial: index === seat,
  debian: 12,
  hasKernelWireguard: true,
});

export const deploymentOf = (changes: Partial<Deployment> = {}): Deployment => ({
  id: 'id',
  name: 'lab',
  version: '1',
  hosts: [hostOf(1), hostOf(2), hostOf(3)],
  departed: [],
  floatingAddress: null,
  ports: { gateway: 443, api: 7443, mesh: 51_871 },
  meshNetwork: '10.230.0.0/24',
  pool: '10.231.0.0/16',
  mesos: { kind: 'embedded', folder: null },
  calico: { kind: 'embedded', folder: null },
  image: { tag: 'regent-node:1', archive: '/opt/regent-lab/image.tar' },
  values: {},
  ...changes,
});
