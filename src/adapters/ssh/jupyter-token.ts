/** Gives a running Jupyter the current token. */
import { request } from 'undici';
import { RegentError } from '../../domain/errors.ts';
import { jupyterPort } from '../../domain/jupyter/jupyter-route.ts';
import type { Node } from '../../ports/node-shell.ts';
import { stretch } from '../timeouts.ts';
import type { Credentials } from './credentials.ts';
import { controlSocket, type JupyterOptions } from './jupyter-config.ts';
import type { ConnectionPool } from './pool.ts';

/** The timeout of each part of a probe's response, and the deadline of the whole probe. */
const probeTimeoutMs = 2_000;
const probeDeadlineMs = 2_500;

/** These commands also work on a container that this daemon has not provisioned. */
export interface TokenCommands {
  /** Resolves once Jupyter has revoked the previous token and its logins and connections, or if Jupyter is not running. */
  applyToken(node: Node, hostKeyFingerprint: string, signal: AbortSignal): Promise<void>;
}

/**
 * The HTTP status of a request with the current token; `null` if there is no response. If Jupyter rejects the token, installs it and
 * retries.
 */
export type LoginCheck = (node: Node, signal: AbortSignal) => Promise<number | null>;

export function tokenCommands(
  pool: ConnectionPool,
  credentials: Credentials,
  options: JupyterOptions,
): TokenCommands & { readonly checkLogin: LoginCheck } {
  const reload = async (node: Node, signal: AbortSignal): Promise<string | null> =>
    (await pool.connection(node, signal)).ask(controlSocket, 'reload', signal);

  /** Installs the current token and tells Jupyter to reload it. Resolves to whether no other token remains in use. */
  async function push(node: Node, signal: AbortSignal): Promise<boolean> {
    if (options.isActive?.() === false) return false;
    await credentials.reinstall(node, signal);
    const reply = await reload(node, signal);
    // A Jupyter whose control socket was deleted still serves, so check over HTTP that it is down or has the token.
    return reply === 'reloaded' || (reply === null && (await httpStatus(node.address, options)) !== 403);
  }

  return {
    async applyToken(node, fingerprint, signal) {
      await pool.pin(node, fingerprint, signal);
      if (!(await push(node, signal))) throw new RegentError('REGENT_NODE_FAILED', `Jupyter in ${node.taskId} did not load the token`);
    },

    async checkLogin(node, signal) {
      const status = await httpStatus(node.address, options);
      return status === 403 && (await push(node, signal)) ? httpStatus(node.address, options) : status;
    },
  };
}

/**
 * Probes Jupyter, and returns the HTTP status, or `null` if there is no response. Avoids /api/status, which queries the kernels and fails
 * while one starts or exits.
 */
async function httpStatus(address: string, options: JupyterOptions): Promise<number | null> {
  const { jupyterToken: token, baseUrl = '/' } = options;
  const timeoutMs = stretch(probeTimeoutMs);
  try {
    const { statusCode, body } = await request(`http://${address}:${jupyterPort}${baseUrl}api/me`, {
      headers: { authorization: `token ${token}` },
      headersTimeout: timeoutMs,
      bodyTimeout: timeoutMs,
      signal: AbortSignal.timeout(stretch(probeDeadlineMs)),
    });
    await body.dump();
    return statusCode;
  } catch {
    return null;
  }
}
