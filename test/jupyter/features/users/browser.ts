/** Logins in Chromium. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { until } from '../../../support/deadline.ts';
import { slow } from '../../../support/tags.ts';
import { password } from './client.ts';
import { startGlewlwyd } from './glewlwyd.ts';
import { startNginx } from './nginx.ts';
import { assertCellRuns, assertKernelOutlivesSession, clickInMail, logIn, newPage, openOfflineBrowser, signOn } from './pages.ts';
import { startOidcProvider } from './providers.ts';
import type { World } from './world.ts';

async function assertAccessible(page: Page): Promise<void> {
  await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  assert.deepEqual(await page.evaluate('axe.run().then(({ violations }) => violations.map(({ id }) => id))'), [], page.url());
}

export function browserTests(world: World): void {
  let browser: Browser;
  before(async () => void (browser = await openOfflineBrowser()));
  after(() => browser.close());

  test('a viewer sets a password, reads results, and is offered nothing that fails', async () => {
    const outputs = [{ output_type: 'stream', name: 'stdout', text: 'the result\n' }];
    const cells = [{ cell_type: 'code', id: 'a', metadata: {}, source: 'compute()', execution_count: 1, outputs }];
    const metadata = { kernelspec: { name: 'python3', display_name: 'Python 3', language: 'python' } };
    const content = { cells, metadata, nbformat: 4, nbformat_minor: 5 };
    await (await world.user('writer')).json('PUT', 'api/contents/report.ipynb', { type: 'notebook', content });

    const page = await newPage(browser);
    const refused: string[] = [];
    page.on('response', (response) => {
      if (response.status() === 403) refused.push(`${response.request().method()} ${response.url()}`);
    });
    await page.goto(await world.invite('vera', 'viewer'));
    await assertAccessible(page);
    await page.getByLabel('Password').fill(password);
    await page.getByRole('button', { name: 'Set password' }).click();
    await page.getByText('There are no reports yet').waitFor();
    await page.getByRole('link', { name: 'Open JupyterLab' }).click();
    await page.getByRole('link', { name: 'vera (viewer)' }).waitFor();
    const item = page.locator('.jp-DirListing-item', { hasText: 'report.ipynb' });
    await item.dblclick();
    await page.locator('.jp-OutputArea-output').getByText('the result').waitFor();
    const source = page.locator('.jp-Cell .cm-content');
    await source.click();
    await page.keyboard.type('edited');
    for (const keys of ['Control+Enter', 'Control+s', 'Escape', 'd', 'd']) await page.keyboard.press(keys);
    assert.equal(await source.innerText(), 'compute()');

    const offered = (): Promise<string[]> =>
      page.locator('[data-command]:visible').evaluateAll((all) => all.map((each) => each.getAttribute('data-command') ?? ''));
    assert.deepEqual(await offered(), ['filebrowser:refresh', 'filebrowser:toggle-file-filter']);
    await item.click({ button: 'right' });
    assert.doesNotMatch(String(await offered()), /delete|rename|cut|paste|duplicate|new|shutdown|versions/);
    const [download] = await Promise.all([page.waitForEvent('download'), page.locator('[data-command="filebrowser:download"]').click()]);
    assert.match(readFileSync(await download.path(), 'utf8'), /the result/);
    assert.equal(await page.locator('.jp-Dialog').count(), 0);
    assert.equal(await page.getByTitle('Upload Files').isVisible(), false);
    assert.deepEqual(refused, []);

    await page.goto(`${world.url}login/account`);
    await page.getByLabel('Token name').fill('reports');
    await page.getByRole('button', { name: 'Create token' }).click();
    const token = await page.locator('code').innerText();
    assert.equal(await world.nobody().withToken(token).name(), 'vera');
    await assertAccessible(page);
    await page.getByRole('link', { name: 'Log out' }).click();
    await page.getByLabel('Name').fill('Vera');
    await assertAccessible(page);
    await page.getByLabel('Password').fill(password);
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'Open JupyterLab' }).click();
    await page.getByRole('link', { name: 'vera (viewer)' }).waitFor();
    await world.regent('users', 'remove', 'vera');
    await page.getByText('Your session has ended').waitFor();
    await page.context().close();
  });

  test("through nginx, a viewer gets the file behind a colleague's download link, but no embedding page does", async (t) => {
    const gateway = await world.addGateway({ args: ['--trusted-proxy', '127.0.0.1'] });
    t.after(() => (gateway.program.child.kill('SIGTERM'), gateway.program.ended));
    using nginx = await startNginx(world, gateway);
    await (await world.user('sender')).save('figures.bin', 'the figures');
    const viewer = await world.user('receiver', 'viewer');
    const path = 'files/figures.bin?_xsrf=2%7C00000000%7C1234%7C1';
    const page = await newPage(browser);
    await page.goto(`${nginx.url}login/account`);
    await logIn(page, 'receiver');
    await page.getByRole('heading', { name: 'Account' }).waitFor();
    // Playwright rejects a navigation that becomes a download.
    for (const open of [() => page.goto(nginx.url + path).catch(() => null), () => clickInMail(page, nginx.url + path)]) {
      const [download] = await Promise.all([page.waitForEvent('download'), open()]);
      assert.equal(readFileSync(await download.path(), 'utf8'), 'the figures');
    }
    const statusOf = async (mode: string, dest: string) =>
      (await viewer.get(path, { 'sec-fetch-mode': mode, 'sec-fetch-dest': dest })).status;
    assert.deepEqual(
      [await statusOf('navigate', 'document'), await statusOf('navigate', 'iframe'), await statusOf('no-cors', 'script')],
      [200, 403, 403],
    );
    await page.context().close();
  });

  test('after a session has ended and the user has logged in again, the page goes on with its kernel', async () => {
    await world.user('returner');
    const page = await newPage(browser);
    await page.goto(`${world.url}lab/tree/Welcome.ipynb`);
    await logIn(page, 'returner');
    await assertCellRuns(page);
    await assertKernelOutlivesSession(
      page,
      () => page.request.get(`${world.url}logout`),
      (tab) => logIn(tab, 'returner'),
    );
    await page.context().close();
  });

  test('after a logout, Back leads to the login page from the reports and from a file', async () => {
    await (await world.user('leaver')).save('figures.txt', 'the figures');
    const page = await newPage(browser);
    page.setDefaultTimeout(30_000);
    await page.goto(`${world.url}login/account`);
    await logIn(page, 'leaver');
    await page.getByRole('heading', { name: 'Account' }).waitFor();
    for (const path of ['reports', 'files/figures.txt', 'login/account']) assert.equal((await page.goto(world.url + path))?.status(), 200);
    await page.getByRole('link', { name: 'Log out' }).click();
    await page.getByRole('heading', { name: 'Log in' }).waitFor();
    for (const path of ['login/account', 'files/figures.txt', 'reports']) {
      await page.goBack();
      await page.getByRole('heading', { name: 'Log in' }).waitFor();
      assert.equal(new URL(page.url()).searchParams.get('next'), world.base + path);
    }
    await page.context().close();
  });

  test('an open page shows who is logged in now, and advises no reload', async () => {
    await Promise.all([world.user('opener'), world.user('colleague'), world.user('onlooker', 'viewer')]);
    const page = await newPage(browser);
    page.setDefaultTimeout(60_000);
    const switchTo = (name: string) => page.request.post(`${world.url}login`, { form: { name, password }, maxRedirects: 0 });
    const [label, banner] = [page.locator('#regent-user'), page.locator('#regent-logged-out')];
    await switchTo('opener');
    await page.goto(`${world.url}lab`);
    await label.getByText('opener (editor)').waitFor();
    await page.request.get(`${world.url}logout`);
    await label.getByText('Logged out').waitFor();
    // The refused requests may have opened dialogs, behind which this one would wait.
    await page.locator('.regent-Status').dispatchEvent('click');
    const advice = page.getByText('Log in again in another tab');
    await until('the status bar gives its advice', async () => {
      if (!(await page.locator('.regent-StatusDetails').isVisible())) await page.keyboard.press('Escape');
      return advice.isVisible();
    });
    await page.keyboard.press('Escape');

    await switchTo('onlooker');
    await banner.getByText('You are now onlooker (viewer), and cannot save').waitFor();
    assert.equal(await label.innerText(), 'onlooker (viewer)');
    const [tab] = await Promise.all([page.context().waitForEvent('page'), banner.getByRole('link', { name: 'Log in' }).click()]);
    await logIn(tab, 'opener');
    await tab.getByRole('heading', { name: 'Account' }).waitFor();
    await tab.close();
    await banner.waitFor({ state: 'detached' });

    await switchTo('colleague');
    await banner.getByRole('button', { name: 'Dismiss' }).click();
    assert.deepEqual([await label.innerText(), await banner.count()], ['colleague (editor)', 0]);
    await page.context().close();
  });

  for (const [name, start] of Object.entries({ 'oidc-provider': startOidcProvider, Glewlwyd: startGlewlwyd }))
    test(`with ${name}: a user signs on, runs a cell, and goes on after the provider and the leader have died`, slow, async (t) => {
      const provider = await start([`${world.url}login/callback`]);
      t.after(() => provider.close());
      await world.useSso(provider.issuer, { oidcEditors: ['group:staff'] });
      const page = await newPage(browser);
      await signOn(page, world.url, provider, `${name}@Example.org`);
      await assertCellRuns(page);
      provider.close();
      await world.failOver();
      await assertCellRuns(page);
      await page.context().close();
    });
}
