/** The outside world of the egress tests. In the test's namespaces every address is local, so a failing guard reaches only these servers. */
import { once } from 'node:events';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { createServer, request as httpRequest, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { issueCertificate, makeTlsAuthority } from '../../../src/adapters/tls/authority.ts';

const hosts = [
  '203.0.113.1 index.test git.test data.test other.test git1',
  '10.1.2.3 mirror.test',
  '127.0.0.1 localhost loopback.test',
  '169.254.169.254 metadata.test',
  '198.51.100.1 host.test',
  '198.51.100.2 control.test',
  '10.60.0.9 pool.test',
  '203.0.113.1 mixed.test',
  '127.0.0.1 mixed.test',
];

/** Runs in the new namespaces. An empty /run hides the sockets of this machine's resolvers. */
export const prepareNamespaces = [
  'ip route add local default dev lo',
  'ip address add 198.51.100.1/32 dev lo',
  'mount -t tmpfs egress /run',
  `printf '${hosts.join('\\n')}\\n' > /run/hosts`,
  'echo "hosts: files" > /run/nsswitch.conf',
  'chmod 644 /run/hosts /run/nsswitch.conf',
  'mount --bind /run/hosts /etc/hosts',
  'mount --bind /run/nsswitch.conf /etc/nsswitch.conf',
].join(' && ');

export const siteProxy = 'http://me:p%40ss@127.0.0.1:8080';

/** Serves the folder on ports 80 and 443 of every address, and runs a site's proxy. */
export async function startSite(folder: string) {
  const seen = { connections: 0, proxied: [] as string[] };
  const serve: RequestListener = (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://site');
    const file = join(folder, pathname, pathname.endsWith('/') ? 'index.html' : '');
    if (pathname === '/echo') request.pipe(response);
    else if (pathname === '/endless') response.write('started\n');
    else if (pathname === '/redirect') response.writeHead(302, { location: searchParams.get('to') ?? '' }).end();
    else if (existsSync(file) && statSync(file).isFile()) response.setHeader('content-type', 'text/html').end(readFileSync(file));
    else response.writeHead(404).end();
  };
  const authority = makeTlsAuthority('egress test');
  const names = ['index.test', 'git.test', 'data.test', 'other.test', 'mirror.test', 'remote.test'];
  const { certificate: cert, privateKey: key } = issueCertificate(authority, { subject: 'site', names, uses: ['server'] });
  const web = [createServer(serve).listen(80), createTlsServer({ cert, key }, serve).listen(443)];
  for (const server of web) server.on('connection', () => (seen.connections += 1));

  const proxy = createServer().listen(8080, '127.0.0.1');
  const admits = (url = '', authorization = ''): boolean => {
    seen.proxied.push(url);
    return authorization === `Basic ${btoa('me:p@ss')}` && !url.includes('other.test');
  };
  proxy.on('request', ({ url = '', headers }, response) => {
    if (admits(url, headers['proxy-authorization'])) httpRequest({ host: '127.0.0.1', path: url }, (answer) => answer.pipe(response)).end();
    else response.writeHead(403).end();
  });
  proxy.on('connect', ({ url, headers }, client) => {
    client.on('error', () => undefined);
    if (!admits(url, headers['proxy-authorization'])) return void client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    client.pipe(connect(443, '127.0.0.1').on('error', () => undefined)).pipe(client);
  });
  const servers = [...web, proxy];
  await Promise.all(servers.map((server) => once(server, 'listening')));
  return { seen, authority: authority.certificate, close: () => servers.forEach((server) => server.close().closeAllConnections()) };
}
