/** The gateway's Prometheus metrics. */
import { Scrape } from '../util/metrics-registry.ts';
import type { TlsFiles } from '../util/tls-files.ts';
import type { RouteFollower } from './route-follower.ts';
import type { Proxy } from './proxy.ts';

export async function gatewayMetrics(cluster: string, proxy: Proxy, follower: RouteFollower, tls: TlsFiles | null): Promise<string> {
  const scrape = new Scrape(cluster);
  scrape.gauge('regent_gateway_ready', 'Whether users can work through this gateway.', (await proxy.readiness()).ready);
  scrape.gauge('regent_gateway_route_open', 'Whether the gateway has a route to Jupyter.', follower.route.container !== null);
  scrape.gauge('regent_gateway_failsafe', 'Whether the gateway keeps its route without the infra etcd.', follower.isFailsafe);
  scrape.gauge('regent_gateway_connections', 'Open client connections, including WebSockets.', proxy.connections);
  scrape.gauge('regent_gateway_waiting_requests', 'Requests that wait for a route.', proxy.waiting);
  scrape.counter(
    'regent_gateway_responses_total',
    'HTTP responses by status class, without probes and WebSockets.',
    Object.entries(proxy.responses).map(([code, count]) => [{ code }, count]),
  );
  scrape.gauge('regent_certificate_expiry_timestamp_seconds', 'Expiry of the TLS certificate in use.', tls && tls.expiresMs / 1000);
  return scrape.text();
}
