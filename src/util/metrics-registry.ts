/** Helpers around prom-client. Each scrape fills a new registry, so no stale series survive and nothing runs between scrapes. */

type Sample = readonly [labels: Readonly<Record<string, string>>, value: number | boolean];
/** An unknown value is omitted, never reported as zero. */
type Samples = number | boolean | null | undefined | readonly Sample[];

export class Scrape {
  readonly #cluster: string;
  readonly #metrics: { type: 'Gauge' | 'Counter'; name: string; help: string; samples: Samples }[] = [];

  constructor(cluster: string) {
    this.#cluster = cluster;
    // prom-client's default metrics would sample the event loop every 10 ms.
    const { user, system } = process.cpuUsage();
    this.counter('process_cpu_seconds_total', 'User and system CPU time.', (user + system) / 1e6);
    this.gauge('process_resident_memory_bytes', 'Resident memory.', process.memoryUsage.rss());
    this.gauge('process_start_time_seconds', 'Start time of the process.', Math.round(performance.timeOrigin / 1000));
  }

  gauge(name: string, help: string, samples: Samples): void {
    this.#metrics.push({ type: 'Gauge', name, help, samples });
  }

  counter(name: string, help: string, samples: Samples): void {
    this.#metrics.push({ type: 'Counter', name, help, samples });
  }

  async text(): Promise<string> {
    // A process that is never scraped does not load the library.
    const client = await import('prom-client');
    const registry = new client.Registry();
    registry.setDefaultLabels({ cluster: this.#cluster });
    for (const { type, name, help, samples } of this.#metrics) {
      const list: readonly Sample[] = samples == null ? [] : typeof samples === 'object' ? samples : [[{}, samples]];
      if (list[0] === undefined) continue;
      const metric = new client[type]({ name, help, labelNames: Object.keys(list[0][0]), registers: [registry] });
      for (const [labels, value] of list) metric.inc({ ...labels }, Number(value));
    }
    return registry.metrics();
  }
}
