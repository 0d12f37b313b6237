import { route, streamRoute } from '../route.ts';
import * as s from '../schema.ts';

export const listAgents = route({
  id: 'listAgents',
  method: 'GET',
  path: '/v1/agents',
  summary: 'List the hostnames of the active Mesos agents',
  response: s.object({ agents: s.array(s.string()) }),
});

export const getSettings = route({
  id: 'getSettings',
  method: 'GET',
  path: '/v1/settings',
  summary: 'Get the settings that the daemon started with, without the credentials in URLs',
  response: s.object({ settings: s.record(s.string()) }),
});

export const readLog = streamRoute({
  id: 'readLog',
  method: 'GET',
  path: '/v1/logs',
  summary: "Read the latest part of the daemon's log",
  request: s.object({
    lines: s.optional(s.raw<number>({ type: 'integer', minimum: 0, description: 'Default: all that are kept' })),
    follow: s.optional(s.boolean('Continue with new lines')),
  }),
  line: s.object({ line: s.string('A JSON log record') }),
});

const verification = s.object({
  ok: s.boolean(),
  conditions: s.array(
    s.object({ id: s.string(), title: s.string(), ok: s.boolean(), probes: s.integer(), failed: s.array(s.string()), tookMs: s.integer() }),
  ),
  notChecked: s.array(s.object({ id: s.string(), what: s.string('The part of the condition that the daemon cannot probe') })),
  storage: s.optional(s.string("Describes a local cluster's storage")),
  starved: s.array(s.string()),
  warnings: s.array(s.string()),
});

export type Verification = s.Infer<typeof verification>;

export const verifyCluster = route({
  id: 'verifyCluster',
  method: 'POST',
  path: '/v1/verify',
  summary: "Probe conditions C1 to C9 from the daemon's host",
  response: verification,
});
