/**
 * Lists Calico's keys and watches them from that revision. If the watch ends or its revision is compacted, the keys are listed again. While
 * etcd is unavailable, the last state stays in effect.
 */
import type { EtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { followPrefix } from '../../../adapters/clients/etcd-follow.ts';
import type { Log } from './log.ts';

const prefix = '/calico/';
/** Skips other keys, such as IPAM handles and affinities, which change often and add no information. */
const isWanted = (key: string): boolean => key.startsWith('/calico/resources/v3/') || key.startsWith('/calico/ipam/v2/assignment/ipv4/');

const initialBackoffMs = 100;
const maxBackoffMs = 2_000;

export interface Datastore {
  stop(): void;
}

/** @param onChange called with the parsed values by key, after each full listing and after each change */
export function followDatastore(etcd: EtcdJsonClient, log: Log, onChange: (values: ReadonlyMap<string, unknown>) => void): Datastore {
  const values = new Map<string, unknown>();
  let backoffMs = initialBackoffMs;

  const put = (key: string, value: string): void => {
    try {
      values.set(key, JSON.parse(value));
    } catch {
      values.delete(key);
      log('warning', `${key} is ignored: its value is not JSON`);
    }
  };
  return followPrefix(etcd, prefix, {
    onList(keys) {
      values.clear();
      for (const { key, value } of keys) if (isWanted(key)) put(key, value);
      onChange(values);
      backoffMs = initialBackoffMs;
    },
    onEvents(events) {
      const wanted = events.filter(({ key }) => isWanted(key));
      for (const { type, key, value } of wanted) {
        if (type === 'put') put(key, value);
        else values.delete(key);
      }
      if (wanted.length > 0) onChange(values);
    },
    onFailure(reason) {
      const delayMs = backoffMs;
      log('warning', `cannot read the datastore, retrying in ${delayMs} ms: ${reason}`);
      backoffMs = Math.min(delayMs * 2, maxBackoffMs);
      return delayMs;
    },
  });
}
