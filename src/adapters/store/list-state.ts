import type { EtcdJsonClient } from '../clients/etcd-json.ts';

/** The daemon's etcd user may write only under the cluster's prefix. The tilde sorts these large values after all other keys there. */
export const incidentsUnder = (prefix: string): string => `${prefix}~incidents/`;

/** Lists all keys under a cluster's prefix except the recorded incidents. */
export const listState = (etcd: EtcdJsonClient, prefix: string): ReturnType<EtcdJsonClient['list']> =>
  etcd.list(prefix, incidentsUnder(prefix));
