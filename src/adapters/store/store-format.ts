/** The version of a cluster's keys in the infra etcd. A store without the version key has format 1 or 2. */
import { requireKnownFormat } from '../../domain/formats.ts';

export const formatKey = (clusterName: string): string => `/regent/${clusterName}/format`;

/** @throws {RegentError} `REGENT_UNKNOWN_FORMAT` */
export function requireStoreFormat(stored: { readonly key: string; readonly value: string } | null | undefined): void {
  if (stored == null) return;
  const version = /^\d+$/.test(stored.value) ? Number(stored.value) : stored.value.slice(0, 60);
  requireKnownFormat('store', version, `the store in the infra etcd (${stored.key})`);
}
