/** nginx with TLS, and the configuration that the manual gives. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeCertificate } from '../../../../src/adapters/tls/own-certificate.ts';
import { ask } from '../../../contract/gateway/fixtures.ts';
import { start } from '../../../contract/servers.ts';
import { freePort } from '../../../support/free-ports.ts';
import { until } from '../../../support/deadline.ts';
import type { World } from './world.ts';

interface Nginx extends Disposable {
  readonly url: string;
  readonly port: number;
  readonly ca: Buffer;
}

export async function startNginx(world: World, gateway = world.gateway): Promise<Nginx> {
  const manual = readFileSync(join(import.meta.dirname, '../../../../docs/operations/tls-and-keys.md'), 'utf8');
  const location = /```nginx\n(.*?)```/s.exec(manual)?.[1] ?? assert.fail('the manual has no configuration');
  const folder = mkdtempSync(join(world.folder, 'nginx-'));
  const { authority, cert, key } = makeCertificate(folder, 'nginx', ['127.0.0.1']);
  const port = await freePort();
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`).join(' ');
  writeFileSync(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid pid; events {}
    http { access_log off; ${temporary} server { listen 127.0.0.1:${port} ssl; ssl_certificate ${cert}; ssl_certificate_key ${key};
    ${location.replace('/jupyter/', world.base).replace(':8888', `:${gateway.port}`)} } }`,
  );
  const { child, output } = start('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr']);
  const ca = readFileSync(authority);
  await until('nginx answers', () => ask(port, `${world.base}login`, { ca }).catch(() => null)).catch(() => assert.fail(output()));
  return { url: `https://127.0.0.1:${port}${world.base}`, port, ca, [Symbol.dispose]: () => void child.kill('SIGKILL') };
}
