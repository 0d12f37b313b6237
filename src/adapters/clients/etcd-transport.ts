/** Persistent HTTP connections to etcd, shared by all clients of a process that use the same certificate files. */
import type { Agent, ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import { http } from '../../util/http.ts';
import { readCachedFile } from '../../util/file-cache.ts';

/** Paths of PEM files. */
export interface TlsFiles {
  /** The authority of the servers' certificates. Default: the system's. */
  readonly ca?: string | undefined;
  /** The client's certificate and its key. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export type Request = (url: string, options: RequestOptions, onResponse: (response: IncomingMessage) => void) => ClientRequest;

/** Longer than the interval of any periodic request, so that an idle cluster makes no TLS handshakes. */
const idleTimeoutMs = 20_000;
const agents = new Map<string, Agent>();

export function requesterOf(files: TlsFiles): Request {
  const id = JSON.stringify([files.ca, files.cert, files.key]);
  return (url, options, onResponse) => {
    if (!url.startsWith('https:')) return http.request(url, options, onResponse);
    const agent = agents.getOrInsertComputed(id, () => createTlsAgent(files));
    return process.getBuiltinModule('node:https').request(url, { ...options, agent }, onResponse);
  };
}

/** Each new connection reads the files and resumes no session, so it presents a renewed certificate. */
function createTlsAgent({ ca, cert, key }: TlsFiles): Agent {
  const agent = new (process.getBuiltinModule('node:https').Agent)({ keepAlive: true, timeout: idleTimeoutMs, maxCachedSessions: 0 });
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (options, callback) =>
    connect({ ...options, ca: contentOf(ca), cert: contentOf(cert), key: contentOf(key) }, callback);
  return agent;
}

/** `undefined` if the file is unreadable: the server then refuses the request and gives the reason. */
export function contentOf(path: string | undefined): Buffer | undefined {
  try {
    return path === undefined ? undefined : readCachedFile(path).content;
  } catch {
    return undefined;
  }
}
