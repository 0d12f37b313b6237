/** The health check of a container that a rollout has launched. */
import { setTimeout as delay } from 'node:timers/promises';
import { RegentError } from '../../domain/errors.ts';
import { summarizeFailure } from '../../domain/jupyter/last-words.ts';
import type { Node } from '../../ports/node-shell.ts';
import { jupyterMode } from './jupyter.ts';
import { printable } from './output.ts';
import type { ConnectionPool } from './pool.ts';
import { script } from './scripts.ts';

const pollEveryMs = 250;

export async function checkJupyter(pool: ConnectionPool, node: Node, signal: AbortSignal): Promise<void> {
  const supervise = (command: string): Promise<string> => pool.run(node, 'checking Jupyter', script('jupyter-service', command), signal);
  await supervise('up');
  while (!(await jupyterMode(pool, node, signal))) {
    await delay(pollEveryMs, undefined, { signal });
    if (!(await supervise('status')).startsWith('down:')) continue;
    const log = await pool.run(node, "reading Jupyter's log", script('jupyter-log'), signal);
    throw new RegentError('REGENT_NODE_FAILED', `Jupyter does not start: ${printable(summarizeFailure(log, null), 400)}`);
  }
  await pool.run(node, 'running a cell', script('check-kernel'), signal);
}
