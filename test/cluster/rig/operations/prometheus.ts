/** A real Prometheus on loopback, with the shipped alert rules. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rulesFile } from '../../../support/alert-rules.ts';
import { start } from '../../../contract/servers.ts';
import { until } from '../../../support/deadline.ts';
import { scratch } from '../test-cluster.ts';
import { freePort } from '../../../support/free-ports.ts';

export interface Prometheus {
  /** Waits until the PromQL expression has a result. */
  until(expression: string): Promise<unknown>;
  stop(): Promise<unknown>;
}

export async function startPrometheus(ports: readonly number[]): Promise<Prometheus> {
  const config = join(scratch, 'prometheus.yml');
  writeFileSync(
    config,
    JSON.stringify({
      // The interval is also the timeout, and a scrape waits up to 3 s for a frozen container.
      global: { scrape_interval: '4s', evaluation_interval: '1s' },
      rule_files: [rulesFile],
      scrape_configs: [{ job_name: 'regent', static_configs: [{ targets: ports.map((port) => `127.0.0.1:${port}`) }] }],
    }),
  );
  const address = `127.0.0.1:${await freePort()}`;
  const { child, ended } = start('prometheus', [
    `--config.file=${config}`,
    `--storage.tsdb.path=${join(scratch, 'tsdb')}`,
    `--web.listen-address=${address}`,
  ]);
  const hasResult = async (expression: string): Promise<boolean> => {
    const response = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(expression)}`);
    return ((await response.json()) as { data: { result: unknown[] } }).data.result.length > 0;
  };
  return {
    until: (expression) => until(expression, () => hasResult(expression).catch(() => false), 90_000, 250),
    stop: () => {
      child.kill('SIGKILL');
      return ended;
    },
  };
}
