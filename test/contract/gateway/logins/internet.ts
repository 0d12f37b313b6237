/** An HTTPS server on loopback that answers for the providers' hostnames. Only a proxy with a password leads to it under those names. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setDefaultCACertificates } from 'node:tls';
import { parse } from 'yaml';
import type { SsoSettings } from '../../../../src/adapters/oidc-settings.ts';
import { makeCertificate } from '../../../../src/adapters/tls/own-certificate.ts';
import { readSettings } from '../../../../src/domain/settings.ts';
import { clientId } from '../../../jupyter/features/users/providers.ts';
import type { World } from '../../../jupyter/features/users/world.ts';
import { listening } from '../../servers.ts';

const hosts = ['accounts.google.com', 'login.microsoftonline.com', 'gitlab.com', 'sso.example.org', '127.0.0.1'];

/** Returns the settings that the manual gives under a heading. */
export function recipe(heading: string): SsoSettings {
  const manual = readFileSync(join(import.meta.dirname, '../../../../docs/operations/logins.md'), 'utf8');
  const text = new RegExp(`# ${heading}\\n.*?yaml\\n([^\`]*)`, 's').exec(manual)?.[1] ?? assert.fail(`no recipe for ${heading}`);
  const values = Object.fromEntries(Object.entries(parse(text)).map(([flag, value]) => [flag, String(value)]));
  return Object.fromEntries(Object.entries(readSettings([{ place: String, values }])).filter(([key]) => key.startsWith('oidc')));
}

export class Internet {
  handler: RequestListener = (_, response) => response.end();
  port = 0;
  proxyUrl = '';
  readonly #world: World;
  readonly #server = createSecureServer((request, response) => this.handler(request, response));
  readonly #proxy = createServer().on('connect', ({ headers }, client) => {
    if (headers['proxy-authorization'] !== `Basic ${btoa('site:p@ss')}`)
      return void client.on('error', () => {}).end('HTTP/1.1 407 Log in\r\n\r\n');
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(client, connect(this.port, '127.0.0.1'), client, () => client.destroy());
  });

  constructor(world: World) {
    this.#world = world;
  }

  /** This process, and the gateways that start later, trust the server's CA. */
  async start(): Promise<void> {
    const { authority, cert, key } = makeCertificate(join(this.#world.folder, 'internet'), 'internet', hosts);
    process.env['NODE_EXTRA_CA_CERTS'] = authority;
    setDefaultCACertificates([readFileSync(authority)]);
    this.#server.setSecureContext({ cert: readFileSync(cert), key: readFileSync(key) });
    this.port = await listening(this.#server);
    this.proxyUrl = `http://site:p%40ss@127.0.0.1:${await listening(this.#proxy)}`;
  }

  /** Gives the cluster these settings, this proxy and no accounts. Resolves to the complete settings. */
  async configure(given: SsoSettings): Promise<SsoSettings> {
    const world = this.#world;
    const settings = {
      egressProxy: this.proxyUrl,
      ...given,
      logins: true,
      oidcClientId: clientId,
      oidcSecretFile: join(world.folder, 'secret'),
    };
    await world.accounts.change((all) => ({ ...all, accounts: [], removed: [] }));
    await world.startDaemon(settings);
    world.events.length = 0;
    return settings;
  }

  close(): void {
    for (const server of [this.#server, this.#proxy]) server.close().closeAllConnections();
  }
}
