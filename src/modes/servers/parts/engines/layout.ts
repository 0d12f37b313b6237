/** Names and paths that the Mesos, Calico, Docker and image parts share. */
import { join } from 'node:path';
import { settingsOf, type Deployment } from '../../deployment.ts';
import type { Placement } from '../../part.ts';
import type { HostPaths } from '../../paths.ts';

export const networkName = (deployment: Deployment): string => settingsOf(deployment).network ?? deployment.name;
/** Relative to the root of each cgroup hierarchy. */
export const containersCgroup = ({ name }: Deployment): string => `regent-${name}-containers`;
export const dockerHost = (paths: HostPaths): string => `unix://${join(paths.run, 'docker.sock')}`;
/** The `--docker_registry` of a Mesos agent. */
export const imageFolder = (paths: HostPaths): string => join(paths.config, 'images');
export const felixRunFolder = (paths: HostPaths): string => join(paths.run, 'calico');

export function cniFolders({ deployment, paths }: Placement): { readonly cniConfigDir: string; readonly cniPluginsDir: string } {
  const { cniConfigDir, cniPluginsDir } = settingsOf(deployment);
  if (deployment.calico.kind === 'external') return { cniConfigDir, cniPluginsDir };
  return { cniConfigDir: join(paths.config, 'cni/net.d'), cniPluginsDir: join(paths.config, 'cni/bin') };
}

export function containerizerOf(deployment: Deployment): 'docker' | 'mesos' {
  if (deployment.mesos.kind === 'external') return settingsOf(deployment).containerizer ?? 'mesos';
  return deployment.mesos.kind === 'embedded' ? 'docker' : 'mesos';
}

/** For a service that runs as root only because the firewall admits no other account. */
export const withoutCapabilities = { CapabilityBoundingSet: '', NoNewPrivileges: 'yes', UMask: '0077' } as const;
