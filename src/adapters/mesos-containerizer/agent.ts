/** HTTP requests to one Mesos agent. They use TLS if the masters do. */
import { Agent, request, type Dispatcher } from 'undici';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { principalSteps } from '../../domain/mesos/refusals.ts';
import type { MesosAccess } from '../mesos/access.ts';
import { loginHeader } from '../mesos/http.ts';

export interface AgentLogin {
  readonly principal: string;
  readonly secret: string;
}

/** The masters' connection settings, which also apply to agents. */
export interface AgentAccess extends Partial<MesosAccess> {
  /** The login of agents on this machine, for those that refuse the masters' one. It needs no TLS. */
  readonly localLogin?: AgentLogin | undefined;
}

export interface AgentQuery<T> {
  /** Names the requested data in error messages, for example "its flags". */
  readonly what: string;
  readonly path: string;
  /** The JSON body of a POST. Without it, the request is a GET. */
  readonly call?: object;
  readonly read: (response: unknown) => T;
}

const credentialsHint = `Add the credentials of --mesos-principal to the agents' --http_credentials. ${principalSteps}`;

/** Errors of a TLS handshake with a plain HTTP server: a non-TLS response or, from a Mesos agent, a reset. */
const noTlsCodes = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ECONNRESET'];

/**
 * Rejects with `REGENT_MESOS_UNREACHABLE` or `REGENT_MESOS_REFUSED`, which name the agent.
 *
 * @param agent `host:port`
 * @param access the masters' principal, secret and certificate authority, which also apply to their agents
 */
export async function queryAgent<T>(
  agent: string,
  access: AgentAccess,
  { what, path, call, read }: AgentQuery<T>,
  timeoutMs: number,
): Promise<T> {
  const next = `Check that the Mesos agent at ${agent} is running, then retry.`;
  try {
    const { statusCode, text } = await exchange(agent, path, access, {
      method: call === undefined ? 'GET' : 'POST',
      headers: { accept: 'application/json', ...(call === undefined ? {} : { 'content-type': 'application/json' }) },
      ...(call === undefined ? {} : { body: JSON.stringify(call) }),
      signal: AbortSignal.timeout(timeoutMs),
    });
    if (statusCode !== 200)
      throw new RegentError('REGENT_MESOS_REFUSED', `the Mesos agent at ${agent} refused ${what}: ${statusCode} ${text.slice(0, 200)}`, {
        next: statusCode === 401 || statusCode === 403 ? credentialsHint : next,
      });
    return read(JSON.parse(text));
  } catch (error) {
    if (error instanceof RegentError) throw error;
    const reason = errorMessageOf(error);
    throw new RegentError('REGENT_MESOS_UNREACHABLE', `cannot query the Mesos agent at ${agent} for ${what}: ${reason}`, {
      cause: error,
      next,
    });
  }
}

type AgentRequestOptions = Pick<Dispatcher.RequestOptions, 'method' | 'body' | 'signal'> & {
  readonly headers: Readonly<Record<string, string>>;
};

/** Masters behind a TLS proxy may have agents without TLS. The request then falls back to plain HTTP, unless it carries a secret. */
async function exchange(
  agent: string,
  path: string,
  access: AgentAccess,
  options: AgentRequestOptions,
): Promise<{ readonly statusCode: number; readonly text: string }> {
  const { masters = '', ca, localLogin } = access;
  const send = async (scheme: 'http' | 'https', dispatcher?: Dispatcher, login = access): Promise<{ statusCode: number; text: string }> => {
    const { statusCode, body } = await request(`${scheme}://${agent}${path}`, {
      ...options,
      headers: { ...options.headers, ...loginHeader(login) },
      ...(dispatcher === undefined ? {} : { dispatcher }),
    });
    const text = await body.text();
    return statusCode === 401 && login.localLogin !== undefined ? send(scheme, dispatcher, login.localLogin) : { statusCode, text };
  };
  if (ca === undefined && !masters.startsWith('https:')) return send('http');
  const overTls = new Agent({ connect: ca === undefined ? {} : { ca } });
  try {
    return await send('https', overTls);
  } catch (error) {
    if (!noTlsCodes.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    if (access.secret === undefined) return await send('http');
    if (localLogin !== undefined) return await send('http', undefined, localLogin);
    throw new RegentError('REGENT_MESOS_UNREACHABLE', `the Mesos agent at ${agent} does not use TLS, so the secret is not sent`, {
      cause: error,
      next: 'Start the agent with TLS, as the masters are (LIBPROCESS_SSL_ENABLED=true, with its key and certificate), then try again.',
    });
  } finally {
    await overTls.destroy();
  }
}

/** The agent's command-line flags by name. Rejects as `queryAgent` does. */
export function agentFlagsOf(agent: string, access: AgentAccess, timeoutMs = 5_000): Promise<Readonly<Record<string, string>>> {
  return queryAgent(agent, access, { what: 'its flags', path: '/flags', read: readFlags }, timeoutMs);
}

/**
 * Whether the agent refuses anonymous requests in its read-only and its read-write realm, or has neither, as the embedded agent. Rejects if
 * it is unreachable.
 */
export async function requiresLogin(agent: string, { masters, ca }: MesosAccess, timeoutMs = 5_000): Promise<boolean> {
  const anonymous = { masters, ...(ca === undefined ? {} : { ca }) };
  const common = { headers: { 'content-type': 'application/json' }, signal: AbortSignal.timeout(timeoutMs) };
  const responses = await Promise.all([
    exchange(agent, '/flags', anonymous, { ...common, method: 'GET' }),
    exchange(agent, '/api/v1', anonymous, { ...common, method: 'POST', body: '{"type":"GET_HEALTH"}' }),
  ]);
  return [401, 404].some((refusal) => responses.every(({ statusCode }) => statusCode === refusal));
}

function readFlags(response: unknown): Readonly<Record<string, string>> {
  const { flags } = response as { flags?: Readonly<Record<string, string>> };
  if (typeof flags !== 'object') throw new Error('its answer has no flags');
  return flags;
}
