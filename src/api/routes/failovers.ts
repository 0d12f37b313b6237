import { failoverKinds, type Failover, type JupyterHost, type Phases } from '../../domain/monitoring/failovers.ts';
import { incidentOutcomes, type Fault, type Incident, type Outage } from '../../domain/monitoring/incidents.ts';
import { route, streamContentType } from '../route.ts';
import * as s from '../schema.ts';

const host = s.object<JupyterHost>({ taskId: s.string(), agent: s.nullable(s.string()) });

const phases = s.object<Phases>({ electionMs: s.integer(), fencingMs: s.integer(), jupyterMs: s.integer(), routeMs: s.integer() });

const fault = s.object<Fault>({
  atMs: s.number('When it was reported, in milliseconds since the epoch'),
  code: s.nullable(s.string('The code of the event that the sentence quotes')),
  sentence: s.string(),
  hostnames: s.described(s.record(s.string()), 'What the tasks in the sentence were called at the time, by task id'),
  agents: s.described(s.record(s.string()), 'Where those tasks ran, by task id'),
});

const outage = s.object<Outage>({
  startMs: s.number(),
  downtimeMs: s.integer(),
  isLowerBound: s.boolean('Whether no daemon watched a part of it'),
  cause: fault,
  daemonWaitMs: s.integer('The part of the downtime in which no daemon was active'),
});

const incident = s.object<Incident>({
  id: s.integer(),
  startMs: s.number('In milliseconds since the epoch'),
  endMs: s.number('When the cluster recovered, or else the time up to which the incident is recorded'),
  outcome: s.oneOf(...incidentOutcomes),
  cause: s.string('That of the longest outage, or else the first fault'),
  causeCode: s.nullable(s.string()),
  hostnames: s.described(s.record(s.string()), 'What the tasks in the cause were called at the time, by task id'),
  downtimeMs: s.integer('The sum over its failovers, or the time for which the gateway failed its probes if that is longer'),
  faults: s.optional(s.described(s.array(fault), 'What went wrong or was planned, oldest first; at most 20')),
  outages: s.optional(s.described(s.array(outage), 'Each stretch of downtime, oldest first; at most 20')),
  hasGap: s.boolean('Whether a daemon stopped during it'),
  recordingBytes: s.integer('The stored size of its recording; 0 if there is none'),
});

export const getHistory = route({
  id: 'getHistory',
  method: 'GET',
  path: '/v1/history',
  summary: 'List the latest failovers, switchovers and restarts of Jupyter, and the latest incidents, oldest first',
  response: s.object({
    failovers: s.array(
      s.object<Failover & { readonly incident?: number | null }>({
        atMs: s.number('The start of the downtime, in milliseconds since the epoch'),
        kind: s.oneOf(...failoverKinds),
        from: host,
        to: host,
        epoch: s.integer('The epoch of the reopened route'),
        cause: s.string(),
        causeCode: s.nullable(s.string('The code of the event that the cause quotes')),
        downtimeMs: s.integer(),
        isLowerBound: s.boolean('Whether the outage began while no daemon watched'),
        detectionMs: s.optional(
          s.nullable(s.integer('At most this long, the fault went unnoticed before `atMs`. Not part of the downtime')),
        ),
        phases: s.optional(s.described(phases, 'The parts of the downtime, which add up to it')),
        incident: s.optional(s.nullable(s.integer('The id of its incident'))),
      }),
    ),
    incidents: s.optional(s.array(incident)),
  }),
});

export const getIncidentRecording = route({
  id: 'getIncidentRecording',
  method: 'GET',
  path: '/v1/history/recording',
  summary: "Get an incident's recording, in the inspector's format",
  request: s.object({ id: s.integer() }),
  contentType: streamContentType,
  response: s.string(),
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
