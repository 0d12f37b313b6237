/**
 * Entry point of the embedded Mesos master. Its only interface is HTTP, on which it responds as Apache Mesos 1.12 does.
 *
 * LIST_FILES, GET_QUOTA, GET_WEIGHTS and similar calls return 501. UNKNOWN calls and gzip request bodies are not accepted.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { join } from 'node:path';
import { restartIfCompiled } from '../../util/compile-cache.ts';
import { tryJson } from '../../util/json.ts';
import { tryRead } from '../../util/files.ts';
import {
  pongPath,
  readPong,
  readRegistration,
  readReport,
  registerPath,
  reportPath,
  type Registration,
  type ToAgent,
} from './agent-protocol.ts';
import { seconds } from './clock.ts';
import { readAuthenticator } from './credentials.ts';
import { readFlags } from './flags.ts';
import { log, readBody, sendEmpty, sendJson, sendText, serve } from './http.ts';
import { help, home } from './master/help.ts';
import { Leadership } from './master/leadership.ts';
import { Master } from './master/master.ts';
import { answerOperator, answerTeardown } from './master/operator-api.ts';
import { mesosVersion } from './master/operator-view.ts';
import { endpointOf } from './master/route.ts';
import { answerScheduler } from './master/scheduler-api.ts';
import { frameworks, metrics, roles, slaves, state, tasks } from './master/state-view.ts';
import { parseZooKeeper } from '../../adapters/clients/zookeeper.ts';

restartIfCompiled();

const given = readFlags(
  process.argv.slice(2),
  {
    ip: { help: 'address to listen on' },
    port: { help: 'port to listen on', fallback: '5050' },
    'work-dir': { help: 'folder for the agent registry' },
    credentials: { help: 'JSON file with the principals and secrets that are accepted (default: no authentication)', fallback: '' },
    'agent-principal': { help: 'a principal that may only act as an agent', fallback: '' },
    cluster: { help: 'display name of the cluster', fallback: '' },
    'allocation-interval': { help: 'milliseconds between two batch allocations', fallback: '1000' },
    'agent-ping-timeout': { help: 'agent ping timeout, in milliseconds', fallback: '15000' },
    zk: { help: 'zk://host:port,host:port/path: one of several masters, of which one leads', fallback: '' },
    'zk-session-timeout': { help: 'ZooKeeper session timeout, in milliseconds', fallback: '10000' },
    'max-agent-ping-timeouts': { help: 'missed pings before an agent is unreachable', fallback: '5' },
  },
  'usage: master.ts --ip ADDRESS --work-dir DIR',
);

/** Formats milliseconds in Mesos's duration syntax. */
const duration = (ms: string): string => (Number(ms) % 1000 === 0 ? `${Number(ms) / 1000}secs` : `${ms}ms`);
const flags: Readonly<Record<string, string>> = {
  agent_ping_timeout: duration(given['agent-ping-timeout']),
  allocation_interval: duration(given['allocation-interval']),
  ...(given.cluster === '' ? {} : { cluster: given.cluster }),
  hostname: given.ip,
  ip: given.ip,
  max_agent_ping_timeouts: given['max-agent-ping-timeouts'],
  port: given.port,
  work_dir: given['work-dir'],
  ...(given.zk === '' ? {} : { zk: given.zk.replace(/(?<=:\/\/)[^@/]+@/, ''), zk_session_timeout: duration(given['zk-session-timeout']) }),
};

try {
  if (given.zk !== '') parseZooKeeper(given.zk);
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(2);
}
const authenticate = readAuthenticator(given.credentials);
mkdirSync(given['work-dir'], { recursive: true });
const registry = join(given['work-dir'], 'agents.json');

/** Returns the ids of previously admitted agents, from the last leader's state in ZooKeeper or else from the local file. */
function readRegistry(state: string | null): readonly string[] {
  return (tryJson(state ?? tryRead(registry) ?? '') ?? []) as string[];
}

const master = new Master({
  ip: given.ip,
  port: Number(given.port),
  allocationIntervalMs: Number(given['allocation-interval']),
  agentLostAfterMs: Number(given['agent-ping-timeout']) * Number(given['max-agent-ping-timeouts']),
  saveAgents: (agentIds) =>
    given.zk === '' ? writeFileSync(registry, JSON.stringify(agentIds)) : leadership.write(JSON.stringify(agentIds)),
});
const leadership = new Leadership({
  zk: given.zk,
  sessionTimeoutMs: Number(given['zk-session-timeout']),
  info: master.info,
  onElected: (state) => master.lead(readRegistry(state)),
  // This master's state may now be stale. Exit, so that the supervisor restarts it as a new candidate.
  onDeposed: (why) => {
    log('lost leadership', { why });
    process.exit(1);
  },
});
const version = { version: mesosVersion, build_date: '2026-11-23 06:30:00 UTC', build_time: 1795415400, build_user: 'root' };
const about = { version, masterInfo: master.info, startTime: master.startTime, flags };
const program = { master, version, flags };

function register(response: ServerResponse, registration: Registration): void {
  response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  response.socket?.setNoDelay(true);
  const send = (message: ToAgent): void => void response.write(`${JSON.stringify(message)}\n`);
  const agentId = master.agents.register(registration, send, () => void response.end());
  log('agent registered', { agentId, hostname: registration.hostname, tasks: registration.tasks.length });
  response.on('close', () => {
    log('agent disconnected', { agentId });
    master.agents.disconnected(agentId, send);
  });
}

/** Endpoints that every master serves. */
const ownViews: Readonly<Record<string, () => unknown>> = {
  '/version': () => version,
  '/flags': () => ({ flags }),
  '/metrics/snapshot': () => metrics(master.records, master, seconds()),
};
/** Read-only endpoints that only the leader serves. */
const leaderViews: Readonly<Record<string, () => unknown>> = {
  '/state': () => state(master.records, { ...about, electedTime: master.electedTime }),
  '/slaves': () => slaves(master.records),
  '/frameworks': () => frameworks(master.records),
  '/tasks': () => tasks(master.records),
  '/roles': () => roles(master.records),
};
/** API endpoints that only the leader serves. */
const leaderApiPaths = ['/api/v1', '/api/v1/scheduler', '/teardown'];
/** These need no authentication: frameworks use them to find the leader, and supervisors to check liveness. */
const publicPaths = ['/', '/health', '/version', '/redirect', '/help'];
const listedPaths = [...Object.keys(ownViews), ...Object.keys(leaderViews), ...leaderApiPaths, '/health', '/redirect', '/help'];
const agentPaths = [registerPath, reportPath, pongPath];
const knownPaths = new Set([...listedPaths, ...agentPaths]);

async function handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const url = (request.url ?? '/').replace(/^\/master\//, '/');
  const path = endpointOf(url.replace(/\?.*$/s, ''), knownPaths);
  const body = await readBody(request, response);
  if (body === null) return;
  if (path === null) return sendText(response, 404, '404 Not Found.');
  const principal = publicPaths.includes(path) ? undefined : authenticate(request.headers.authorization);
  if (principal === null)
    return sendText(response, 401, 'Authentication required: give a principal and its secret.', {
      'www-authenticate': 'Basic realm="mesos-master"',
    });
  if (principal === given['agent-principal'] && !agentPaths.includes(path)) return sendText(response, 403, 'Forbidden for an agent.');
  const own = Object.hasOwn(ownViews, path) ? ownViews[path] : undefined;
  if (own !== undefined) return sendJson(response, own());
  if (path === '/health') return sendEmpty(response, 200);
  if (path === '/redirect') return leadership.redirect(response, '');
  if (path === '/help') return sendText(response, 200, help(listedPaths));
  if (path === '/') return sendText(response, 200, home(master.info));
  const view = Object.hasOwn(leaderViews, path) ? leaderViews[path] : undefined;
  if ((view !== undefined || leaderApiPaths.includes(path)) && !leadership.isElected) return leadership.redirect(response, `/master${url}`);
  if (view !== undefined) return sendJson(response, view());
  // Agents are not redirected, because they find the leader in ZooKeeper.
  if (path.startsWith('/embedded/') && !leadership.isElected) return sendText(response, 503, 'This master does not lead');
  switch (path) {
    case '/api/v1/scheduler':
      return answerScheduler(master, request, response, body);
    case '/api/v1':
      return answerOperator(program, request, response, body);
    case '/teardown':
      return answerTeardown(master, request, response, body);
    case registerPath:
      return register(response, readRegistration(JSON.parse(body.toString('utf8'))));
    case reportPath:
      master.agents.report(readReport(JSON.parse(body.toString('utf8'))));
      return sendEmpty(response, 202);
    case pongPath:
      master.agents.heard(readPong(JSON.parse(body.toString('utf8'))));
      return sendEmpty(response, 202);
    default:
      return sendText(response, 404, '404 Not Found.');
  }
}

const server = serve(handleRequest);
server.listen(Number(given.port), given.ip, () => {
  log('master listens', { ip: given.ip, port: Number(given.port), id: master.id });
  leadership.begin();
});
server.on('error', (error) => {
  log('master cannot listen', { error: error.message });
  process.exit(1);
});
process.on('SIGTERM', () => {
  // Stop serving first, because the next master may be elected before this process exits.
  server.close();
  server.closeAllConnections();
  void leadership.close().finally(() => process.exit(0));
});
