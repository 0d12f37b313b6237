/** GlusterFS with one replica on each control host. Other hosts only get what its client needs. */
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { glusterdPort, volume } from '../../../storage/bricks.ts';
import { isControlHost } from '../deployment.ts';
import type { HostFile, Part } from '../part.ts';
import { unitName } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { networkUnits, tlsFiles } from './certificates.ts';
import { brickProblem, makeBrickSynchronous, problemWithout } from './gluster/brick.ts';
import { restartOutdatedClient } from './gluster/client.ts';
import { glusterLayout, usesGluster } from './gluster/layout.ts';
import { pinProtocolVersion } from './gluster/versions.ts';
import { configureVolume, refuseOrphanedBrick, resetEmptiedBrick } from './gluster/volume.ts';
import { highPriority, script } from './support.ts';

/** A shell script that runs the command with extra arguments. The words are generated paths, which need no quoting. */
const wrapper = (path: string, command: readonly string[]): HostFile => ({
  path,
  content: `#!/bin/sh\nexec ${command.join(' ')} "$@"\n`,
  mode: 0o700,
});

export function glusterdConfig(address: string): string {
  const options = {
    'working-directory': '/var/lib/glusterd',
    'transport-type': 'socket',
    'transport.socket.bind-address': address,
    'transport.socket.listen-port': glusterdPort,
    'transport.socket.read-fail-log': 'off',
    // Detect a dead peer quickly, because `gluster` commands block until it is disconnected.
    'transport.socket.keepalive-time': 4,
    'transport.socket.keepalive-interval': 2,
    'transport.tcp-user-timeout': 10,
    'ping-timeout': 0,
    'event-threads': 1,
    // The range from which the brick's port is chosen.
    'base-port': 24_010,
    'max-port': 24_029,
  };
  const lines = Object.entries(options).map(([option, value]) => `  option ${option} ${value}\n`);
  return `volume management\n  type mgmt/glusterd\n${lines.join('')}end-volume\n`;
}

export const storage: Part = {
  name: 'storage',
  runsOn: ({ deployment }) => usesGluster(deployment),
  needs: ({ host }) => ({
    packages: [
      { name: 'glusterfs-client', provides: 'glusterfs' },
      { name: 'python3', provides: 'python3' },
      // GlusterFS reads its certificates from this package's folder.
      { name: 'openssl', provides: '/usr/lib/ssl' },
      ...(isControlHost(host)
        ? [
            { name: 'glusterfs-server', provides: 'glusterd' },
            { name: 'glusterfs-cli', provides: 'gluster' },
            { name: 'e2fsprogs', provides: 'chattr' },
            { name: 'attr', provides: 'getfattr' },
          ]
        : []),
    ],
    ports: isControlHost(host) ? [{ port: glusterdPort, protocol: 'tcp', address: host.meshAddress }] : [],
    prerequisites: [{ anyOf: ['/dev/fuse'], message: 'the kernel has no FUSE, which GlusterFS needs', fix: 'Run `modprobe fuse`.' }],
  }),

  resources(context) {
    const { deployment, host, paths } = context;
    const { name } = deployment;
    const { data, brick, run, enter, cli } = glusterLayout(paths);
    const tls = tlsFiles(paths);
    const entry = wrapper(enter, [
      'unshare',
      '--mount',
      '--propagation=unchanged',
      ...script(paths, 'enter-gluster', data, run, tls.ca, tls.host),
    ]);
    if (!isControlHost(host)) return { files: [entry] };
    const config = join(paths.config, 'glusterd.vol');
    const glusterd = serviceFile({
      description: `GlusterFS server of ${name}`,
      program: { command: [enter, 'glusterd', '--no-daemon', `--volfile=${config}`, '--log-level=WARNING', '--log-file=-'] },
      after: networkUnits(name),
      unit: { RequiresMountsFor: dirname(brick) },
      service: {
        CPUWeight: highPriority.CPUWeight,
        // With stale PID files, the supervisor would start the brick while glusterd does.
        ExecStopPost: `rm -rf ${run}/gluster/vols ${run}/gluster/shd`,
        LimitNOFILE: 65_536,
        SuccessExitStatus: 15,
        OOMScoreAdjust: -900,
      },
    });
    const supervisor = serviceFile({
      description: `GlusterFS brick supervisor of ${name}`,
      program: { command: script(paths, 'keep-bricks', run, volume, enter) },
      unit: { After: unitName(name, 'glusterd') },
    });
    return {
      files: [entry, wrapper(cli, [enter, 'gluster']), { path: config, content: glusterdConfig(host.meshAddress) }],
      units: [
        { name: unitName(name, 'glusterd'), text: glusterd, restartOn: [config] },
        { name: unitName(name, 'bricks'), text: supervisor, restartOn: [deployment.version] },
      ],
    };
  },

  async prepare(context) {
    if (!isControlHost(context.host)) return;
    await refuseOrphanedBrick(context);
    await makeBrickSynchronous(context);
    pinProtocolVersion(context);
    await resetEmptiedBrick(context);
  },
  configure: configureVolume,
  // An outdated client's writes miss the new brick, so healing might never finish.
  followMembers: restartOutdatedClient,
  health: async (context) => (isControlHost(context.host) ? brickProblem(context) : null),
  canLose: async (context, leaving) => (isControlHost(context.host) && isControlHost(leaving) ? problemWithout(context, leaving) : null),
  remove: async ({ paths }) => rmSync(glusterLayout(paths).run, { recursive: true, force: true }),
};
