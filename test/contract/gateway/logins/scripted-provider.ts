/** A provider that signs the claims which a test gives it, under any issuer. Each of its refresh tokens works once. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import type { SsoSettings } from '../../../../src/adapters/oidc-settings.ts';
import type { Client } from '../../../jupyter/features/users/client.ts';
import { clientId } from '../../../jupyter/features/users/providers.ts';
import type { World } from '../../../jupyter/features/users/world.ts';
import type { Internet } from './internet.ts';

type Reply = readonly [status: number, body: object];

export interface Person {
  claims: Record<string, unknown>;
  /** Without it, the userinfo endpoint fails. */
  userinfo?: object | undefined;
  /** Replaces the response of the token endpoint. */
  reply?: ((grant: string) => Reply) | undefined;
}

const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

export class ScriptedProvider {
  metadata: object = {};
  settings: SsoSettings = {};
  /** The parameters of the last authorization request. */
  asked = new URLSearchParams();
  isDown = false;
  /** A scope that the client may not request. */
  refusedScope = '';
  /** The answer to a wrong client secret, if it is wrong. */
  clientError: Reply | undefined;
  /** Each round of the daemon's checks begins with a discovery. */
  discoveries = 0;
  readonly issued: string[] = [];
  readonly #grants = new Map<string, Person>();
  readonly #world: World;

  private constructor(world: World) {
    this.#world = world;
  }

  static async start(world: World, internet: Internet, settings: SsoSettings, metadata: object = {}): Promise<ScriptedProvider> {
    const provider = Object.assign(new ScriptedProvider(world), { settings, metadata });
    internet.handler = (request, response) =>
      void provider
        .#answer(request)
        .then(([status, body]) => response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body)));
    provider.settings = await internet.configure(settings);
    return provider;
  }

  async signOn(person: Person, client = this.#world.nobody()): Promise<Client> {
    let { location } = (await client.get('login/sso')).headers;
    for (let attempt = 1; attempt === 1 || location !== undefined; attempt += 1) {
      assert.ok(attempt <= 2, 'the gateway keeps returning to the provider');
      this.asked = new URL(location ?? assert.fail(this.#world.gateway.program.output().slice(-500))).searchParams;
      const isRefused = this.asked.get('scope')?.split(' ').includes(this.refusedScope);
      const result = isRefused === true ? 'error=invalid_scope' : `code=${this.#issue(person)}`;
      ({ location } = (await client.get(`login/callback?${result}&state=${this.asked.get('state')}`)).headers);
    }
    return client;
  }

  #issue(person: Person): string {
    const secret = randomUUID();
    this.#grants.set(secret, person);
    this.issued.push(secret);
    return secret;
  }

  async #answer(request: IncomingMessage): Promise<Reply> {
    const { url = '', headers } = request;
    const issuer = this.settings.oidcIssuer;
    const isDiscovery = url.includes('.well-known');
    if (isDiscovery) this.discoveries += 1;
    if (this.isDown) return [503, {}];
    if (isDiscovery) {
      const names = ['authorization_endpoint', 'token_endpoint', 'userinfo_endpoint', 'jwks_uri'];
      const endpoints = Object.fromEntries(names.map((name) => [name, new URL(`/${name}`, issuer).href]));
      return [200, { issuer, ...endpoints, scopes_supported: ['openid', 'email', 'profile', 'offline_access'], ...this.metadata }];
    }
    if (url === '/jwks_uri') return [200, { keys: [publicKey.export({ format: 'jwk' })] }];
    const form = new URLSearchParams(await text(request));
    const grant = form.get('code') ?? form.get('refresh_token') ?? headers.authorization?.slice('Bearer '.length) ?? '';
    if (url === '/token_endpoint' && this.clientError !== undefined) return this.clientError;
    const person = this.#grants.get(grant);
    if (person === undefined) return [400, { error: 'invalid_grant' }];
    const sub = person.claims['sub'] ?? person.claims['email'];
    if (url === '/userinfo_endpoint') return person.userinfo === undefined ? [500, {}] : [200, { sub, ...person.userinfo }];
    if (person.reply !== undefined) return person.reply(grant);
    this.#grants.delete(grant);
    const iat = Math.floor(Date.now() / 1_000);
    const claims = { iss: issuer, aud: clientId, sub, iat, exp: iat + 600, nonce: this.asked.get('nonce'), ...person.claims };
    const signed = `${encode({ alg: 'RS256' })}.${encode(claims)}`;
    const idToken = `${signed}.${sign('sha256', Buffer.from(signed), privateKey).toString('base64url')}`;
    const refresh = String(this.asked).includes('offline') && { refresh_token: this.#issue(person) };
    return [200, { token_type: 'Bearer', access_token: this.#issue(person), id_token: idToken, ...refresh }];
  }
}

/** Resolves to the role that the gateway gives this client; `null` if it refuses the client, or cuts the request because of a change. */
export async function roleOf(client: Client): Promise<string | null> {
  const answer = await client.get('api/me').catch(() => null);
  return answer === null || answer.status === 403 ? null : JSON.parse(answer.body).identity.role;
}
