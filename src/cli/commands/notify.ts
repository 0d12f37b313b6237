import { testNotifications } from '../../api/routes/notifications.ts';
import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { printResult, table, type Output } from '../../util/output.ts';

/** Has the daemon send a test message, and exits with 1 unless every destination accepts it. */
export async function sendTest(options: Options, output: Output): Promise<number> {
  const { name, api } = await findCluster(options, { allowsStandby: true });
  const { deliveries } = await api.call(testNotifications, undefined, { timeoutMs: 60_000 });
  const rows = deliveries.map(({ destination, error }) => [destination, error === null ? 'sent' : `failed: ${error}`]);
  printResult(output, { name, deliveries }, table(rows));
  return deliveries.every(({ error }) => error === null) ? 0 : 1;
}
