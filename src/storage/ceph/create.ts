/** Creates a host's replica and the file system. Each step observes before it acts, and a folder gets its name only once it is complete. */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError, errorMessageOf } from '../../domain/errors.ts';
import { freeMibAt, installFile, tryRead } from '../../util/files.ts';
import { command } from '../../util/process.ts';
import { retry } from '../../util/wait.ts';
import { askCluster, runCeph, type Command } from './commands.ts';
import { groupsPerPool, pools, type OsdMap } from './health.ts';
import { configFile, daemonName, keyringFile, monitorAddress, replicasOf, type CephHost } from './host.ts';
import type { CephKeys } from './keys.ts';

const quorumTimeoutMs = 60_000;

interface MonitorMap {
  readonly mons: readonly { readonly name: string; readonly addr: string }[];
}

/** A file that outlasts the replica's disk. It has the address at which the monitor was created. */
const markerOf = ({ folders }: CephHost): string => `${folders.data}.created`;

function whenQuorate<T>(work: () => Promise<T>): Promise<T> {
  return retry(work, quorumTimeoutMs, 200).catch((cause: unknown) => {
    const next = 'Bring the other two replicas online, then repeat the command.';
    throw new MachineError(`cannot create the storage replica: ${errorMessageOf(cause)}`, { cause, next });
  });
}

async function fill(folder: string, create: (partial: string) => Promise<unknown>): Promise<void> {
  const partial = `${folder}.partial`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial, { recursive: true, mode: 0o700 });
  await create(partial);
  await command('sync', ['--file-system', partial], { timeoutMs: Infinity });
  renameSync(partial, folder);
  await command('sync', [join(folder, '..')]);
}

export async function createMonitor(host: CephHost): Promise<void> {
  const [folder, map] = [join(host.folders.data, 'mon'), join(host.folders.run, 'monmap')];
  const address = tryRead(markerOf(host));
  if (existsSync(folder) && address === host.self.address) return;
  mkdirSync(host.folders.run, { recursive: true, mode: 0o700 });
  const monitor = (...args: readonly string[]): Promise<string> =>
    runCeph(host, 'ceph-mon', ['--conf', configFile(host), '--id', daemonName(host.self), ...args]);
  const added = replicasOf(host).flatMap((member) => ['--addv', daemonName(member), monitorAddress(member)]);
  if (!existsSync(folder)) {
    // Two monitors that have lost their disks would found an empty cluster, and outvote the third.
    if (address !== null) await whenQuorate(() => askCluster(host, [{ prefix: 'mon dump' }]));
    await runCeph(host, 'monmaptool', ['--create', '--clobber', '--enable-all-features', '--fsid', host.id, ...added, map]);
    await fill(folder, (partial) => monitor('--mkfs', '--mon-data', partial, '--monmap', map, '--keyring', keyringFile(host)));
  } else if (address !== null) {
    // A stopped local cluster has moved to another network.
    await monitor('--extract-monmap', map);
    await runCeph(host, 'monmaptool', [...replicasOf(host).flatMap((member) => ['--rm', daemonName(member)]), map]);
    await runCeph(host, 'monmaptool', [...added, map]);
    await monitor('--inject-monmap', map);
  }
  installFile(markerOf(host), host.self.address);
}

/** Resolves to whether it has created one. The monitor must have been started. */
export async function createStore(host: CephHost, keys: CephKeys): Promise<boolean> {
  const { self, storeMib, folders } = host;
  const folder = join(folders.data, 'osd');
  if (existsSync(folder)) return false;
  await fill(folder, async (partial) => {
    if (freeMibAt(partial) < storeMib)
      throw new MachineError(`the store needs ${storeMib} MiB in "${folders.data}", but only ${freeMibAt(partial)} MiB are free`, {
        next: 'Free some space, or mount a larger disk there.',
      });
    const uuid = randomUUID();
    const store = ['--osd-data', partial, '--osd-uuid', uuid, '--bluestore-block-size', `${storeMib}M`];
    await runCeph(host, 'ceph-osd', ['--conf', configFile(host), '--id', String(self.replica), '--mkfs', '--no-mon-config', ...store]);
    installFile(join(partial, 'size'), String(storeMib));
    const enroll = { prefix: 'osd new', uuid, id: self.replica, input: { cephx_secret: keys.osd } };
    await whenQuorate(async () => askCluster(host, [...(await removalOfPredecessor(host, uuid)), enroll]));
  });
  return true;
}

/** The commands that remove an earlier store of this replica. @throws unless the two other stores are online */
async function removalOfPredecessor(host: CephHost, uuid: string): Promise<readonly Command[]> {
  const { replica } = host.self;
  const [{ osds }] = await askCluster<[OsdMap]>(host, [{ prefix: 'osd dump' }]);
  const store = osds.find((each) => each.osd === replica && each.uuid !== uuid);
  if (store === undefined) return [];
  if (store.up_from > 0 && osds.some((each) => each !== store && each.up === 0))
    throw new MachineError('another store is offline, and may have the only copy of some files');
  return [
    { prefix: 'osd down', ids: [String(replica)] },
    { prefix: 'osd destroy-actual', id: replica, yes_i_really_mean_it: true },
  ];
}

/** A successor has the name of its predecessor's monitor, and would permanently adopt that one's address if it were still listed. */
export async function removeDepartedMonitors(host: CephHost): Promise<void> {
  const [{ mons }] = await askCluster<[MonitorMap]>(host, [{ prefix: 'mon dump' }]);
  const departed = mons.filter(({ addr }) => !replicasOf(host).some(({ address }) => addr.startsWith(`${address}:`)));
  for (const { name } of departed) await askCluster(host, [{ prefix: 'mon rm', name }]);
}

/** Resolves to whether it has created it. */
export async function createFileSystem(host: CephHost): Promise<boolean> {
  const [{ filesystems }] = await askCluster<[{ readonly filesystems: readonly { readonly mdsmap: { session_autoclose: number } }[] }]>(
    host,
    [{ prefix: 'fs dump' }],
  );
  // The least that Ceph accepts. It is set last.
  const sessionSeconds = 30;
  if (filesystems[0]?.mdsmap.session_autoclose === sessionSeconds) return false;
  const settings = { allow_standby_replay: true, session_timeout: sessionSeconds, session_autoclose: sessionSeconds };
  await askCluster(host, [
    ...pools.map((pool) => ({ prefix: 'osd pool create', pool, pg_num: groupsPerPool })),
    { prefix: 'fs new', fs_name: 'share', metadata: pools[0], data: pools[1] },
    ...Object.entries(settings).map(([name, value]) => ({ prefix: 'fs set', fs_name: 'share', var: name, val: String(value) })),
  ]);
  return true;
}
