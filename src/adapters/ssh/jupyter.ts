/**
 * Starts, stops and probes a container's Jupyter.
 *
 * Commands go through an SSH channel to Jupyter's socket, which avoids a process start. One from a disconnected sender is dropped as stale.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { RegentError } from '../../domain/errors.ts';
import type { VersionedRoster } from '../../domain/jupyter/kernel-lease.ts';
import { summarizeFailure, type Death } from '../../domain/jupyter/last-words.ts';
import type { Node, NodeShell } from '../../ports/node-shell.ts';
import { tryJson } from '../../util/json.ts';
import { stretch } from '../timeouts.ts';
import type { Credentials } from './credentials.ts';
import { controlSocket } from './jupyter-config.ts';
import type { LoginCheck } from './jupyter-token.ts';
import { lastLine, printable } from './output.ts';
import type { ConnectionPool } from './pool.ts';
import { script } from './scripts.ts';

type JupyterCommands = Pick<
  NodeShell,
  'startJupyter' | 'sendRoster' | 'stopJupyter' | 'probeJupyter' | 'isStandbyReady' | 'diagnoseJupyter'
>;

type ControlCommand = 'look' | 'serve' | 'end' | `${'serve' | 'roster'} ${string}`;

/** A loaded Jupyter replies within milliseconds; one that is still loading does not. */
const controlTimeoutMs = 500;
const pollEveryMs = 25;
const restartEveryMs = 1_000;
const storageTimeoutS = 4;

/** Resolves once Jupyter has loaded and replied, or to `null` if nothing listens. */
async function control(pool: ConnectionPool, node: Node, command: ControlCommand, signal: AbortSignal): Promise<string | null> {
  const connection = await pool.connection(node, signal);
  return connection.ask(controlSocket, command, signal);
}

const encodeRoster = (node: Node, roster: VersionedRoster): string => JSON.stringify({ ...roster, self: node.taskId });

/** `warm` or `serving`; `null` if Jupyter is down or still loading. */
export function jupyterMode(pool: ConnectionPool, node: Node, signal: AbortSignal, timeoutMs = controlTimeoutMs): Promise<string | null> {
  const timeout = AbortSignal.timeout(timeoutMs);
  return control(pool, node, 'look', AbortSignal.any([signal, timeout])).catch((error: unknown) => {
    if (timeout.aborted && !signal.aborted) return null;
    throw error;
  });
}

/** Asks Jupyter to exit, and falls back to its supervisor. */
export async function stopJupyter(pool: ConnectionPool, node: Node, signal: AbortSignal): Promise<void> {
  const reply = await control(pool, node, 'end', AbortSignal.any([signal, AbortSignal.timeout(controlTimeoutMs)])).catch(() => null);
  if (reply !== 'ended') await pool.run(node, 'stopping Jupyter', script('stop-jupyter'), signal);
}

export function jupyterCommands(pool: ConnectionPool, credentials: Credentials, checkLogin: LoginCheck): JupyterCommands {
  return {
    async startJupyter(node, signal, roster) {
      let startedMs = Number.NEGATIVE_INFINITY;
      for (;;) {
        const reply = await control(pool, node, roster === undefined ? 'serve' : `serve ${encodeRoster(node, roster)}`, signal);
        if (reply !== null && reply !== '') {
          const status = await checkLogin(node, signal);
          if (status === 200) return;
          // A Jupyter that loaded a corrupt configuration never recovers.
          if ((await credentials.repair(node, signal)) || status !== null || reply !== 'serving') await stopJupyter(pool, node, signal);
        }
        signal.throwIfAborted();
        if (performance.now() - startedMs >= restartEveryMs) {
          await pool.run(node, 'starting Jupyter', script('jupyter-service', 'up'), signal);
          startedMs = performance.now();
        }
        // The next attempt reports a cancellation.
        await delay(pollEveryMs, undefined, { signal }).catch(() => undefined);
      }
    },

    async sendRoster(node, roster, signal) {
      const reply = await control(pool, node, `roster ${encodeRoster(node, roster)}`, signal);
      if (reply !== 'ok') throw new RegentError('REGENT_NODE_FAILED', printable(reply ?? '') || 'Jupyter is not running');
    },

    stopJupyter: (node, signal) => stopJupyter(pool, node, signal),

    async probeJupyter(node, signal) {
      if ((await checkLogin(node, signal)) === 200) return 'responsive';
      if ((await jupyterMode(pool, node, signal)) === 'warm') return 'down';
      const status = await pool.run(node, 'checking Jupyter', script('jupyter-service', 'status'), signal);
      return status.startsWith('down:') ? 'down' : 'unresponsive';
    },

    isStandbyReady: async (node, signal) => (await jupyterMode(pool, node, signal, stretch(controlTimeoutMs))) === 'warm',

    async diagnoseJupyter(node, signal) {
      const connection = await pool.connection(node, signal);
      const storage = await connection.run(script('probe-storage', 'timeout', String(storageTimeoutS)), { signal });
      if (storage.exitCode !== 0) return { isStorage: true, reason: lastLine(storage.stderr) || 'it does not answer in time' };
      const { stdout } = await connection.run(script('jupyter-log'), { signal });
      const [exit = '', ...log] = stdout.split('\n');
      return { isStorage: false, reason: printable(summarizeFailure(log.join('\n'), parseDeath(exit)), 400) };
    },
  };
}

function parseDeath(line: string): Death | null {
  const death = tryJson(line) as Partial<Death> | null | undefined;
  return death == null ? null : { exitCode: death.exitCode ?? null, signal: death.signal ?? null };
}
