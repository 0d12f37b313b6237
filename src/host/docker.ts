/** A private containerd and Docker engine for the embedded Mesos agent. They share nothing with the host's own. */
import { join } from 'node:path';
import type { Program } from './program.ts';

export interface PrivateDocker {
  readonly configDir: string;
  readonly stateDir: string;
  /** containerd's data. Since Docker 29, this includes the images and the containers' layers. */
  readonly containerdRoot: string;
  readonly runDir: string;
  readonly dockerHost: string;
  readonly cgroupParent: string;
}

const containerdConfig = ({ configDir }: PrivateDocker): string => join(configDir, 'containerd.toml');
const engineConfig = ({ configDir }: PrivateDocker): string => join(configDir, 'dockerd.json');
export const containerdSocket = ({ runDir }: Pick<PrivateDocker, 'runDir'>): string => join(runDir, 'containerd/containerd.sock');
/** If a killed engine leaves this file behind, the next one does not start. */
export const dockerPidFile = ({ runDir }: PrivateDocker): string => join(runDir, 'docker.pid');

export function dockerFiles(docker: PrivateDocker): readonly { readonly path: string; readonly content: string }[] {
  const containerd = [
    'version = 2',
    `root = "${docker.containerdRoot}"`,
    `state = "${docker.runDir}/containerd/state"`,
    'disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]',
    '[grpc]',
    `address = "${containerdSocket(docker)}"`,
    '',
  ];
  return [
    { path: containerdConfig(docker), content: containerd.join('\n') },
    // Replaces /etc/docker/daemon.json, which configures the user's engine. Docker 20.10 would also write its key to /etc/docker.
    { path: engineConfig(docker), content: JSON.stringify({ 'deprecated-key-path': join(docker.runDir, 'docker-key.json') }) },
  ];
}

export function containerdProgram(docker: PrivateDocker): Program {
  return { command: ['containerd', '--config', containerdConfig(docker), '--log-level', 'warn'] };
}

/** @param options must choose a bridge: by default dockerd takes over docker0, and with `--bridge=none` it deletes docker0 */
export function dockerdCommand(docker: PrivateDocker, options: readonly string[]): readonly string[] {
  return [
    ['dockerd'],
    ['--config-file', engineConfig(docker)],
    ['--containerd', containerdSocket(docker)],
    ['--data-root', join(docker.stateDir, 'docker')],
    ['--exec-root', join(docker.runDir, 'docker')],
    ['-p', dockerPidFile(docker)],
    ['-H', docker.dockerHost],
    // The default driver, and with it the names of the cgroups, depends on systemd.
    ['--exec-opt', 'native.cgroupdriver=cgroupfs'],
    ['--cgroup-parent', docker.cgroupParent],
    ['--iptables=false', '--ip6tables=false', '--ip-forward=false', '--ip-masq=false'],
    options,
    ['--log-opt', 'max-size=4m', '--log-opt', 'max-file=2', '--log-level', 'warn'],
  ].flat();
}
