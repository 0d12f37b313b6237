/**
 * The local infra etcd syncs its log, so it recovers from a power loss by itself. It has no replica, so a snapshot is saved every minute,
 * which `up` restores if the database is corrupt. Releases up to 0.8.0 did not sync, so their log cannot be trusted after a reboot.
 */
import { existsSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { endpointsOf, accessOf, type EtcdServers } from '../../../adapters/clients/etcd-json.ts';
import { MachineError } from '../../../domain/errors.ts';
import { syncFolder } from '../../../util/files.ts';
import { command, tryCommand } from '../../../util/process.ts';

const copyEveryMs = 60_000;
/** Changes at every boot (random(4)). */
const bootId = '/proc/sys/kernel/random/boot_id';

const pathsIn = (stateDir: string) => ({
  data: join(stateDir, 'infra-etcd'),
  copy: join(stateDir, 'infra-etcd.snapshot'),
  /** The snapshot of a release that did not sync. It exists only if such a release ran last, also after a rollback. */
  unsyncedCopy: join(stateDir, 'infra-etcd.copy'),
  boot: join(stateDir, 'infra-etcd.boot'),
  mended: join(stateDir, 'infra-etcd.mended'),
  former: join(stateDir, 'infra-etcd.former'),
});

/** Deletes the infra etcd's data and its snapshot. */
export function deleteInfraEtcdData(stateDir: string): void {
  for (const path of Object.values(pathsIn(stateDir))) rmSync(path, { recursive: true, force: true });
}

/** Makes the next `up` check the files of the infra etcd, as it does after a power loss. */
export function requestInfraEtcdCheck(stateDir: string): void {
  rmSync(pathsIn(stateDir).boot, { force: true });
}

/** Saves a snapshot every minute until the process exits. */
export function scheduleInfraEtcdSnapshots(stateDir: string, servers: EtcdServers, etcdctl: string): void {
  const copy = async (): Promise<void> => {
    // After a failure, the previous snapshot remains until the next attempt.
    await snapshotInfraEtcd(stateDir, servers, etcdctl).catch(() => undefined);
    setTimeout(() => void copy(), copyEveryMs);
  };
  void copy();
}

/** The endpoint and TLS flags for `etcdctl`. */
export function etcdctlOptions(servers: EtcdServers): readonly string[] {
  const { ca, cert, key } = accessOf(servers);
  const files = { '--cacert': ca, '--cert': cert, '--key': key };
  const tls = Object.entries(files).flatMap(([option, file]) => (file === undefined ? [] : [option, file]));
  return ['--endpoints', endpointsOf(servers).join(), ...tls];
}

/** Records that the data is synced from now on. */
export function adoptUnsyncedCopy(stateDir: string): void {
  const { copy, unsyncedCopy } = pathsIn(stateDir);
  if (!existsSync(unsyncedCopy)) return;
  renameSync(unsyncedCopy, copy);
  syncFolder(stateDir);
}

export async function snapshotInfraEtcd(stateDir: string, servers: EtcdServers, etcdctl: string): Promise<void> {
  // etcdctl syncs the new snapshot to disk before it replaces the previous one.
  await command(etcdctl, [...etcdctlOptions(servers), 'snapshot', 'save', pathsIn(stateDir).copy]);
}

/**
 * Checks the infra etcd's data if the host has rebooted, and replaces it if it is corrupt. Call it before the infra etcd starts.
 *
 * @param peerUrl the infra etcd's peer URL
 *
 * @returns a warning about lost data, or `null` if none was lost
 */
export async function repairInfraEtcd(stateDir: string, peerUrl: string, etcdctl: string): Promise<string | null> {
  const { data, former, boot } = pathsIn(stateDir);
  // An earlier call was interrupted while it swapped the data folders.
  if (!existsSync(data) && existsSync(former)) renameSync(former, data);
  const current = readFileSync(bootId, 'utf8');
  const canSkipCheck = !existsSync(data) || (existsSync(boot) && readFileSync(boot, 'utf8') === current);
  const warning = canSkipCheck ? null : await replaceIfCorrupt(stateDir, peerUrl, etcdctl);
  adoptUnsyncedCopy(stateDir);
  writeFileSync(boot, current);
  return warning;
}

async function replaceIfCorrupt(stateDir: string, peerUrl: string, etcdctl: string): Promise<string | null> {
  const { data, copy: syncedCopy, unsyncedCopy, mended, former } = pathsIn(stateDir);
  const copy = existsSync(unsyncedCopy) ? unsyncedCopy : syncedCopy;
  const own = join(data, 'member/snap/db');
  const source = (await isValidDatabase(own, etcdctl)) ? own : (await isValidDatabase(copy, etcdctl)) ? copy : null;
  for (const leftover of [mended, former]) rmSync(leftover, { recursive: true, force: true });
  // The log has writes that the database lacks.
  if (source === own && copy === syncedCopy) return null;
  if (source !== null) {
    const member = ['--name', 'infra', '--initial-cluster', `infra=${peerUrl}`, '--initial-advertise-peer-urls', peerUrl];
    // A power loss may have truncated an unsynced log, so even an intact database is restored with a new one.
    await command(etcdctl, ['snapshot', 'restore', source, '--skip-hash-check', '--data-dir', mended, ...member]);
  }
  renameSync(data, former);
  if (source !== null) renameSync(mended, data);
  rmSync(former, { recursive: true });
  if (source === own) return null;
  return source === null
    ? 'the infra etcd and its copy are corrupt: it starts empty, with a new token and new keys'
    : `the infra etcd is corrupt: restored its copy of ${statSync(copy).mtime.toISOString().slice(0, 19)}Z`;
}

/** @throws {MachineError} if etcdctl did not finish, which says nothing about the file: the caller deletes a corrupt one */
async function isValidDatabase(file: string, etcdctl: string): Promise<boolean> {
  if (!existsSync(file)) return false;
  const { exitCode, stderr } = await tryCommand(etcdctl, ['snapshot', 'status', file]);
  if (exitCode === -1)
    throw new MachineError(`cannot check ${file}: ${stderr.trim()}`, { next: 'Fix the cause, then run the same command again.' });
  return exitCode === 0;
}
