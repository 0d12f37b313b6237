/** Logins, with real gateways, etcd, Jupyter and Chromium. test/cluster/attacks/logins.test.ts has the attacks. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { installFixture } from '../../fixtures/install.ts';
import { isFullRun } from '../../support/extent.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { noNode } from '../../contract/ports/real-node.ts';
import { accountTests } from './users/accounts.ts';
import { browserTests } from './users/browser.ts';
import { installGlewlwyd } from './users/glewlwyd.ts';
import { roleTests } from './users/roles.ts';
import { World } from './users/world.ts';

function cases(): void {
  const world = new World('/team/');
  const extension = readFileSync(join(import.meta.dirname, 'users/routes_extension.py'), 'base64');
  before(() =>
    world.start(`cd /opt/jupyter; echo ${extension} | base64 -d > $(echo lib/python3.*/site-packages)/routes_extension.py
      echo '{"ServerApp":{"jpserver_extensions":{"routes_extension":true}}}' > etc/jupyter/jupyter_server_config.d/routes.json`),
  );
  after(() => world.close());

  roleTests(world);
  accountTests(world);
  browserTests(world);
}

if (isInNamespace) describe('logins', cases);
else
  test('logins without a cluster', { skip: noNode }, async (t) => {
    // The namespace has no network.
    installFixture('oidc');
    if (isFullRun) await installGlewlwyd();
    await rerunInNamespace(t, import.meta.filename);
  });
