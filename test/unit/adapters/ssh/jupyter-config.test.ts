import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jupyterConfigFiles, jupyterFiles, type JupyterOptions } from '../../../../src/adapters/ssh/jupyter-config.ts';
import { node } from './scripted-pool.ts';

function serverApp(options: Partial<JupyterOptions>): Readonly<Record<string, unknown>> {
  const files = jupyterConfigFiles(node, { jupyterToken: 'token', cookieSecret: 'cookie', ...options });
  const { text } = files.find(({ path }) => path === jupyterFiles.config) ?? assert.fail();
  return (JSON.parse(text) as { ServerApp: Record<string, unknown> }).ServerApp;
}

test("by default, Jupyter accepts the gateway's host name at its root, and no other origin", () => {
  const { allow_remote_access, base_url, allow_origin_pat, allow_credentials } = serverApp({});
  assert.deepEqual([allow_remote_access, base_url, allow_origin_pat, allow_credentials], [true, undefined, undefined, undefined]);
});

test('a base URL is passed on, and allowed origins match literally and may send cookies', () => {
  const { base_url, allow_origin_pat, allow_credentials } = serverApp({ baseUrl: '/a/', allowedOrigins: ['https://a.test', 'http://b'] });
  const pattern = new RegExp(`^(${String(allow_origin_pat)})$`);
  assert.deepEqual([base_url, allow_credentials], ['/a/', true]);
  assert.deepEqual(
    ['https://a.test', 'http://b', 'https://a-test'].map((origin) => pattern.test(origin)),
    [true, true, false],
  );
});
