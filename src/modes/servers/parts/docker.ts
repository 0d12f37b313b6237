/** A private Docker engine for the embedded Mesos agent. Apache Mesos and clusterd run the image themselves. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { containerdProgram, dockerdCommand, dockerFiles, dockerPidFile, type PrivateDocker } from '../../../host/docker.ts';
import type { Part, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile } from '../unit-file.ts';
import { containersCgroup, dockerHost } from './engines/layout.ts';
import { unmountBelow } from './engines/mounts.ts';

const engineOf = ({ deployment, paths }: Placement): PrivateDocker => ({
  configDir: join(paths.config, 'docker'),
  stateDir: join(paths.data, 'docker'),
  containerdRoot: join(paths.data, 'docker/containerd'),
  runDir: paths.run,
  dockerHost: dockerHost(paths),
  cgroupParent: `/${containersCgroup(deployment)}`,
});

export const docker: Part = {
  name: 'docker',
  runsOn: ({ deployment }) => deployment.mesos.kind === 'embedded',
  needs: ({ host }) => ({
    packages: [
      { name: 'docker.io', provides: 'dockerd' },
      ...(host.debian >= 13 && host.isUbuntu !== true ? [{ name: 'docker-cli', provides: 'docker' }] : []),
    ],
  }),

  resources(context) {
    const { name } = context.deployment;
    const engine = engineOf(context);
    const service = { Type: 'notify', KillMode: 'process', Delegate: 'yes', TasksMax: 'infinity', LimitNOFILE: 65_536 };
    const containerd = serviceFile({ description: `containerd of Regent cluster ${name}`, program: containerdProgram(engine), service });
    const dockerd = serviceFile({
      description: `Docker engine of Regent cluster ${name}`,
      // In an empty network namespace it cannot touch the host's docker0. CNI connects the containers.
      program: { command: ['unshare', '--net', ...dockerdCommand(engine, ['--bridge=none'])] },
      after: [unitName(name, 'containerd')],
      service: { ...service, ExecStartPre: commandLine(['rm', '-f', dockerPidFile(engine)]) },
    });
    return {
      files: dockerFiles(engine),
      units: [
        { name: unitName(name, 'containerd'), text: containerd },
        { name: unitName(name, 'docker'), text: dockerd },
      ],
    };
  },

  async health({ paths, run }) {
    await run('docker', ['-H', dockerHost(paths), 'ps', '--quiet']);
    return null;
  },

  async remove(context) {
    const { stateDir, runDir } = engineOf(context);
    await unmountBelow(context, [stateDir, join(runDir, 'docker'), join(runDir, 'containerd')]);
    rmSync(stateDir, { recursive: true, force: true });
  },
};
