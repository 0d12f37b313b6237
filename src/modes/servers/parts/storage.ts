/** CephFS, with a replica on each control host and a keeper on every host. The part `share` mounts it. */
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { keeperPort, monitorPort } from '../../../domain/storage/ports.ts';
import { lowMemoryFlags, regentProgram } from '../../../host/program.ts';
import { hostFile, type CephHost } from '../../../storage/ceph/host.ts';
import { createKeys } from '../../../storage/ceph/keys.ts';
import { isControlHost } from '../deployment.ts';
import type { Part, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { networkUnits } from './certificates.ts';
import { cephData, cephHostOf, cephSecret, storageOn } from './host-storage.ts';
import { highPriority, pickSecrets } from './support.ts';

const hostOf = (placement: Placement): CephHost => cephHostOf(placement) as CephHost;

export const storage: Part = {
  name: 'storage',
  runsOn: ({ deployment }) => deployment.ceph !== undefined,
  needs: ({ host }) => ({
    ports: [keeperPort, ...(isControlHost(host) ? [monitorPort] : [])].map((port) => ({
      port,
      protocol: 'tcp',
      address: host.meshAddress,
    })),
    prerequisites: [{ anyOf: ['/dev/fuse'], message: 'the kernel has no FUSE, which CephFS needs', fix: 'Run `modprobe fuse`.' }],
  }),
  createSecrets: ({ ceph }) => Object.fromEntries(Object.entries(ceph ? createKeys() : {}).map(([name, key]) => [cephSecret(name), key])),
  workerSecrets: (_, secrets) => pickSecrets(secrets, cephSecret('client')),

  resources(context) {
    const { deployment, paths } = context;
    const { name } = deployment;
    const { files, servers } = storageOn(context);
    const common = { CPUWeight: highPriority.CPUWeight, OOMScoreAdjust: -900, LimitNOFILE: 65_536 };
    const keeper = serviceFile({
      description: `Storage keeper of ${name}`,
      program: regentProgram(paths.runtime, 'keep-storage.ts', [hostFile(hostOf(context)), name], lowMemoryFlags),
      after: networkUnits(name),
      service: common,
    });
    const units = servers.map(({ name: unit, description, command, restartOn }, position) => ({
      name: unitName(name, unit),
      text: serviceFile({
        description: `${description} of ${name}`,
        program: { command },
        // Each needs the one before it to stop cleanly.
        after: [...networkUnits(name), ...servers.slice(0, position).map((earlier) => unitName(name, earlier.name))],
        unit: { RequiresMountsFor: cephData(paths) },
        service: { ...common, TimeoutStopSec: 8 },
      }),
      restartOn,
    }));
    return {
      files,
      units: [...units, { name: unitName(name, 'storage-keeper'), text: keeper }],
    };
  },

  changeMembers: (context) => storageOn(context).removeDeparted(),
  async prepare(context) {
    const { deployment, host, paths, run, report } = context;
    if (!isControlHost(host)) return;
    // Mounts the replica's disk, as its units would later.
    await run('systemd-run', ['--quiet', '--collect', '--service-type=oneshot', `--property=RequiresMountsFor=${cephData(paths)}`, 'true']);
    await storageOn(context).create(async (unit) => {
      await run('systemctl', ['start', unitName(deployment.name, unit)]);
    }, report);
  },
  configure: (context) => storageOn(context).configure(context.report),
  health: (context) => storageOn(context).problem(),
  canLose: async (context, leaving) => (isControlHost(leaving) ? storageOn(context).problem(leaving.name) : null),
  // The folder also has a mount point of the share, so it is never deleted with its content.
  async remove({ paths }) {
    for (const file of globSync(join(paths.run, 'ceph/{space,*.held}'))) rmSync(file);
  },
};
