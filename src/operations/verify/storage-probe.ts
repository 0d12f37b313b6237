/** C6: every container reads what any other wrote or overwrote, and every replica is online. */
import { randomUUID } from 'node:crypto';
import { dirname } from 'node:path';
import { describeOffline } from '../../domain/monitoring/part-state.ts';
import { notebookDirMountPoint } from '../../domain/mesos/task-info.ts';
import type { Probes } from './probes.ts';
import { shortId, execIn, exitReason, type Snapshot, type ClusterView } from './cluster-view.ts';

const timeoutMs = 12_000;

/**
 * Prints the file system type, its device and its parent's device. The devices are equal if nothing is mounted (mountpoint(1)), or if the
 * share is a subfolder of its mount. A fourth word tells these apart: the daemon has its own folder only in the share.
 */
const describeShare =
  'at=$(readlink -f /shared) && kind=$(stat -f -c %T "$at") && devices=$(stat -c %d "$at" "$at/.." | tr "\\n" " ") && echo ' +
  '"$kind $devices$([ ! -d "$at/.regent" ] || echo marked)"';

interface Written {
  readonly writer: string;
  readonly file: string;
  readonly checksum: string;
}

export async function probeStorage(cluster: ClusterView, { containers }: Snapshot, probes: Probes): Promise<void> {
  const ids = containers.map(({ id }) => id);
  const [first] = ids;
  if (first === undefined) return;
  const probeShareBesideFolder = async (): Promise<void> => {
    const { stdout } = await execIn(cluster, first, 'readlink /shared/notebooks', { timeoutMs });
    if (stdout.trim() === notebookDirMountPoint) await probeFolder(cluster, ids, '/shared/.jupyter', probes);
  };
  await Promise.all([
    probeFolder(cluster, ids, '/shared/notebooks', probes),
    probeShareBesideFolder(),
    probeMounts(cluster, ids, probes),
    probeReplicas(cluster, probes),
  ]);
}

/** Writes a file in each container, and reads it in all of them. Runs as the notebook user, because root can write where users cannot. */
async function probeFolder(cluster: ClusterView, ids: readonly string[], folder: string, probes: Probes): Promise<void> {
  const prefix = `${folder}/.verify-${randomUUID()}`;
  const writeAndRead = async (verb: string): Promise<boolean> => {
    const written = (await Promise.all(ids.map((id) => write(cluster, id, `${prefix}-${shortId(id)}`, probes)))).flat();
    await Promise.all(ids.map((id) => readBack(cluster, id, written, verb, probes)));
    return written.length === ids.length;
  };
  const isWritable = await writeAndRead('wrote');
  // Every reader has the files cached now. The overwrite keeps their size, because a size change alone invalidates the cache.
  if (isWritable) await writeAndRead('overwrote');
  await execIn(cluster, ids[0] ?? '', `rm -f ${prefix}-*`);
}

async function write(cluster: ClusterView, id: string, file: string, probes: Probes): Promise<readonly Written[]> {
  const script = `dd if=/dev/urandom of=${file} bs=64k count=1 iflag=fullblock conv=fsync status=none && sha256sum < ${file}`;
  const { exitCode, stdout, stderr } = await execIn(cluster, id, script, { timeoutMs });
  const checksum = stdout.trim();
  const isWritten = exitCode === 0 && checksum !== '';
  probes.check(isWritten, `${shortId(id)} cannot write to ${dirname(file)}: ${exitReason(exitCode, stderr)}`);
  return isWritten ? [{ writer: id, file, checksum }] : [];
}

async function readBack(cluster: ClusterView, id: string, written: readonly Written[], verb: string, probes: Probes): Promise<void> {
  const others = written.filter(({ writer }) => writer !== id);
  const script = others.map(({ file }) => `echo "${file} $(sha256sum < ${file})"`).join('\n');
  const { exitCode, stdout, stderr } = await execIn(cluster, id, script, { timeoutMs });
  const reason = exitCode === 0 && stderr === '' ? 'the content differs' : exitReason(exitCode, stderr);
  for (const { writer, file, checksum } of others)
    probes.check(stdout.includes(`${file} ${checksum}`), `${shortId(id)} does not read what ${shortId(writer)} ${verb}: ${reason}`);
}

async function probeMounts(cluster: ClusterView, ids: readonly string[], probes: Probes): Promise<void> {
  const types = new Set<string>();
  await Promise.all(
    ids.map(async (id) => {
      const { exitCode, stdout, stderr } = await execIn(cluster, id, describeShare, { timeoutMs });
      if (!probes.check(exitCode === 0, `${shortId(id)} cannot access /shared: ${exitReason(exitCode, stderr)}`)) return;
      const [type = '', device, parentDevice, marked] = stdout.trim().split(' ');
      probes.check(device !== parentDevice || marked !== undefined, `/shared is not a mount point in ${shortId(id)}`);
      types.add(type);
    }),
  );
  probes.check(types.size <= 1, `/shared has different file system types: ${[...types].join(', ')}`);
}

async function probeReplicas(cluster: ClusterView, probes: Probes): Promise<void> {
  const replicas = (await cluster.parts?.states('replica')) ?? [];
  for (const replica of replicas) probes.check(replica.state === 'online', describeOffline(replica, replicas));
}
