/** Logins on a real cluster. logins.test.ts has the attacks that need none. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { ApiClient } from '../../../src/api/client.ts';
import { getTokens } from '../../../src/api/routes/access.ts';
import { jobRoutes } from '../../../src/api/routes/jobs.ts';
import { readClusterFiles, socketPath } from '../../../src/modes/local/access/cluster-files.ts';
import { servicesFolder } from '../../../src/modes/local/description.ts';
import { servicePid } from '../../../src/modes/local/host/services.ts';
import { command } from '../../../src/util/process.ts';
import { Client } from '../../jupyter/features/users/client.ts';
import { assertCellRuns, assertKernelOutlivesSession, newPage, openOfflineBrowser, signOn } from '../../jupyter/features/users/pages.ts';
import { clientId, clientSecret, startOidcProvider } from '../../jupyter/features/users/providers.ts';
import { until } from '../../support/deadline.ts';
import { notebookOf } from '../../support/job-notebooks.ts';
import { slow } from '../../support/tags.ts';
import { healthy, listen, name, regent, scratch, tryRegent } from '../rig/test-cluster.ts';

const url = `http://${listen}/`;
const provider = await startOidcProvider([`${url}login/callback`]);
const secretFile = join(scratch, 'oidc-secret');
writeFileSync(secretFile, clientSecret, { mode: 0o600 });

const sso = { issuer: provider.issuer, 'client-id': clientId, 'secret-file': secretFile, editors: '@example.org' };
export const loginOptions = ['--logins', ...Object.entries(sso).map(([flag, value]) => `--oidc-${flag}=${value}`)];

const api = new ApiClient({ socket: socketPath(name) });
const stranger = (): Client => new Client(Number(listen.split(':')[1]));
const jupyterToken = async (): Promise<string> => (await api.call(getTokens, undefined)).jupyter;

async function addUser(user: string): Promise<Client> {
  const client = stranger();
  await client.accept(JSON.parse(await regent('users', 'add', user, '--role', 'editor', '--json')).invitation.url);
  return client;
}

export function loginTests(): void {
  let browser: Browser;
  before(async () => void (browser = await openOfflineBrowser()));
  after(async () => {
    provider.close();
    await browser.close();
  });

  test('a user signs on, runs a cell, goes on after a new login key and a killed leader, and is locked out by a removal', async () => {
    const page = await newPage(browser);
    await signOn(page, url, provider, 'Ada@example.org');
    await assertCellRuns(page);
    await assertKernelOutlivesSession(
      page,
      () => regent('rotate', '--login-key'),
      async (tab) => {
        await tab.getByRole('link', { name: 'Log in with single sign-on' }).click();
        // The provider knows the user, but asks again before it grants offline access.
        await tab.getByRole('button', { name: 'Continue' }).click();
      },
    );
    const { containers, leader } = await healthy();
    const killed = containers.find(({ taskId }) => taskId === leader)?.containerId ?? assert.fail();
    await command('docker', ['-H', readClusterFiles(name).cluster.dockerHost, 'kill', killed]);
    await assertCellRuns(page);
    assert.equal(
      await stranger()
        .withToken(await jupyterToken())
        .name(),
      null,
    );

    const statusOfPage = async (): Promise<number> => (await page.request.get(`${url}api/me`)).status();
    assert.equal(await statusOfPage(), 200, 'the control');
    const xsrf = (await page.context().cookies()).find((cookie) => cookie.name === '_xsrf')?.value ?? '';
    const headers = { 'X-XSRFToken': xsrf, origin: new URL(url).origin };
    await page.request.put(`${url}api/contents/daily.ipynb`, { headers, data: { type: 'notebook', content: notebookOf('pass') } });
    const job = { notebook: 'daily.ipynb', schedule: '0 0 29 2 *', owner: 'another' };
    const added = await page.request.post(`${url}api/regent/jobs/add`, { headers, data: job });
    assert.equal((await added.json()).job?.owner, 'ada@example.org', await added.text());
    const started = await page.request.post(`${url}api/regent/jobs/run`, { headers, data: { job: 'daily', requestedBy: 'another' } });
    assert.equal((await started.json()).run?.requestedBy, 'ada@example.org', await started.text());
    assert.match(await regent('users', 'remove', 'ADA@example.org'), /Removed ada@example.org\.\nPaused the job "daily"/);
    assert.ok((await api.call(jobRoutes.show, { job: 'daily' })).job.isPaused);
    assert.equal(await statusOfPage(), 403);
    await page.context().close();
    const { decisions } = await healthy([killed]);
    assert.ok(decisions.some(({ code }) => code === 'login.accepted'));
  });

  test("Regent's own commands work, and `token` says what to use instead", slow, async () => {
    await regent('verify');
    const { exitCode, stdout, stderr } = await tryRegent('token');
    assert.deepEqual([exitCode, stdout], [1, '']);
    assert.match(stderr, /users .*add.*login\/account/);
    assert.match((await tryRegent('doctor', '--no-trial')).stdout, new RegExp(`ok +sso .*${url}login/callback`));
    assert.partialDeepStrictEqual(JSON.parse(await regent('up', '--json')), { token: null, jupyterUrl: `${url}lab` });
    const bea = await addUser('bea');
    for (const text of ['first', 'second']) await bea.save('notes.txt', text);
    assert.match(await regent('versions', 'list', 'notes.txt'), /save .* bea +notes\.txt/);
    await regent('rotate', '--token');
    assert.equal(await bea.name(), null);
    await bea.logIn('bea');
    assert.equal(await bea.name(), 'bea');
  });

  test('sessions and passwords work while the infra etcd is frozen', slow, async () => {
    const cleo = await addUser('cleo');
    const pid = servicePid(servicesFolder(readClusterFiles(name).cluster), 'infra-etcd') ?? assert.fail();
    const inFailsafe = async (): Promise<boolean> => /failsafe mode started/.test(await regent('logs', 'gateway'));
    process.kill(pid, 'SIGSTOP');
    try {
      await until('the gateway has lost its lease', inFailsafe, 30_000, 500);
      const later = stranger();
      await later.logIn('cleo');
      assert.deepEqual([await cleo.name(), await later.name()], ['cleo', 'cleo']);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await healthy();
  });

  test('a restore brings the accounts back with a warning, and turning logins off replaces the token', slow, async () => {
    const dora = await addUser('dora');
    const repository = ['--repository', join(scratch, 'backups'), '--password-file', secretFile];
    await regent('backup', ...repository);
    await regent('users', 'remove', 'dora');
    await regent('down', '--purge', '--force');
    const { exitCode, stdout, stderr } = await tryRegent('restore', ...repository);
    rmSync(join(scratch, 'backups'), { recursive: true });
    assert.equal(exitCode, 0, stderr);
    assert.match(stderr, /users who were removed after this backup return/);
    assert.doesNotMatch(stdout, /lab\?token=/);
    assert.equal(await dora.name(), 'dora');

    const known = await jupyterToken();
    await regent('down');
    const { token } = JSON.parse(await regent('up', '--no-logins', '--json'));
    assert.deepEqual([await stranger().withToken(known).name(), await dora.name()], [null, null]);
    assert.notEqual(await stranger().withToken(token).name(), null);
  });
}
