/** The gateway's pages in Chromium. `REGENT_PICTURES=1` saves the manual's screenshot. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { password } from '../../../jupyter/features/users/client.ts';
import { startNginx } from '../../../jupyter/features/users/nginx.ts';
import { clickInMail, logIn, newPage, openOfflineBrowser } from '../../../jupyter/features/users/pages.ts';
import { startOidcProvider } from '../../../jupyter/features/users/providers.ts';
import type { World } from '../../../jupyter/features/users/world.ts';
import { until } from '../../../support/deadline.ts';
import { savePicture } from '../../../support/pictures.ts';
import { recipe, type Internet } from './internet.ts';
import { keycloakFolder, startKeycloak } from './keycloak.ts';
import { roleOf } from './scripted-provider.ts';

async function createToken(page: Page, name: string): Promise<string> {
  await page.getByLabel('Token name').fill(name);
  await page.getByRole('button', { name: 'Create token' }).click();
  return page.locator('code').innerText();
}

/** Clicks a button twice. The pause lets the gateway act on the first click, whose response arrives only after the second. */
async function clickTwice(page: Page, name: string): Promise<void> {
  const { x, y } = (await page.getByRole('button', { name }).boundingBox()) ?? assert.fail(name);
  const network = await page.context().newCDPSession(page);
  const delayResponses = (latency: number) =>
    network.send('Network.emulateNetworkConditions', { offline: false, latency, downloadThroughput: -1, uploadThroughput: -1 });
  await network.send('Network.enable');
  await delayResponses(1_000);
  const loaded = page.waitForEvent('load');
  await page.mouse.click(x + 5, y + 5);
  await delay(250);
  await page.mouse.click(x + 5, y + 5);
  await loaded;
  await delayResponses(0);
}

export function browserTests(world: World, internet: Internet): void {
  let browser: Browser;
  before(async () => void (browser = await openOfflineBrowser(`MAP sso.example.org 127.0.0.1:${internet.port}`, 'MAP lab.test 127.0.0.1')));
  after(() => browser.close());
  /** Browsers treat this origin as insecure: they send it no Sec-Fetch headers, and give it no clipboard API. */
  const insecureUrl = (): string => world.url.replace('127.0.0.1', 'lab.test');

  async function beginSignOn(url: string): Promise<Page> {
    const page = await newPage(browser);
    await page.goto(`${url}login/account`);
    await page.getByRole('link', { name: 'Log in with single sign-on' }).click();
    return page;
  }

  test('a user signs on through nginx at oidc-provider behind a proxy, and loses access when disabled there', async () => {
    using nginx = await startNginx(world);
    const issuer = 'https://sso.example.org';
    const provider = await startOidcProvider([`${nginx.url}login/callback`], async (create) => {
      internet.handler = create(issuer);
      return { issuer, close: () => {} };
    });
    await internet.configure({ oidcIssuer: issuer, oidcEditors: ['group:staff'], oidcRecheck: '1s' });
    const page = await beginSignOn(nginx.url);
    await provider.signIn(page, 'ada@example.org');
    const script = world.nobody().withToken(await createToken(page, 'script'));
    assert.match((await page.context().cookies(nginx.url))[0]?.name ?? '', /^__Secure-regent-login-session/);
    const seen = new Set<unknown>();
    await until(
      'two checks have passed',
      async () => seen.add((await world.accounts.change()).accounts[0]?.sso?.grant?.refreshToken).size > 2,
    );
    assert.equal(await roleOf(script), 'editor');
    provider.disabled.add('ada@example.org');
    await until('the token is refused', async () => (await roleOf(script)) === null);
    await page.context().close();
  });

  if (keycloakFolder !== undefined)
    test("the manual's recipe works with Keycloak, which also ends a membership and an account", async () => {
      using nginx = await startNginx(world);
      await using keycloak = await startKeycloak(internet, `${nginx.url}login/callback`);
      await internet.configure({ ...recipe('Keycloak'), oidcRecheck: '4s' });
      const page = await beginSignOn(nginx.url);
      await page.locator('#username').fill('bob');
      await page.locator('#password').fill(password);
      await page.keyboard.press('Enter');
      const script = world.nobody().withToken(await createToken(page, 'script'));
      assert.equal(await roleOf(script), 'editor');
      await keycloak.leaveGroup();
      await until('the user is a viewer', async () => (await roleOf(script)) === 'viewer', 60_000, 250);
      await keycloak.disable();
      await until('the token is refused', async () => (await roleOf(script)) === null, 60_000, 250);
      await world.event('user.changed', /suspended.*invalid_grant/);
      await page.context().close();
    });

  test('a link in a mail opens a report or a file for a logged-in user, and anything else needs a click', async () => {
    await world.startDaemon();
    await world.user('reader', 'viewer');
    for (const url of [world.url, insecureUrl()]) {
      const page = await newPage(browser);
      const shows = (path: string) => page.getByText(`"role":"viewer"},"url":"${world.base}${path}"`).waitFor();
      await clickInMail(page, `${url}reports/daily`);
      await logIn(page, 'reader');
      await shows('reports/daily');
      for (const path of ['reports/a%20b/7', 'files/a.csv?_xsrf=1', 'lab/tree/a.ipynb']) {
        await clickInMail(page, url + path);
        await shows(path);
      }
      for (const path of ['proxy/8000/delete', 'lab?reset']) {
        await clickInMail(page, url + path);
        await page.getByRole('heading', { name: 'Log in' }).waitFor();
      }
      await page.context().close();
    }
  });

  test('a double click acts once and shows its result, and a reload repeats nothing', async () => {
    const page = await newPage(browser);
    page.setDefaultTimeout(20_000);
    let posts = 0;
    page.on('request', (request) => {
      if (request.method() === 'POST') posts += 1;
    });
    await page.goto(await world.invite('hasty'));
    await page.getByLabel('Password').fill(password);
    await clickTwice(page, 'Set password');
    await page.getByText('"username":"hasty"').waitFor();

    await page.goto(`${world.url}login/account`);
    await page.getByLabel('Token name').fill('script');
    await clickTwice(page, 'Create token');
    const script = world.nobody().withToken(await page.locator('code').innerText());
    await page.reload();
    assert.equal(await page.locator('.notice').count(), 0);
    // This is the second half of a double click that has begun on the previous page.
    await page.getByRole('button', { name: 'Revoke script' }).hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });

    await page.getByRole('link', { name: 'Change password' }).click();
    await page.getByLabel('Current password').fill(password);
    await page.getByLabel('New password').fill('a different phrase');
    await clickTwice(page, 'Change password');
    await page.getByRole('heading', { name: 'Password changed' }).waitFor();
    await page.reload();
    assert.deepEqual([await page.locator('.notice').count(), posts, await script.name()], [0, 3, 'hasty']);
    await page.context().close();
  });

  test('a refused form keeps its values, and changes nothing for a user who has logged in since', async () => {
    for (const name of ['careful', 'successor']) await world.user(name);
    const page = await newPage(browser);
    page.setDefaultTimeout(20_000);
    await page.goto(`${world.url}login/account`);
    await page.getByLabel('Name').fill('careful');
    await page.getByLabel('Password').fill('mistyped');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').waitFor();
    await page.getByLabel('Password').fill(password);
    await page.keyboard.press('Enter');

    const values = { 'Token name': '"><b>', 'Days until it expires': '7' };
    for (const [label, value] of Object.entries(values)) await page.getByLabel(label).fill(value);
    await page.getByLabel('Role').selectOption('viewer');
    await page.getByRole('button', { name: 'Create token' }).click();
    await page.getByText('A name has at most').waitFor();
    for (const [label, value] of Object.entries({ ...values, Role: 'viewer' }))
      assert.equal(await page.getByLabel(label).inputValue(), value);

    await page.request.post(`${world.url}login`, { form: { name: 'successor', password } });
    await page.getByLabel('Token name').fill('script');
    await page.keyboard.press('Enter');
    await page.getByText('Nothing was changed, because successor has logged in').waitFor();
    assert.equal(await page.getByRole('row').count(), 0);
    await page.context().close();
  });

  test('the pages name the cluster, a button copies the token, and a form changes the password', async () => {
    const invitation = await world.invite('alice');
    const page = await newPage(browser);
    await page.setViewportSize({ width: 720, height: 850 });
    await page.goto(invitation);
    assert.equal(await page.title(), 'Set your password · team');
    assert.equal((await world.nobody().accept(invitation)).status, 303);
    for (const [name, url] of Object.entries({ 'VS Code': world.url, script: insecureUrl() })) {
      await page.goto(`${url}login/account`);
      assert.equal(await page.title(), 'Log in · team');
      await logIn(page, 'alice');
      const token = await createToken(page, name);
      assert.match(await page.getByRole('row', { name }).innerText(), /\t\w{3} [1-9]\d? \w{3} \d{4}, \d\d:\d\d UTC\t/);
      if (url === world.url) await savePicture(page, 'account');
      await page.getByRole('button', { name: 'Copy' }).click();
      await page.getByRole('button', { name: 'Copied' }).waitFor();
      await page.getByLabel('Token name').press('Control+v');
      assert.equal(await page.getByLabel('Token name').inputValue(), token);
    }
    await page.getByRole('link', { name: 'Change password' }).click();
    await page.getByLabel('Current password').fill(password);
    await page.getByLabel('New password').fill('a different phrase');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Password changed' }).waitFor();
    await page.context().close();
  });
}
