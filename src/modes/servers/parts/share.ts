/** Mounts the share on every host: CephFS, or the site's own file system. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { memberDataName } from '../../../domain/mesos/task-info.ts';
import { chownShare } from '../../../host/owned-folder.ts';
import type { Part, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile } from '../unit-file.ts';
import { networkUnits } from './certificates.ts';
import { hasOwnStorage, shareMount, siteShare, storageOn } from './host-storage.ts';
import { highPriority, script, seeLog } from './support.ts';
import { succeeds } from '../../../util/attempt.ts';

const isMounted = (path: string): boolean => readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${path} `);

function mountProblem(placement: Placement): string | null {
  const { deployment, paths } = placement;
  if (isMounted(shareMount(paths))) return null;
  return `${hasOwnStorage(deployment) ? 'the share' : siteShare(deployment)} is not mounted; ${seeLog(placement, 'share')}`;
}

export const share: Part = {
  name: 'share',
  runsOn: () => true,
  needs: ({ deployment }) => ({
    prerequisites: hasOwnStorage(deployment)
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
    const action = (verb: string): string => commandLine(script(paths, 'mount-share', verb, paths.storage));
    const { servers, mount } = storageOn(context);
    // The unit of a site's storage keeps the text that release 0.8.0 gave it, because a restart invalidates open files.
    const environment = hasOwnStorage(deployment) ? [] : [join(paths.config, 'share.env')];
    const text = serviceFile({
      description: `${mount.description} of ${name}`,
      program: { command: mount.command },
      unit: { After: [...networkUnits(name), ...servers.map((server) => unitName(name, server.name)), 'remote-fs.target'] },
      service: {
        EnvironmentFile: environment,
        ExecStartPre: action('prepare'),
        ExecStopPost: action('unmount'),
        // The script stops the client itself.
        KillMode: hasOwnStorage(deployment) ? 'mixed' : undefined,
        CPUWeight: highPriority.CPUWeight,
        OOMScoreAdjust: -900,
        TimeoutStopSec: 3,
      },
    });
    return {
      files: environment.map((path) => ({ path, content: '' })),
      units: [{ name: unitName(name, mount.name), text, restartOn: mount.restartOn }],
    };
  },

  async prepare(context) {
    // An upgrade leaves the unit running, and that of release 0.8.0 has not mounted this folder.
    const [program = '', ...args] = script(context.paths, 'mount-share', 'members', context.paths.storage);
    if (isMounted(context.paths.storage) && !isMounted(join(context.paths.storage, memberDataName))) await context.run(program, args);
  },

  async configure(context) {
    const problem = mountProblem(context);
    if (problem !== null) throw new MachineError(problem);
    chownShare(shareMount(context.paths));
  },

  async health(context) {
    const { deployment, paths, run } = context;
    const problem = mountProblem(context);
    if (problem !== null) return problem;
    if (await succeeds(run('stat', [join(shareMount(paths), 'notebooks')], { timeoutMs: 15_000 }))) return null;
    return hasOwnStorage(deployment)
      ? `the share does not respond; ${seeLog(context, 'share')}`
      : `${siteShare(deployment)} lacks the folder that another host created; mount the same file system on every host`;
  },

  async remove({ paths, run }) {
    for (const path of [shareMount(paths), join(paths.run, 'ceph/mount'), paths.storage, join(paths.storage, '../staging')])
      while (isMounted(path)) await run('umount', ['--lazy', '--no-canonicalize', path]);
  },
};
