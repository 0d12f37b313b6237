/**
 * Rotates the tokens, and waits until the routed Jupyter has dropped the old one. The write to the store is the commit point: afterwards
 * every daemon corrects a Jupyter that rejects the stored token, before it opens a route and at each health check.
 */
import type { TokenCommands } from '../adapters/ssh/jupyter-token.ts';
import { RegentError, errorMessageOf } from '../domain/errors.ts';
import { retry } from '../util/wait.ts';
import type { StoredNode } from './stored-nodes.ts';
import type { Tokens } from './tokens.ts';

export interface RevocationOptions {
  readonly tokens: Pick<Tokens, 'rotate'>;
  readonly shell: TokenCommands;
  readonly readNodes: () => Promise<readonly StoredNode[]>;
  readonly timeoutMs?: number;
}

const attemptMs = 5_000;
const retryMs = 250;

/** @throws {RegentError} `REGENT_ROTATION_PENDING` after the commit */
export async function revokeLogins({ tokens, shell, readNodes, timeoutMs = 30_000 }: RevocationOptions): Promise<void> {
  await tokens.rotate();
  await deliverToken({ shell, readNodes, timeoutMs });
}

/**
 * Installs the current token in the containers. Jupyter disconnects all clients when it loads a new one.
 * @throws {RegentError} `REGENT_ROTATION_PENDING` unless the routed Jupyter confirms it in time
 */
export async function deliverToken({ shell, readNodes, timeoutMs }: Required<Omit<RevocationOptions, 'tokens'>>): Promise<void> {
  const updated = new Set<string>();
  const update = async (node: StoredNode): Promise<void> => {
    try {
      await shell.applyToken(node, node.fingerprint, AbortSignal.timeout(attemptMs));
      updated.add(node.taskId);
    } catch (error) {
      // Only the routed container must confirm. Any other Jupyter gets the new token before it gets a route.
      if (node.isRouted) throw error;
    }
  };
  const updateAll = async (): Promise<unknown> => Promise.all((await readNodes()).filter(({ taskId }) => !updated.has(taskId)).map(update));
  await retry(updateAll, timeoutMs, retryMs).catch((cause: unknown) => {
    throw new RegentError(
      'REGENT_ROTATION_PENDING',
      `the new token is stored, but Jupyter has not confirmed it: ${errorMessageOf(cause)}`,
      {
        cause,
        next: 'The old token may work until the daemon reaches Jupyter. Check `./regent status`, then repeat the command.',
      },
    );
  });
}
