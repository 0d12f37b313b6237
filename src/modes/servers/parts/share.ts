/** Mounts the share on every host: the GlusterFS volume, or the site's own file system. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { memberDataName } from '../../../domain/mesos/task-info.ts';
import { volume } from '../../../storage/bricks.ts';
import { chownShare } from '../../../host/owned-folder.ts';
import { mountOptions, nameCachingMountOptions } from '../../../storage/gluster.ts';
import { isControlHost, type Deployment } from '../deployment.ts';
import type { Part, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile } from '../unit-file.ts';
import { networkUnits } from './certificates.ts';
import { brickProblem } from './gluster/brick.ts';
import { clientProblem, clientProblemWithout, volfileServers } from './gluster/client.ts';
import { glusterLayout, usesGluster } from './gluster/layout.ts';
import { dropLegacyOption } from './gluster/versions.ts';
import { highPriority, script, seeLog } from './support.ts';
import { succeeds } from '../../../util/attempt.ts';

export const clientOptions = ({ shareCache }: Pick<Deployment, 'shareCache'>): readonly string[] => [
  '--no-daemon',
  '--secure-mgmt',
  '--log-level=WARNING',
  '--log-file=-',
  '--fuse-mountopts=nosuid,nodev',
  ...(shareCache === '1s' ? nameCachingMountOptions : mountOptions),
  `--volfile-id=/${volume}`,
];

export const siteShare = ({ values }: Pick<Deployment, 'values'>): string => join(values['storage'] ?? '', 'share');
const isMounted = (path: string): boolean => readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${path} `);

function mountProblem(placement: Placement): string | null {
  const { deployment, paths } = placement;
  if (isMounted(glusterLayout(paths).share)) return null;
  return `${usesGluster(deployment) ? 'the share' : siteShare(deployment)} is not mounted; ${seeLog(placement, 'share')}`;
}

export const share: Part = {
  name: 'share',
  runsOn: () => true,
  needs: ({ deployment }) => ({
    prerequisites: usesGluster(deployment)
      ? []
      : [
          {
            anyOf: [siteShare(deployment)],
            message: `storage: ${siteShare(deployment)} does not exist`,
            fix: 'Mount the shared file system there on every host, and add it to /etc/fstab.',
          },
        ],
  }),

  resources(context) {
    const { deployment, paths } = context;
    const { name } = deployment;
    const action = (verb: string, ...args: readonly string[]): readonly string[] =>
      script(paths, 'mount-share', verb, paths.storage, ...args);
    // A restart invalidates open files, so the server list is not part of the unit.
    const servers = join(paths.config, 'share.env');
    const addresses = volfileServers(context);
    const text = serviceFile({
      description: `Shared storage of ${name}`,
      program: {
        command: usesGluster(deployment)
          ? action('gluster', glusterLayout(paths).enter, 'glusterfs', ...clientOptions(deployment))
          : action('bind', siteShare(deployment)),
      },
      unit: { After: [...networkUnits(name), usesGluster(deployment) ? unitName(name, 'glusterd') : 'remote-fs.target'] },
      service: {
        EnvironmentFile: servers,
        ExecStartPre: commandLine(action('prepare')),
        ExecStopPost: commandLine(action('unmount')),
        CPUWeight: highPriority.CPUWeight,
        OOMScoreAdjust: -900,
        TimeoutStopSec: 3,
      },
    });
    return { files: [{ path: servers, content: `SERVERS="${addresses.join(' ')}"\n` }], units: [{ name: unitName(name, 'share'), text }] };
  },

  async prepare(context) {
    await dropLegacyOption(context);
    // An upgrade leaves the unit running, and that of release 0.8.0 has not mounted this folder.
    const [program = '', ...args] = script(context.paths, 'mount-share', 'members', context.paths.storage);
    if (isMounted(context.paths.storage) && !isMounted(join(context.paths.storage, memberDataName))) await context.run(program, args);
  },

  async configure(context) {
    const problem = mountProblem(context);
    if (problem !== null) throw new MachineError(problem);
    chownShare(glusterLayout(context.paths).share);
  },

  async health(context) {
    const { deployment, host, paths, run } = context;
    const problem = mountProblem(context);
    if (problem !== null) return problem;
    // The backlog can grow until the client is connected, so it is checked afterwards.
    if (usesGluster(deployment)) return (await clientProblem(context)) ?? (isControlHost(host) ? brickProblem(context) : null);
    const isShared = await succeeds(run('stat', [join(glusterLayout(paths).share, 'notebooks')], { timeoutMs: 15_000 }));
    return isShared
      ? null
      : `${siteShare(deployment)} lacks the folder that another host created; mount the same file system on every host`;
  },

  canLose: async (context, leaving) => (usesGluster(context.deployment) ? clientProblemWithout(context, leaving) : null),

  async canRestart(context, host, units) {
    const { deployment } = context;
    const interruptsBrick = ['glusterd', 'mesh'].some((unit) => units.includes(unitName(deployment.name, unit)));
    return usesGluster(deployment) && interruptsBrick ? clientProblemWithout(context, host) : null;
  },

  async remove({ paths, run }) {
    for (const path of [glusterLayout(paths).share, paths.storage, join(paths.storage, '../staging')])
      while (isMounted(path)) await run('umount', ['--lazy', '--no-canonicalize', path]);
  },
};
