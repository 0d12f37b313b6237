/** Follows what the gateways report about the route. */
import { RegentError } from '../../domain/errors.ts';
import { isClosureConfirmed, parseGatewayReport, type GatewayReport } from '../../domain/jupyter/jupyter-route.ts';
import type { StoreConnection } from './connection.ts';

/** Resolves when every gateway has reached the epoch or lost its lease. */
export function awaitGateways({ etcd, key }: StoreConnection, epoch: number, signal: AbortSignal): Promise<readonly GatewayReport[]> {
  return new Promise((resolve, reject) => {
    let watch: { stop(): void } | undefined;
    let settled = false;
    const settle = (finish: () => void): void => {
      if (settled) return;
      settled = true;
      watch?.stop();
      signal.removeEventListener('abort', abort);
      finish();
    };
    const fail = (why: string): void =>
      settle(() => reject(new RegentError('REGENT_STORE_UNREACHABLE', `cannot watch the gateways' reports: ${why}`)));
    const abort = (): void => settle(() => reject(new RegentError('REGENT_STORE_UNREACHABLE', 'the wait for the gateways was cancelled')));
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort);
    const reports = new Map<string, GatewayReport>();
    const record = (path: string, value: string): void => {
      const report = parseGatewayReport(value);
      if (report !== null) reports.set(path, report);
    };
    const resolveIfConfirmed = (): void => {
      if (isClosureConfirmed(epoch, [...reports.values()])) settle(() => resolve([...reports.values()]));
    };

    etcd.list(key.gateways).then(
      ({ keys, revision }) => {
        for (const { key: path, value } of keys) record(path, value);
        resolveIfConfirmed();
        if (settled) return;
        watch = etcd.watch(
          key.gateways,
          String(BigInt(revision) + 1n),
          (events) => {
            for (const { type, key: path, value } of events) {
              // A report is deleted when its gateway's lease expires.
              if (type === 'delete') reports.delete(path);
              else record(path, value);
            }
            resolveIfConfirmed();
          },
          fail,
        );
      },
      (error: unknown) => fail(String(error)),
    );
  });
}
