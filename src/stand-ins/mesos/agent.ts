/**
 * Entry point of the embedded Mesos agent, which runs in its own network namespace and launches real Docker containers.
 *
 * Unlike in Mesos, a Docker container that runs out of memory reports REASON_CONTAINER_LIMITATION_MEMORY, and not only its exit status. The
 * command executor is a shell, to save memory. It treats an exit status above 128 as a signal.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { request, type ClientRequest, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { restartIfCompiled } from '../../util/compile-cache.ts';
import { parseResources } from '../../protocols/mesos/resources-text.ts';
import { tryRead } from '../../util/files.ts';
import { pongPath, readToAgent, registerPath, reportPath, type Registration, type Report, type ToAgent } from './agent-protocol.ts';
import { createCni } from './agent/cni.ts';
import { createDocker } from './agent/docker.ts';
import { Tasks } from './agent/tasks.ts';
import { formatResources } from './amounts.ts';
import { readAuthHeaders } from './credentials.ts';
import { Election } from './election.ts';
import { readFlags } from './flags.ts';
import { log, maxBodyBytes, sendEmpty, sendJson, sendText, serve } from './http.ts';
import { parseZooKeeper } from '../../adapters/clients/zookeeper.ts';

restartIfCompiled();

const flags = readFlags(
  process.argv.slice(2),
  {
    master: { help: 'base URL of the master, or zk://host:port,…/path for several masters' },
    credential: { help: 'JSON file with the principal and secret for authentication with the master', fallback: '' },
    'zk-session-timeout': { help: 'ZooKeeper session timeout, in milliseconds', fallback: '10000' },
    ip: { help: 'address to listen on' },
    port: { help: 'port to listen on', fallback: '5051' },
    hostname: { help: 'hostname to advertise in offers' },
    'work-dir': { help: 'folder for task checkpoints' },
    'docker-host': { help: 'Docker engine', fallback: 'unix:///var/run/docker.sock' },
    'cni-config-dir': { help: 'folder of CNI network configurations', fallback: '/etc/cni/net.d' },
    'cni-plugins-dir': { help: 'folder of CNI plugins', fallback: '/opt/cni/bin' },
    'endpoint-status-dir': { help: 'folder of the endpoint status files that Felix writes', fallback: '' },
    attributes: { help: 'name:value;name:value', fallback: '' },
    resources: { help: 'such as cpus:4;mem:4096;disk:10000;ports:[31000-32000]', fallback: 'cpus:1;mem:1024' },
  },
  'usage: agent.ts --master URL --ip ADDRESS --hostname NAME --work-dir DIR',
);

const authHeaders = readAuthHeaders(flags.credential);
const workDir = flags['work-dir'];
mkdirSync(workDir, { recursive: true });
const idFile = join(workDir, 'agent-id');
let agentId = readId();
let isConnected = false;
/** The master to register with. With ZooKeeper it follows the leader, and is `null` until one is known. */
let masterUrl: string | null = flags.master.startsWith('zk://') ? null : flags.master;
let dropConnection: ((why: string) => void) | null = null;

function readId(): string {
  return tryRead(idFile)?.trim() ?? '';
}

const tasks = new Tasks({
  workDir,
  ip: flags.ip,
  docker: createDocker(flags['docker-host']),
  cni: createCni(flags['cni-config-dir'], flags['cni-plugins-dir']),
  endpointStatusDir: flags['endpoint-status-dir'] === '' ? null : flags['endpoint-status-dir'],
  agentId: () => agentId,
  report: (frameworkId, status, latestState) => {
    if (isConnected) post(reportPath, { agentId, frameworkId, status, latestState } satisfies Report);
  },
});

function postJson(url: string, body: unknown, onResponse: (response: IncomingMessage) => void): ClientRequest {
  const payload = JSON.stringify(body);
  const headers = { ...authHeaders, 'content-type': 'application/json', 'content-length': Buffer.byteLength(payload) };
  return request(url, { method: 'POST', headers }, onResponse).end(payload);
}

/** Best effort: an update that the master misses is sent again, at the latest after the next registration. */
function post(path: string, body: unknown): void {
  if (masterUrl === null) return;
  const outgoing = postJson(`${masterUrl}${path}`, body, (response) => response.resume());
  outgoing.setTimeout(5_000, () => outgoing.destroy());
  outgoing.on('error', (error) => log('cannot deliver a status update to the master', { error: error.message }));
}

/** The limit equals the master's limit for a request body. */
const maxLineLength = maxBodyBytes;

function connect(): void {
  if (masterUrl === null) {
    setTimeout(connect, 250);
    return;
  }
  const registration: Registration = {
    agentId,
    hostname: flags.hostname,
    ip: flags.ip,
    port: Number(flags.port),
    resources: formatResources(parseResources(flags.resources)),
    attributes: Object.fromEntries(
      flags.attributes
        .split(';')
        .filter((part) => part.includes(':'))
        .map((part) => part.split(/:(.*)/s).slice(0, 2)),
    ) as Record<string, string>,
    tasks: tasks.running,
  };
  let isClosed = false;
  const reconnect = (why: string): void => {
    if (isClosed) return;
    isClosed = true;
    dropConnection = null;
    if (isConnected) log('the master is unreachable', { why });
    isConnected = false;
    outgoing.destroy();
    setTimeout(connect, 250);
  };
  const outgoing = postJson(`${masterUrl}${registerPath}`, registration, (response) => {
    // The master pings at least every 5 s, so reconnect after three missed pings.
    outgoing.setTimeout(16_000, () => reconnect('no ping'));
    let rest = '';
    response.setEncoding('utf8');
    response.on('data', (chunk: string) => {
      if (isClosed) return;
      rest += chunk;
      if (rest.length > maxLineLength) return reconnect(`the master sent a line of more than ${maxLineLength} characters`);
      if (!chunk.includes('\n')) return;
      const lines = rest.split('\n');
      rest = lines.pop() ?? '';
      try {
        for (const line of lines) handleMessage(readToAgent(JSON.parse(line)));
      } catch (error) {
        reconnect(`the master sent an invalid message: ${error instanceof Error ? error.message.slice(0, 200) : 'it cannot be read'}`);
      }
    });
    response.on('end', () => reconnect('the stream ended'));
    response.on('error', (error) => reconnect(error.message));
  });
  outgoing.on('error', (error) => reconnect(error.message));
  dropConnection = reconnect;
}

/** Tracks the leading master in ZooKeeper for the lifetime of the process. */
function watchLeader(): void {
  new Election(parseZooKeeper(flags.master), Number(flags['zk-session-timeout']), null, {
    leads: (leader) => {
      const found = leader?.url ?? null;
      // Keep the connection while there is no leader, because the previous one may still be alive.
      if (found === null || found === masterUrl) return;
      masterUrl = found;
      log('a master leads', { url: found });
      dropConnection?.('another master leads');
    },
    lost: (why) => {
      log('lost ZooKeeper, reconnecting', { why });
      watchLeader();
    },
  });
}

function handleMessage(message: ToAgent): void {
  switch (message.type) {
    case 'registered':
      agentId = message.agentId;
      if (readId() !== agentId) writeFileSync(idFile, agentId, { flush: true });
      isConnected = true;
      log('registered', { agentId });
      tasks.resend();
      return;
    case 'ping':
      return post(pongPath, { agentId });
    case 'launch':
      return tasks.launch(message.framework, message.task);
    case 'kill':
      return tasks.kill(message.frameworkId, message.taskId, message.graceMs);
    case 'acknowledge':
      return tasks.acknowledge(message.frameworkId, message.taskId, message.uuid);
    case 'resend':
      return tasks.resend(message.frameworkId);
    case 'endFramework':
      return tasks.endFramework(message.frameworkId);
  }
}

const server = serve((incoming, response) => {
  incoming.resume();
  const path = (incoming.url ?? '').replace(/\?.*$/s, '').replace(/^\/slave\(1\)/, '');
  if (path === '/health') sendEmpty(response, isConnected ? 200 : 503);
  else if (path === '/state')
    sendJson(response, {
      id: agentId,
      hostname: flags.hostname,
      version: '1.12.0',
      tasks: tasks.count,
      unacknowledged_updates: tasks.unacknowledged,
      connected: isConnected,
    });
  else sendText(response, 404, '404 Not Found.');
});
server.on('error', (error) => {
  log('the agent cannot listen', { error: error.message });
  process.exit(1);
});
server.listen(Number(flags.port), flags.ip);

process.on('SIGTERM', () => process.exit(0));
await tasks.recover();
if (masterUrl === null) watchLeader();
connect();
