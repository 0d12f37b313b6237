/** Jupyter with the image's packages, but without Regent's code or configuration. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { until } from '../../../support/deadline.ts';
import { freePort } from '../../../support/free-ports.ts';
import { provideTestEnvironment } from '../../../support/python/environment.ts';
import { token } from '../kernels/fleet.ts';

/** @param gateway the `HOST:PORT` of the server that runs its kernels, through Jupyter's GatewayClient */
export async function startStock(cleanup: AsyncDisposableStack, gateway?: string): Promise<{ host: string; root: string }> {
  const [python, port] = await Promise.all([provideTestEnvironment(), freePort()]);
  const home = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'regent-stock-'))).path;
  const [root, host] = [join(home, 'root'), `127.0.0.1:${port}`];
  mkdirSync(root);
  const options = [`--port=${port}`, '--ip=127.0.0.1', '--allow-root', `--IdentityProvider.token=${token}`];
  if (gateway !== undefined) options.push(`--gateway-url=http://${gateway}`, `--GatewayClient.auth_token=${token}`);
  const folders = { HOME: home, JUPYTER_RUNTIME_DIR: join(home, 'runtime'), JUPYTER_CONFIG_DIR: join(home, 'config') };
  const env = { ...folders, PATH: `${dirname(python)}:/usr/bin:/bin`, LANG: 'C.UTF-8', SHELL: '/bin/bash' };
  const server = spawn(python, ['-m', 'jupyter_server', ...options], { cwd: root, env, stdio: 'ignore' });
  const exit = once(server, 'exit');
  // A graceful exit would wait for the gateway. Kernels exit with their parent.
  cleanup.defer(async () => {
    server.kill('SIGKILL');
    await exit;
  });
  await until('stock Jupyter responds', () => fetch(`http://${host}/api`).catch(() => null), 90_000, 200);
  return { host, root };
}
