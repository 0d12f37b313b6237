/** HTTP to one Mesos agent, over TLS where the masters are asked over TLS. */
import { Agent, request, type Dispatcher } from 'undici';
import { RegentError, wordsOf } from '../../domain/errors.ts';
import type { MesosAccess } from '../mesos/access.ts';
import { loginHeader } from '../mesos/http.ts';

/** What is known of the masters. */
export type AgentAccess = Partial<MesosAccess>;

export interface AgentQuestion<T> {
  /** In words, after "asked for". */
  readonly what: string;
  readonly path: string;
  /** JSON to post; without it the path is fetched. */
  readonly call?: object;
  readonly read: (answer: unknown) => T;
}

const loginUnknown =
  'Set --mesos-principal and --mesos-secret-file to credentials that the masters and the agents (`--http_credentials`) accept.';

/** What comes of a TLS handshake with a program that speaks none: an answer that is not TLS, or, from a Mesos agent, the connection's end. */
const speakNoTls = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ECONNRESET'];

/**
 * Rejects with `REGENT_MESOS_UNREACHABLE` or `REGENT_MESOS_REFUSED`, which name the agent.
 *
 * @param agent `host:port`
 * @param access the masters' principal, secret and certificate authority hold for their agents, too
 * @param withinMs deadline of the answer
 */
export async function askAgent<T>(
  agent: string,
  access: AgentAccess,
  { what, path, call, read }: AgentQuestion<T>,
  withinMs: number,
): Promise<T> {
  const next = `Check that the Mesos agent at ${agent} is running, then retry.`;
  try {
    const { statusCode, text } = await exchange(agent, path, access, {
      method: call === undefined ? 'GET' : 'POST',
      headers: { accept: 'application/json', ...(call === undefined ? {} : { 'content-type': 'application/json' }) },
      ...(call === undefined ? {} : { body: JSON.stringify(call) }),
      signal: AbortSignal.timeout(withinMs),
    });
    if (statusCode !== 200)
      throw new RegentError('REGENT_MESOS_REFUSED', `the Mesos agent at ${agent} refused ${what}: ${statusCode} ${text.slice(0, 200)}`, {
        next: statusCode === 401 || statusCode === 403 ? loginUnknown : next,
      });
    return read(JSON.parse(text));
  } catch (error) {
    if (error instanceof RegentError) throw error;
    const why = wordsOf(error);
    throw new RegentError('REGENT_MESOS_UNREACHABLE', `cannot query the Mesos agent at ${agent} for ${what}: ${why}`, {
      cause: error,
      next,
    });
  }
}

type Question = Pick<Dispatcher.RequestOptions, 'method' | 'body' | 'signal'> & { readonly headers: Readonly<Record<string, string>> };

/** Masters behind a TLS proxy may have agents that speak none: those are asked without, but never with a secret. */
async function exchange(
  agent: string,
  path: string,
  access: AgentAccess,
  question: Question,
): Promise<{ readonly statusCode: number; readonly text: string }> {
  const { masters = '', ca } = access;
  const asked = { ...question, headers: { ...question.headers, ...loginHeader(access) } };
  const ask = async (scheme: 'http' | 'https', dispatcher?: Dispatcher): Promise<{ statusCode: number; text: string }> => {
    const { statusCode, body } = await request(`${scheme}://${agent}${path}`, {
      ...asked,
      ...(dispatcher === undefined ? {} : { dispatcher }),
    });
    return { statusCode, text: await body.text() };
  };
  if (ca === undefined && !masters.startsWith('https:')) return ask('http');
  const overTls = new Agent({ connect: ca === undefined ? {} : { ca } });
  try {
    return await ask('https', overTls);
  } catch (error) {
    if (!speakNoTls.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    if (access.secret === undefined) return await ask('http');
    throw new RegentError('REGENT_MESOS_UNREACHABLE', `the Mesos agent at ${agent} does not use TLS, so the secret is not sent`, {
      cause: error,
      next: 'Start the agent with TLS, as the masters are (LIBPROCESS_SSL_ENABLED=true, with its key and certificate), then try again.',
    });
  } finally {
    await overTls.destroy();
  }
}

/** The flags that an agent was started with, by name; rejects as `askAgent` does. */
export function agentFlagsOf(agent: string, access: AgentAccess, withinMs = 5_000): Promise<Readonly<Record<string, string>>> {
  return askAgent(
    agent,
    access,
    {
      what: 'its flags',
      path: '/flags',
      read(answer) {
        const { flags } = answer as { flags?: Readonly<Record<string, string>> };
        if (typeof flags !== 'object') throw new Error('its answer has no flags');
        return flags;
      },
    },
    withinMs,
  );
}
