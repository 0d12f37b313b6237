/** Token rotation and the readiness probe, against the real Jupyter of the node image. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get as httpGet } from 'node:http';
import { after, before, describe, test } from 'node:test';
import { WebSocket } from 'ws';
import { runCell } from '../../../src/operations/verify/jupyter-probe.ts';
import { openEtcdAuthority } from '../../../src/adapters/etcd/authority.ts';
import { openAuthority } from '../../../src/adapters/ssh/authority.ts';
import { createNodeShell, type NodeShellOptions } from '../../../src/adapters/ssh/node-shell.ts';
import { memorySecrets } from '../../support/memory-secrets.ts';
import { longCellTimeout, until, within } from '../../support/deadline.ts';
import { rerunInNamespace, isInNamespace } from '../../contract/namespace.ts';
import { NodeRoot, type RealNode } from '../../contract/ports/real-node.ts';

function cases(): void {
  const node = { taskId: 'contract-s0-g1-i1', address: '127.61.0.1' };
  const host = `${node.address}:8888`;
  const root = new NodeRoot();
  const never = new AbortController().signal;
  let options: NodeShellOptions;
  let shell: ReturnType<typeof createNodeShell>;
  let container: RealNode;
  let fingerprint = '';
  let token = 'first';

  before(async () => {
    options = {
      clusterName: 'contract',
      names: () => [],
      authority: await openAuthority('contract', memorySecrets()),
      etcdAuthority: await openEtcdAuthority('contract', memorySecrets()),
      get jupyterToken() {
        return token;
      },
      cookieSecret: 'cookie',
      snapshotKey: 'a key',
      standby: 'warm',
    };
    shell = createNodeShell(options);
    container = root.start(options.authority.daemonKeys[0]?.publicKey ?? '');
    fingerprint = (await shell.provision(node, { expectedFingerprint: null, keepsJupyter: false }, never)).hostKeyFingerprint;
  });
  after(async () => {
    await shell.close();
    await container.end();
    await root.remove();
  });

  const get = (path: string, cookie = ''): Promise<Response> =>
    fetch(`http://${host}${path}`, { headers: { cookie, connection: 'close' } });
  /** On a connection of its own, as the gateway asks. */
  const proofStatus = async (): Promise<number> =>
    (await once(httpGet(`http://${host}/.regent/lease`, { agent: false }), 'response'))[0].resume().statusCode;
  const create = async (path: string) =>
    (await (await fetch(`http://${host}${path}?token=${token}`, { method: 'POST' })).json()) as { id: string; name: string };

  /** Logs in and changes the daemon's token. After `apply`, only the new token may work. */
  async function assertRevokedBy(apply: () => Promise<unknown>): Promise<void> {
    const old = token;
    const cookie = (await get(`/api/me?token=${old}`)).headers
      .getSetCookie()
      .map((line) => line.split(';')[0])
      .join('; ');
    assert.equal((await get('/api/me', cookie)).status, 200);
    token += '-next';
    await apply();
    assert.equal((await get(`/api/me?token=${old}`)).status, 403);
    assert.equal((await get('/api/me', cookie)).status, 403);
    assert.equal((await get(`/api/me?token=${token}`)).status, 200);
  }

  test('a standby that missed a rotation gets the new token when it starts to serve', async () => {
    await shell.checkHealth(node, { mayServe: false }, never);
    token = 'second';
    await shell.startJupyter(node, never);
    assert.equal((await get('/api/me?token=first')).status, 403);
  });

  test('a rotation revokes the token, its cookies and every WebSocket, and keeps kernel variables', async () => {
    const kernel = `/api/kernels/${(await create('/api/kernels')).id}/channels`;
    const terminal = `/terminals/websocket/${(await create('/api/terminals')).name}`;
    await runCell(`ws://${host}${kernel}?token=${token}`, 'kept = 42', false, longCellTimeout);
    const sockets = [kernel, terminal, '/api/events/subscribe'].map((path) => new WebSocket(`ws://${host}${path}?token=${token}`));
    await within('the WebSockets open', Promise.all(sockets.map((socket) => once(socket, 'open'))));
    const closed = Promise.all(sockets.map((socket) => once(socket, 'close')));
    await assertRevokedBy(() => shell.applyToken(node, fingerprint, never));
    await within('the WebSockets close', closed);
    assert.equal(await runCell(`ws://${host}${kernel}?token=${token}`, 'print(kept)'), '42\n');
    assert.ok((await (await get(`/lab?token=${token}`)).text()).includes(`"token": "${token}"`));
  });

  test('the next health check completes an interrupted rotation', () =>
    assertRevokedBy(async () => assert.equal(await shell.probeJupyter(node, never), 'responsive')));

  test('a daemon that starts during a pause completes an interrupted rotation', async () => {
    const successor = createNodeShell(options);
    await assertRevokedBy(() => successor.renewCertificates(node, fingerprint, never)).finally(() => void successor.close());
  });

  test('a deposed daemon does not bring its token back', async () => {
    const deposed = createNodeShell({ ...options, jupyterToken: 'first', isActive: () => false });
    await deposed.probeJupyter(node, never).finally(() => void deposed.close());
    assert.equal((await get('/api/me?token=first')).status, 403);
  });

  test('a configuration with an empty token does not turn authentication off', async () => {
    container.inside(`echo '{"IdentityProvider":{"token":""}}' > /etc/regent/jupyter_server_config.json`);
    await shell.startJupyter(node, never);
    assert.equal((await get('/api/me')).status, 403);
  });

  test('Jupyter gives no proof of a serving lease that etcd has not confirmed', async () => {
    container.inside('test -S /run/regent/serving-lease');
    assert.equal(await proofStatus(), 503);
  });

  test('a request for the proof is answered while Jupyter waits for the share', async () => {
    const folder = '/shared/.jupyter/user-settings/@jupyterlab/apputils-extension';
    const file = `${folder}/themes.jupyterlab-settings`;
    container.inside(`chpst -u regent sh -c 'mkdir -p ${folder} && mkfifo ${file}'`);
    const settings = get(`/lab/api/settings/@jupyterlab/apputils-extension:themes?token=${token}`);
    try {
      await until('Jupyter waits', () => /wait_for_partner|fifo/.test(container.inside('cat /proc/$(pgrep -f "regent_standb[y]")/wchan')));
      assert.equal(await within('the answer', proofStatus()), 503);
    } finally {
      container.inside(`exec 3<>${file}; rm ${file}; echo '{}' >&3`);
      await settings;
    }
  });

  test('the readiness probe fails while notebooks cannot be saved, and leaves no file behind', async () => {
    for (const [change, status] of [
      ['true', 204],
      ['chmod a-w /shared/notebooks', 507],
      ['chmod u+w /shared/notebooks', 204],
    ] as const) {
      container.inside(change);
      assert.equal((await get('/.regent/ready')).status, status, change);
    }
    assert.equal(container.inside('find /shared/notebooks /shared/.jupyter/staging -type f'), '/shared/notebooks/Welcome.ipynb\n');
  });
}

if (isInNamespace) describe('Jupyter', cases);
else test('token rotation and readiness in a real container', (t) => rerunInNamespace(t, import.meta.filename));
