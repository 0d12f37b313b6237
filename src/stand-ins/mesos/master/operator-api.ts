/** The v1 operator API: POST /api/v1. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { encode, mediaTypes, type Encoding, type Message } from '../../../protocols/mesos/codec.ts';
import { withDefaults } from '../../../protocols/mesos/to-json.ts';
import { seconds } from '../clock.ts';
import { sendEmpty, sendText } from '../http.ts';
import type { Master } from './master.ts';
import { answerEncoding, readCall } from './negotiate.ts';
import { valueOf } from './records.ts';
import { getAgents, getFrameworks, getRoles, getState, getTasks } from './operator-view.ts';
import { metrics } from './state-view.ts';
import { openStream } from './stream.ts';

export interface Program {
  readonly master: Master;
  readonly version: Message;
  readonly flags: Readonly<Record<string, string>>;
}

function queryHandlers({ master, version, flags }: Program): Readonly<Record<string, () => Message>> {
  const { records, info, startTime, electedTime } = master;
  return {
    GET_VERSION: () => ({ version_info: version }),
    GET_HEALTH: () => ({ healthy: true }),
    GET_MASTER: () => ({ master_info: info, start_time: startTime, elected_time: electedTime }),
    GET_AGENTS: () => getAgents(records),
    GET_FRAMEWORKS: () => getFrameworks(records),
    GET_TASKS: () => getTasks(records),
    GET_EXECUTORS: () => ({ executors: [] }),
    GET_OPERATIONS: () => ({ operations: [] }),
    GET_ROLES: () => getRoles(records),
    GET_STATE: () => getState(records),
    GET_MAINTENANCE_SCHEDULE: () => ({ schedule: master.maintenance.schedule }),
    GET_MAINTENANCE_STATUS: () => ({ status: master.maintenance.status() }),
    GET_FLAGS: () => ({ flags: Object.entries(flags).map(([name, value]) => ({ name, value })) }),
    GET_METRICS: () => ({ metrics: Object.entries(metrics(records, master, seconds())).map(([name, value]) => ({ name, value })) }),
  };
}

/** The supported call types that require a payload field of the same name, in lower case. */
const callsWithPayload = new Set(['GET_METRICS', 'UPDATE_MAINTENANCE_SCHEDULE', 'TEARDOWN']);

export function answerOperator(program: Program, request: IncomingMessage, response: ServerResponse, body: Buffer): void {
  const call = readCall('master.Call', request, response, body);
  if (call === null) return;
  const { type } = call;
  if (typeof type !== 'string' || type === 'UNKNOWN')
    return sendText(response, 400, "Failed to validate master::Call: Expecting 'type' to be present");
  const field = type.toLowerCase();
  if (callsWithPayload.has(type) && call[field] === undefined)
    return sendText(response, 400, `Failed to validate master::Call: Expecting '${field}' to be present`);
  const output = answerEncoding(request, response);
  if (output === null) return;
  if (type === 'SUBSCRIBE') return subscribe(program.master, output, response);
  if (type === 'TEARDOWN') return teardown(program.master, call[field] as Message, response);
  if (type === 'UPDATE_MAINTENANCE_SCHEDULE') {
    const error = program.master.scheduleMaintenance((call[field] as Message)['schedule'] as Message);
    return error === null ? sendEmpty(response, 200) : sendText(response, 400, error);
  }
  const handler = queryHandlers(program)[type];
  if (handler === undefined) return sendText(response, 501, `The embedded master does not support the call ${type}`);
  const reply = { type, [field]: handler() };
  const bytes = Buffer.from(encode('master.Response', output === 'json' ? withDefaults('master.Response', reply) : reply, output));
  response.writeHead(200, { 'content-type': mediaTypes[output], 'content-length': String(bytes.length) });
  response.end(bytes);
}

function teardown({ records, frameworks }: Master, { framework_id: id }: Message, response: ServerResponse): void {
  const framework = records.frameworks.get(valueOf(id));
  if (framework === undefined) return sendText(response, 400, 'No framework found with specified ID');
  frameworks.remove(framework);
  sendEmpty(response, 200);
}

/** Handles POST /teardown, the v0 equivalent of the TEARDOWN call. The body is the form `frameworkId=…`. */
export function answerTeardown(master: Master, request: IncomingMessage, response: ServerResponse, body: Buffer): void {
  if (request.method !== 'POST')
    return sendText(response, 405, `405 Method Not Allowed. Expecting one of { 'POST' }, but received '${request.method}'.`, {
      allow: 'POST',
    });
  const id = new URLSearchParams(body.toString('utf8')).get('frameworkId');
  if (id === null) return sendText(response, 400, "Missing 'frameworkId' query parameter in the request body");
  teardown(master, { framework_id: { value: id } }, response);
}

function subscribe({ records }: Master, encoding: Encoding, response: ServerResponse): void {
  const stream = openStream(response, 'master.Event', encoding);
  const send = (event: Message): void => stream.send(event);
  send({ type: 'SUBSCRIBED', subscribed: { get_state: getState(records), heartbeat_interval_seconds: 15 } });
  send({ type: 'HEARTBEAT' });
  records.observers.add(send);
  response.on('close', () => records.observers.delete(send));
}
