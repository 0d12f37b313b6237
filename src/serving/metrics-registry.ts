/** Helpers around prom-client. Each scrape fills a new registry, so no stale series survive and nothing runs between scrapes. */
import { Counter, Gauge, Registry } from 'prom-client';

type Sample = readonly [labels: Readonly<Record<string, string>>, value: number | boolean];
/** An unknown value is omitted, never reported as zero. */
type Samples = number | boolean | null | undefined | readonly Sample[];

export class Scrape {
  readonly #registry = new Registry();

  constructor(cluster: string) {
    this.#registry.setDefaultLabels({ cluster });
    // prom-client's default metrics would sample the event loop every 10 ms.
    const { user, system } = process.cpuUsage();
    this.counter('process_cpu_seconds_total', 'User and system CPU time.', (user + system) / 1e6);
    this.gauge('process_resident_memory_bytes', 'Resident memory.', process.memoryUsage.rss());
    this.gauge('process_start_time_seconds', 'Start time of the process.', Math.round(performance.timeOrigin / 1000));
  }

  gauge(name: string, help: string, samples: Samples): void {
    this.#add(Gauge, name, help, samples);
  }

  counter(name: string, help: string, samples: Samples): void {
    this.#add(Counter, name, help, samples);
  }

  text(): Promise<string> {
    return this.#registry.metrics();
  }

  #add(Metric: typeof Gauge<string> | typeof Counter<string>, name: string, help: string, samples: Samples): void {
    const list: readonly Sample[] = samples == null ? [] : typeof samples === 'object' ? samples : [[{}, samples]];
    if (list[0] === undefined) return;
    const metric = new Metric({ name, help, labelNames: Object.keys(list[0][0]), registers: [this.#registry] });
    for (const [labels, value] of list) metric.inc({ ...labels }, Number(value));
  }
}
