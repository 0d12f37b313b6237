import { RegentError } from '../../domain/errors.ts';
import { incidentLimits } from '../../domain/monitoring/incidents.ts';
import type { IncidentRecord, IncidentStore } from '../../ports/incident-store.ts';
import { createEtcdJsonClient, type Operation } from '../clients/etcd-json.ts';
import type { StoreConnection } from './connection.ts';
import type { StoreLock } from './daemon-lock.ts';
import { incidentsUnder } from './list-state.ts';
import { sealSecret, tryOpenBytes, type SecretLocation } from './secrets.ts';

export function createIncidentStore(connection: StoreConnection, lock: StoreLock): IncidentStore {
  const { clusterName, endpoints, key, keyFile, prefix, readKey, unreachable } = connection;
  // With a client of its own, a slow write neither takes a connection from the statechart nor makes it change its endpoint.
  const etcd = createEtcdJsonClient(endpoints);
  // Recordings reuse a fixed set of keys, so that none is left behind if the index is lost.
  const keyOf = (record: IncidentRecord): string =>
    `${incidentsUnder(prefix)}${typeof record === 'number' ? record % incidentLimits.count : record}`;
  const placeOf = (record: IncidentRecord): SecretLocation => ({ clusterName, name: `incidents/${record}` });

  return {
    async readIncidentRecord(record) {
      const stored = await etcd.get(keyOf(record)).catch(unreachable);
      if (stored === null) return null;
      const bytes = tryOpenBytes(readKey(keyFile), stored.value, placeOf(record));
      if (bytes !== null) return bytes;
      throw new RegentError('REGENT_STORE_CORRUPT', `${stored.key} in the infra etcd was not written by a daemon of ${clusterName}`, {
        next: 'Find out what else writes there.',
      });
    },

    async writeIncidentRecords(records) {
      const sealing = readKey(keyFile);
      // etcd refuses a transaction that changes a key twice. A put replaces the deletion of an earlier recording under the same key.
      const operations = new Map<string, Operation>();
      for (const [record, bytes] of records) {
        const path = keyOf(record);
        if (bytes !== null) operations.set(path, { put: path, value: sealSecret(sealing, bytes, placeOf(record)) });
        else if (!operations.has(path)) operations.set(path, { delete: path });
      }
      const isActive = { key: key.daemon, createRevision: lock.require().createRevision };
      if ((await etcd.transaction([isActive], [...operations.values()]).catch(unreachable)) === null)
        throw new RegentError('REGENT_DEPOSED', 'another daemon is active, so nothing was written');
    },
  };
}
