import { unreadyReasons, type Readiness } from '../../domain/monitoring/readiness.ts';
import { route } from '../route.ts';
import * as s from '../schema.ts';

export const getMetrics = route({
  id: 'getMetrics',
  method: 'GET',
  path: '/v1/metrics',
  summary: "The daemon's metrics in Prometheus' text format",
  contentType: 'text/plain; version=0.0.4',
  response: s.string(),
});

export const getReadiness = route({
  id: 'getReadiness',
  method: 'GET',
  path: '/v1/readiness',
  summary: 'Whether users can work, probed through the gateway',
  response: s.object<Readiness>({ ready: s.boolean(), reason: s.nullable(s.oneOf(...unreadyReasons)), message: s.string() }),
});
