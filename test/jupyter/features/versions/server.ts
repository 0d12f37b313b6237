/** One container of the node image that serves Jupyter below a base URL, with an operator's login. */
import assert from 'node:assert/strict';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { grantLogin } from '../../../../src/adapters/ssh/operator-login.ts';
import type { Login } from '../../../../src/operations/ssh/login.ts';
import { openNotebookShell } from '../../../contract/ports/notebook-shell.ts';
import type { NodeRoot, RealNode } from '../../../contract/ports/real-node.ts';

const address = '127.61.0.1';
export const baseUrl = `http://${address}:8888/team/`;

export interface Server {
  readonly share: string;
  readonly login: Login;
  readonly container: RealNode;
  read(path: string): string;
  kill(): Promise<void>;
}

export async function startServer(root: NodeRoot, share: string): Promise<Server> {
  chmodSync(share, 0o755);
  const { shell, authority, daemonKey } = await openNotebookShell({ jupyterToken: 'token', baseUrl: new URL(baseUrl).pathname });
  const node = { taskId: 'contract-s0-g1-i1', address };
  const container = root.start(daemonKey, node.taskId, share);
  const never = new AbortController().signal;
  await shell.provision(node, { expectedFingerprint: null, keepsJupyter: false }, never);
  await shell.startJupyter(node, never);
  return {
    share,
    container,
    login: { user: 'regent', address, authorize: async (key) => grantLogin(authority, key, 'regent') },
    read: (path) => readFileSync(join(share, 'notebooks', path), 'utf8'),
    kill: () => container.end().then(() => shell.close()),
  };
}

export async function contents<T>(method: string, path: string, body?: object): Promise<T> {
  const response = await fetch(`${baseUrl}api/contents/${path.split('/').map(encodeURIComponent).join('/')}`, {
    method,
    headers: { authorization: 'token token', connection: 'close' },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
  return JSON.parse(text || 'null') as T;
}

export async function save(path: string, ...texts: readonly string[]): Promise<void> {
  for (const content of texts) await contents('PUT', path, { type: 'file', format: 'text', content });
}
