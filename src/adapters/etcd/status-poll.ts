/** Polls a member's status within a short timeout, without opening a connection for each poll that a frozen member misses. */
import type { Etcd3, IStatusResponse } from 'etcd3';

/**
 * How long a call outlives its poll. When a call times out, etcd3 replaces the connection, and grpc-js leaves the old socket open if its
 * TLS handshake has not finished.
 */
const graceMs = 2_000;

/** The call that has outlived its poll. Later polls wait for it to end. */
const overdue = new WeakMap<Etcd3, Promise<unknown>>();

/** Resolves to `null` unless the member responds in time. */
export function pollStatus(client: Etcd3, timeoutMs: number): Promise<IStatusResponse | null> {
  const deadline = Date.now() + timeoutMs + graceMs;
  let isLate = false;
  const call = Promise.resolve(overdue.get(client))
    .then(() => (isLate ? null : client.maintenance.status({ deadline })))
    .catch(() => null);
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      isLate = true;
      resolve(null);
      if (overdue.has(client)) return;
      overdue.set(
        client,
        call.finally(() => overdue.delete(client)),
      );
    }, timeoutMs);
    void call.finally(() => clearTimeout(timer)).then(resolve);
  });
}
