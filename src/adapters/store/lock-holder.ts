/** Identifies the process that holds the daemon lock, and lets a standby wait until it no longer does. */
import { addAbortListener } from 'node:events';
import { readFileSync, readlinkSync } from 'node:fs';
import type { EtcdJsonClient } from '../clients/etcd-json.ts';
import { startTicksOf } from '../processes.ts';
import { parseHolder, readValue, type Holder } from './values.ts';

/** The interval at which a standby checks whether an active daemon on the same host is still alive. */
const holderCheckMs = 100;

/**
 * Resolves when the lock may be free: its key has changed, or the watch has failed or been aborted. If the holder has died on this host,
 * its lease is revoked instead of being left to expire.
 *
 * @param onHolder gets the holder, or `undefined` if there is none or it has died
 */
export async function awaitRelease(
  etcd: EtcdJsonClient,
  key: string,
  signal: AbortSignal,
  onHolder: (holder: Holder | undefined) => void,
): Promise<void> {
  const { keys, revision } = await etcd.list(key);
  const [standing] = keys;
  if (standing === undefined) return onHolder(undefined);
  const holder = readValue(standing, parseHolder);
  const isLocal = holder.bootId === thisProcess().bootId;
  const hasDied = (): boolean => isLocal && startTicksOf(holder.pid) !== holder.startTicks;
  onHolder(hasDied() ? undefined : holder);
  // The value names the holder's first lease, which it may have exchanged since.
  const { lease = holder.lease } = standing;
  // A frozen process keeps its lease, because it may resume at any time and would trust the lease by its own clock.
  using _holderCheck = setInterval(() => {
    if (hasDied()) void etcd.revokeLease(lease).catch(() => undefined);
  }, holderCheckMs);
  const changed = Promise.withResolvers<unknown>();
  const watch = etcd.watch(key, String(BigInt(revision) + 1n), changed.resolve, changed.resolve);
  using _abort = addAbortListener(signal, changed.resolve);
  await changed.promise;
  watch.stop();
}

export function thisProcess(): { pid: number; bootId: string; startTicks: string } {
  // The PID namespace is included, because a pid is meaningful only within it.
  const bootId = `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()} ${readlinkSync('/proc/self/ns/pid')}`;
  return { pid: process.pid, bootId, startTicks: startTicksOf(process.pid) ?? '' };
}
