/** OpenID Connect providers that others wrote, on loopback. Their host is `localhost`, so they are another site than 127.0.0.1. */
import { createServer, type RequestListener } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { installFixture } from '../../../fixtures/install.ts';
import { listening } from '../../../contract/servers.ts';

export const clientId = 'regent-test';
export const clientSecret = 'a_secret-with.signs';

export interface Provider {
  readonly issuer: string;
  /** Completes the provider's pages as a member of the group `staff`, with a verified email. */
  signIn(page: Page, email: string): Promise<void>;
  close(): void;
}

const load = (name: string) => import(pathToFileURL(createRequire(join(installFixture('oidc').folder, 'package.json')).resolve(name)).href);

async function serve(create: (issuer: string) => RequestListener): Promise<Omit<Provider, 'signIn'>> {
  const server = createServer().unref();
  const issuer = `http://localhost:${await listening(server)}`;
  server.on('request', create(issuer));
  return { issuer, close: () => server.close().closeAllConnections() };
}

/** It requires PKCE, and sends the email only from its userinfo endpoint. */
export async function startOidcProvider(
  redirectUrls: readonly string[],
  host = serve,
): Promise<Provider & { readonly disabled: Set<string> }> {
  const { default: OidcProvider } = await load('oidc-provider');
  const disabled = new Set<string>();
  const configuration = {
    clients: [
      {
        client_id: clientId,
        client_secret: clientSecret,
        redirect_uris: redirectUrls,
        grant_types: ['authorization_code', 'refresh_token'],
      },
    ],
    claims: { email: ['email', 'email_verified'], groups: ['groups'] },
    pkce: { required: () => true },
    rotateRefreshToken: true,
    findAccount: (_: unknown, id: string) =>
      disabled.has(id)
        ? undefined
        : {
            accountId: id,
            claims: () => ({ sub: id, email: id, email_verified: true, groups: ['staff'] }),
          },
  };
  return {
    disabled,
    ...(await host((issuer) => new OidcProvider(issuer, configuration).callback())),
    async signIn(page, email) {
      await page.locator('[name=login]').fill(email);
      await page.locator('[name=password]').fill('any');
      await page.getByRole('button', { name: 'Sign-in' }).click();
      await page.getByRole('button', { name: 'Continue' }).click();
    },
  };
}

export interface MockProvider extends Omit<Provider, 'signIn'> {
  /** They override the claims of the next ID tokens. */
  claims: Record<string, unknown>;
  /** Edits the next responses of the token endpoint. */
  tamper: (body: { id_token: string }) => void;
  isDown: boolean;
}

/** oauth2-mock-server approves every login at once, and signs any claims, also those that no honest provider would. */
export async function startMockProvider(): Promise<MockProvider> {
  const { OAuth2Issuer, OAuth2Service } = await load('oauth2-mock-server');
  const signer = new OAuth2Issuer();
  await signer.keys.generate('RS256');
  const service = new OAuth2Service(signer);
  const served = await serve((issuer) => {
    signer.url = issuer;
    return (request, response) => (provider.isDown ? request.socket.destroy() : service.requestHandler(request, response));
  });
  const provider: MockProvider = { ...served, claims: {}, tamper: () => {}, isDown: false };
  service.on('beforeTokenSigning', ({ payload }: { payload: object }) => Object.assign(payload, provider.claims));
  service.on('beforeUserinfo', ({ body }: { body: object }) => Object.assign(body, { sub: provider.claims['sub'] }));
  service.on('beforeResponse', ({ body }: { body: { id_token: string; refresh_token?: string } }) => {
    // A refresh would return the claims of whichever user signed on last.
    delete body.refresh_token;
    provider.tamper(body);
  });
  return provider;
}
