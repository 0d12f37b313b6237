/** Felix and the CNI plugin on every host, on top of the mesh. */
import { dirname, join } from 'node:path';
import { registerHost, type CalicoHost } from '../../../adapters/calico/hosts.ts';
import { cniConfig, embeddedCalico, felixHealthPort, felixProgram, type CalicoNode } from '../../../host/calico.ts';
import type { Program } from '../../../host/program.ts';
import { isControlHost, settingsOf, type Deployment, type Host } from '../deployment.ts';
import type { Part, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile } from '../unit-file.ts';
import { removeDataplane } from './engines/calico-cleanup.ts';
import { felixCommand, felixPackages } from './engines/felix.ts';
import { cniFolders, containerizerOf, felixRunFolder, networkName } from './engines/layout.ts';
import { ensureLink } from './engines/link.ts';
import { buildOf, findProgram, requireInstalled } from './engines/programs.ts';
import { certifiedEtcdAccess, infraEtcdAccess } from './etcd-access.ts';
import { meshMtu } from './mesh.ts';

const vxlanPort = 4789;
const vxlanOverheadBytes = 50;
const healthAddress = '127.0.0.1';

const isEmbedded = ({ calico }: Deployment): boolean => calico.kind === 'embedded';
const isVxlan = (deployment: Deployment): boolean => settingsOf(deployment).calicoEncapsulation === 'vxlan';
const calicoHost = (host: Host): CalicoHost => ({
  name: host.name,
  address: host.meshAddress,
  pool: host.pool,
  isAdmitted: isControlHost(host),
});

function programPath({ deployment, paths }: Placement, name: 'calico-felix' | 'calico' | 'calico-ipam'): string {
  if (isEmbedded(deployment)) return join(embeddedCalico(paths.runtime.sourceDir), name);
  // The IPAM plugin is the CNI plugin under another name.
  return findProgram(deployment, 'calico', name === 'calico-ipam' ? 'calico' : name);
}

function nodeOf(placement: Placement): CalicoNode {
  const { deployment, host, paths } = placement;
  return {
    name: host.name,
    address: healthAddress,
    binDir: dirname(programPath(placement, 'calico-felix')),
    runDir: felixRunFolder(paths),
    network: networkName(deployment),
    pool: host.pool,
    mtu: meshMtu(deployment) - (isVxlan(deployment) ? vxlanOverheadBytes : 0),
    etcd: (isEmbedded(deployment) ? infraEtcdAccess : certifiedEtcdAccess)(placement, 'calico'),
    // The executors of a real Mesos connect to their agent from inside the container. Routed egress has its resolver on the host.
    endpointToHost: deployment.mesos.kind === 'embedded' && deployment.egressMode !== 'routed' ? 'Drop' : 'Accept',
  };
}

function installedFelix(placement: Placement, node: CalicoNode): Program {
  // Use only the local etcd member if there is one, since it fails together with this host. Felix spreads its watches over all endpoints,
  // and needs 40 s to notice that one has lost power.
  const local = node.etcd.endpoints.filter((url) => new URL(url).hostname === placement.host.meshAddress);
  const { env } = felixProgram(placement.paths.runtime, local.length === 0 ? node : { ...node, etcd: { ...node.etcd, endpoints: local } });
  const felix = felixCommand(placement);
  return {
    command: felix.command,
    env: { ...env, ...felix.env, FELIX_VXLANMTU: String(meshMtu(placement.deployment) - vxlanOverheadBytes), FELIX_METADATAADDR: 'none' },
  };
}

/** A Docker engine on the host makes iptables drop forwarded packets, which the embedded Felix's own nftables table cannot override. */
const allowForwarding = ['-i', '-o'].map((direction) => {
  const rule = `FORWARD ${direction} cali+ -j ACCEPT`;
  return commandLine(['sh', '-c', `iptables-nft -C ${rule} 2>/dev/null || iptables-nft -A ${rule}`]);
});

export const calico: Part = {
  name: 'calico',
  runsOn: ({ deployment }) => deployment.calico.kind !== 'external',
  needs: ({ deployment, host }) => ({
    packages: [...['iptables', 'ipset', 'conntrack'].map((name) => ({ name, provides: name })), ...felixPackages(deployment, host)],
    ports: [
      { port: felixHealthPort, protocol: 'tcp', address: healthAddress },
      ...(isVxlan(deployment) ? [{ port: vxlanPort, protocol: 'udp' } as const] : []),
    ],
    prerequisites: [...requireInstalled(deployment, 'calico', 'calico-felix'), ...requireInstalled(deployment, 'calico', 'calico')],
  }),

  resources(context) {
    const { deployment, paths } = context;
    const node = nodeOf(context);
    const text = serviceFile({
      description: `Calico Felix of Regent cluster ${deployment.name}`,
      program: isEmbedded(deployment) ? felixProgram(paths.runtime, node) : installedFelix(context, node),
      after: [unitName(deployment.name, 'mesh')],
      service: { ExecStartPre: [commandLine(['mkdir', '-p', node.runDir]), ...(isEmbedded(deployment) ? allowForwarding : [])] },
    });
    const build = isEmbedded(deployment) ? deployment.version : buildOf(programPath(context, 'calico-felix'));
    const content = cniConfig(node, containerizerOf(deployment) === 'mesos' ? '0.2.0' : '0.3.1');
    return {
      files: [{ path: join(cniFolders(context).cniConfigDir, `${node.network}.conf`), content }],
      units: [{ name: unitName(deployment.name, 'felix'), text, restartOn: [build] }],
    };
  },

  async prepare(context) {
    const { deployment, host } = context;
    for (const plugin of ['calico', 'calico-ipam'] as const)
      ensureLink(join(cniFolders(context).cniPluginsDir, plugin), programPath(context, plugin));
    const network = {
      name: networkName(deployment),
      hosts: deployment.hosts.map(calicoHost),
      hostRange: deployment.meshNetwork,
      isVxlan: isVxlan(deployment),
    };
    await registerHost(infraEtcdAccess(context, 'calico'), network, calicoHost(host));
  },

  async health() {
    const url = `http://${healthAddress}:${felixHealthPort}/readiness`;
    const response = await fetch(url, { signal: AbortSignal.timeout(3_000) }).catch(() => null);
    await response?.body?.cancel();
    return response?.ok === true ? null : 'Felix is not ready';
  },

  remove: removeDataplane,
};
