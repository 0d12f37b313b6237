/** `apply` with settings that the daemon and the gateway read as they start. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { steadyLoad } from '../../../../bench/steady-load.ts';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { Client, pathOf } from '../../../jupyter/features/users/client.ts';
import { clientId, clientSecret, startMockProvider, type MockProvider } from '../../../jupyter/features/users/providers.ts';
import { until } from '../../../support/deadline.ts';
import { startReceivers } from '../../../support/receivers.ts';
import { healthy, listen, regent, scratch } from '../test-cluster.ts';

export const newClient = (): Client => new Client(Number(listen.split(':')[1]));

export function privateFile(file: string, content: string): string {
  writeFileSync(join(scratch, file), content, { mode: 0o600 });
  return join(scratch, file);
}

/** Resolves to the number of requests that were made during the work, none of which may fail. */
export async function underLoad(token: string, work: () => Promise<unknown>): Promise<number> {
  const gateway = new GatewayClient(listen, undefined);
  const load = steadyLoad(gateway, token, 5);
  try {
    await work();
    const { requests, failures } = await load.stop();
    assert.deepEqual(failures, []);
    assert.ok(requests > 0);
    return requests;
  } finally {
    await load.stop();
    await gateway.close();
  }
}

async function signOn(provider: MockProvider, email: string): Promise<Client> {
  provider.claims = { sub: email, email, email_verified: true };
  const client = newClient();
  const { headers, body } = await client.get('login/sso');
  const approved = await fetch(headers.location ?? assert.fail(body), { redirect: 'manual' });
  await client.get(pathOf(approved.headers.get('location') ?? assert.fail(await approved.text())));
  return client;
}

/** Leaves the cluster with logins, and with a provider and destinations that no longer respond. */
export function settingsUnderLoadTests(): void {
  test('apply adds notify and a backup schedule, and changes a login rule, while no request fails and a cell runs on', async (t) => {
    using receivers = await startReceivers();
    const provider = await startMockProvider();
    t.after(() => provider.close());
    const [eva, finn, gus] = ['eva@example.org', 'finn@example.org', 'gus@example.org'];
    const sso = ['--oidc-issuer', provider.issuer, '--oidc-client-id', clientId, '--oidc-secret-file', privateFile('sso', clientSecret)];
    await regent('apply', '--logins', ...sso, '--oidc-editors', `${eva},${finn}`, '--unset', 'notify,backup-repository');
    const [staying, leaving] = [await signOn(provider, eva), await signOn(provider, finn)];
    assert.deepEqual([await leaving.name(), await (await signOn(provider, gus)).name()], [finn, null]);

    const token = await staying.createToken('load');
    const { id } = (await staying.json('POST', 'api/kernels', {})) as { id: string };
    const code = `import os, time
os.chdir("/shared/notebooks")
open("began", "w").close()
while not os.path.exists("applied"): time.sleep(0.2)
print(6 * 7)`;
    const cell = runCell(staying.socketUrl(`api/kernels/${id}/channels?token=${token}`), code, false, { timeoutMs: 240_000 }).catch(String);
    const began = until('the cell runs', async () => (await staying.get('api/contents/began')).status === 200, 60_000, 200);
    assert.equal(await Promise.race([began, cell]), true);

    const repository = join(scratch, 'scheduled');
    const schedule = [
      '--backup-repository',
      repository,
      '--backup-password-file',
      privateFile('restic', 'horse'),
      '--backup-interval',
      '6h',
    ];
    const startedMs = Date.now();
    const requests = await underLoad(token, () =>
      regent('apply', '--notify', receivers.file, ...schedule, '--oidc-editors', `${eva},${gus}`),
    );
    t.diagnostic(`${requests} requests in ${Date.now() - startedMs} ms`);

    assert.deepEqual([await leaving.name(), await (await signOn(provider, gus)).name()], [null, gus]);
    await staying.save('applied', '');
    assert.equal(await cell, '42\n');
    await staying.send('DELETE', `api/kernels/${id}`);
    await regent('notify test');
    await receivers.received('notify.test');
    const hasBackup = async (): Promise<boolean> => ((await healthy()).backup?.lastSuccess?.atMs ?? 0) > startedMs;
    await until('the schedule has taken a backup', hasBackup, 120_000, 500);
  });
}
