import { failoverKinds, type Failover, type JupyterHost } from '../../domain/failovers.ts';
import { route } from '../route.ts';
import * as s from '../schema.ts';

const host = s.object<JupyterHost>({ taskId: s.string(), agent: s.nullable(s.string()) });

export const getHistory = route({
  id: 'getHistory',
  method: 'GET',
  path: '/v1/history',
  summary: 'List the latest failovers, switchovers and restarts of Jupyter, oldest first',
  response: s.object({
    failovers: s.array(
      s.object<Failover>({
        atMs: s.number('The start of the downtime, in milliseconds since the epoch'),
        kind: s.oneOf(...failoverKinds),
        from: host,
        to: host,
        epoch: s.integer('The epoch of the reopened route'),
        cause: s.string(),
        causeCode: s.nullable(s.string('The code of the event that the cause quotes')),
        downtimeMs: s.integer(),
        isLowerBound: s.boolean('Whether the outage began while no daemon watched'),
      }),
    ),
  }),
});

export const startSwitchover = route({
  id: 'startSwitchover',
  method: 'POST',
  path: '/v1/switchover',
  summary: 'Transfer the etcd leadership; Jupyter then follows',
  request: s.object({
    candidate: s.optional(s.string('A hostname or task id. Default: any healthy follower')),
    leader: s.optional(s.string('Move nothing unless this task leads, which makes the request safe to repeat')),
  }),
  response: s.object({ epoch: s.integer("The route's epoch before the transfer") }),
});
