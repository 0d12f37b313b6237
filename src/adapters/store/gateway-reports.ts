/** Follows what the gateways report about the route. */
import { addAbortListener } from 'node:events';
import { RegentError } from '../../domain/errors.ts';
import { isClosureConfirmed, parseGatewayReport, type GatewayReport } from '../../domain/jupyter/jupyter-route.ts';
import type { StoreConnection } from './connection.ts';

/** Resolves when every gateway has reached the epoch or lost its lease. */
export async function awaitGateways({ etcd, key }: StoreConnection, epoch: number, signal: AbortSignal): Promise<readonly GatewayReport[]> {
  const { promise, resolve, reject } = Promise.withResolvers<readonly GatewayReport[]>();
  const fail = (why: string): void => reject(new RegentError('REGENT_STORE_UNREACHABLE', `cannot watch the gateways' reports: ${why}`));
  using open = new DisposableStack();
  open.use(addAbortListener(signal, () => reject(new RegentError('REGENT_STORE_UNREACHABLE', 'the wait for the gateways was cancelled'))));
  const reports = new Map<string, GatewayReport>();
  /** Returns whether the wait is over. */
  const apply = (changes: readonly { readonly type?: string; readonly key: string; readonly value: string }[]): boolean => {
    for (const { type, key: path, value } of changes) {
      const report = parseGatewayReport(value);
      // A report is deleted when its gateway's lease expires.
      if (type === 'delete') reports.delete(path);
      else if (report !== null) reports.set(path, report);
    }
    const isConfirmed = isClosureConfirmed(epoch, [...reports.values()]);
    if (isConfirmed) resolve([...reports.values()]);
    return isConfirmed;
  };
  etcd.list(key.gateways).then(
    ({ keys, revision }) => {
      if (signal.aborted || apply(keys)) return;
      open.adopt(etcd.watch(key.gateways, String(BigInt(revision) + 1n), apply, fail), (watch) => watch.stop());
    },
    (error: unknown) => fail(String(error)),
  );
  return await promise;
}
