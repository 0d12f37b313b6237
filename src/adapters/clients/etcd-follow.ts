/** Keeps a caller in sync with a range of etcd keys: lists them, watches from that revision, and starts over if either fails. */
import type { EtcdJsonClient, KeyValue, WatchEvent } from './etcd-json.ts';

export interface PrefixListener {
  /** Called with all keys, at the start and after each failure. */
  onList(keys: readonly KeyValue[]): void;
  onEvents(events: readonly WatchEvent[]): void;
  /** Returns the delay before the next listing, in milliseconds. */
  onFailure(reason: string): number;
}

export function followPrefix(etcd: Pick<EtcdJsonClient, 'list' | 'watch'>, prefix: string, listener: PrefixListener): { stop(): void } {
  let isStopped = false;
  let watch: { stop(): void } | undefined;
  let retryTimer: NodeJS.Timeout | undefined;
  const retry = (reason: string): void => {
    if (!isStopped) retryTimer = setTimeout(() => void listAndWatch(), listener.onFailure(reason));
  };
  const listAndWatch = async (): Promise<void> => {
    try {
      const { keys, revision } = await etcd.list(prefix);
      if (!isStopped) listener.onList(keys);
      if (!isStopped) watch = etcd.watch(prefix, String(BigInt(revision) + 1n), (events) => listener.onEvents(events), retry);
    } catch (error) {
      retry(error instanceof Error ? error.message : String(error));
    }
  };
  void listAndWatch();
  return {
    stop() {
      isStopped = true;
      clearTimeout(retryTimer);
      watch?.stop();
    },
  };
}
