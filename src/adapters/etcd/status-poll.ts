/** Polls a member's status within a short timeout, without opening a connection for each poll that a frozen member misses. */
import type { Etcd3, IStatusResponse } from 'etcd3';
import { withTimeout } from '../../util/wait.ts';

/**
 * How long a call outlives its poll. When a call times out, etcd3 replaces the connection, and grpc-js leaves the old socket open if its
 * TLS handshake has not finished.
 */
const graceMs = 2_000;

/** The call that has outlived its poll. Later polls wait for it to end. */
const overdue = new WeakMap<Etcd3, Promise<unknown>>();

/** Resolves to `null` unless the member responds in time. */
export async function pollStatus(client: Etcd3, timeoutMs: number): Promise<IStatusResponse | null> {
  const deadline = Date.now() + timeoutMs + graceMs;
  let isLate = false;
  const call = Promise.resolve(overdue.get(client))
    .then(() => (isLate ? null : client.maintenance.status({ deadline })))
    .catch(() => null);
  const settled = call.then((status) => ({ status }));
  const outcome = await withTimeout(settled, timeoutMs);
  if (outcome !== null) return outcome.status;
  isLate = true;
  void overdue.getOrInsertComputed(client, () => call.finally(() => overdue.delete(client)));
  return null;
}
