/** The store's parts on a real etcd, with a hook to interleave another client's writes with theirs. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, type TestContext } from 'node:test';
import { connect } from '../../../src/adapters/store/connection.ts';
import { createDaemonLock } from '../../../src/adapters/store/daemon-lock.ts';
import { createFencedWrites } from '../../../src/adapters/store/fenced-writes.ts';
import { createRouteStore } from '../../../src/adapters/store/route-store.ts';
import { createTamperCheck } from '../../../src/adapters/store/tamper-check.ts';
import { createEtcdJsonClient, type EtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import { TestEtcd } from '../servers.ts';
import { runLease, type LeaseOptions } from '../../support/daemon-lease.ts';

export const longLeaseMs = 3_000_000;

/**
 * Call it in a suite. The function that it returns creates a daemon's parts, for a new cluster unless one is named.
 * @param leases by default, the lease is so long that no renewal runs during a test
 */
export function useStoreParts(leases: LeaseOptions = { normalMs: longLeaseMs }) {
  let server: TestEtcd;
  let clusters = 0;
  const folder = mkdtempDisposableSync(join(tmpdir(), 'regent-store-'));
  before(async () => void (server = await TestEtcd.start()));
  after(async () => {
    folder.remove();
    await server.stop();
  });

  return (t: TestContext, clusterName = `parts-${(clusters += 1)}`) => {
    const connection = connect({ endpoints: [server.url], clusterName, keyFile: join(folder.path, 'key') });
    const lock = createDaemonLock(connection, () => Promise.resolve());
    const tamperCheck = createTamperCheck(connection);
    const writes = createFencedWrites(connection, lock, tamperCheck);
    const reported = { deposed: [] as string[], restored: [] as string[] };
    const other = createEtcdJsonClient([server.url]);
    t.after(() => lock.release());
    return {
      ...connection,
      lock,
      reported,
      writes,
      other,
      signed: tamperCheck.signed,
      route: createRouteStore(connection, lock, tamperCheck, writes),
      valueOf: async (key: string): Promise<string | undefined> => (await other.get(key))?.value,
      acquire: (): Promise<void> => {
        const onRestored = (keys: readonly string[]): void => void reported.restored.push(...keys);
        const { acquired, stop } = runLease(lock, { ...leases, onDeposed: (why) => void reported.deposed.push(why), onRestored });
        t.after(stop);
        return acquired;
      },
      /** Runs `meanwhile` once, just before the daemon's next such call reaches etcd. */
      before: (method: keyof EtcdJsonClient, meanwhile: () => unknown): void => {
        const client = connection.etcd as unknown as Record<typeof method, (...args: unknown[]) => unknown>;
        const original = client[method];
        client[method] = async (...args) => {
          client[method] = original;
          await meanwhile();
          return original.apply(client, args);
        };
      },
    };
  };
}
