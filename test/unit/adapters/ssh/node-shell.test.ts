/** The assembled shell, against a scripted sshd. test/contract/ports/node-shell.test.ts runs it against a real container. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { MockAgent, setGlobalDispatcher } from 'undici';
import { openAuthority } from '../../../../src/adapters/ssh/authority.ts';
import { createNodeShell } from '../../../../src/adapters/ssh/node-shell.ts';
import { memorySecrets } from '../../../support/memory-secrets.ts';
import { until } from '../../../support/deadline.ts';
import { nameOf, node, signal } from './scripted-pool.ts';
import { exit, keyPair, ScriptedServer } from './scripted-server.ts';

const changed = { code: 'REGENT_HOST_KEY_CHANGED' };

/** @param mode Jupyter's reply to `look` */
async function container(t: TestContext, mode = 'warm', isActive = (): boolean => true) {
  const server = await ScriptedServer.start(t);
  const commands: { readonly command: string; readonly input: string }[] = [];
  server.handle = (channel, command) => {
    let input = '';
    channel.on('data', (chunk: Buffer) => (input += String(chunk)));
    channel.on('end', () => {
      if (command.startsWith('/')) return void channel.end(input === 'look\n' ? `${mode}\n` : 'reloaded\n');
      commands.push({ command, input });
      exit(channel, 0, nameOf(command) === 'read-keys' ? `${keyPair.publicKey}\n`.repeat(3) : '');
    });
  };
  const jupyter = new MockAgent();
  jupyter.disableNetConnect();
  setGlobalDispatcher(jupyter);
  const names = ['other', node.taskId];
  const shell = createNodeShell({
    port: server.port,
    clusterName: 'demo',
    names: () => names,
    authority: await openAuthority('demo', memorySecrets()),
    etcdAuthority: { certificate: 'ca', issueMember: () => 'member' },
    snapshotKey: 'key',
    jupyterToken: 'token',
    cookieSecret: 'cookie',
    standby: 'warm',
    isActive,
  });
  return {
    server,
    shell,
    names,
    commands,
    jupyter: jupyter.get(`http://${node.address}:8888`),
    provision: async (keepsJupyter = false) =>
      (await shell.provision(node, { expectedFingerprint: null, keepsJupyter }, signal)).hostKeyFingerprint,
    /** The paths that were installed since the last call. */
    installed: (): string =>
      commands
        .splice(0)
        .flatMap(({ input }) => input.match(/^\/\S+/gm) ?? [])
        .join(' '),
  };
}

test('provisioning installs the files, and stops a Jupyter unless it is a standby or is to be kept', async (t) => {
  // The reply to `look` has no deadline here.
  t.mock.method(AbortSignal, 'timeout', () => signal);
  for (const [mode, keepsJupyter, expected] of [
    ['serving', false, 'stop'],
    ['serving', true, 'keep'],
    ['warm', false, 'keep'],
  ] as const) {
    const { commands, provision, installed } = await container(t, mode);
    await provision(keepsJupyter);
    assert.match(commands.at(-1)?.command ?? '', new RegExp(`^set -- '${expected}'$`, 'm'));
    assert.match(installed(), /ssh_known_hosts .*jupyter_server_config\.json .*egress/);
  }
});

test('files and certificates go only to the pinned host', async (t) => {
  const { shell, provision, installed } = await container(t);
  const fingerprint = await provision();
  installed();
  await shell.reinstall(node, fingerprint, signal);
  assert.match(installed(), /jupyter_server_config/);
  shell.forget(node);
  await assert.rejects(shell.reinstall(node, 'SHA256:other', signal), changed);
  shell.forget(node);
  await assert.rejects(shell.renewCertificates(node, 'SHA256:other', signal), changed);
  assert.equal(installed(), '');
});

test("forgetting a container closes its connection, and a renewal then installs certificates and corrects Jupyter's token", async (t) => {
  const { server, shell, jupyter, provision, installed } = await container(t);
  const fingerprint = await provision();
  installed();
  shell.forget(node);
  await until('the connection is closed', () => server.sockets[0]?.destroyed);
  await shell.renewCertificates(node, fingerprint, signal);
  assert.match(installed(), /ssh_known_hosts .*etcd\.pem$/);
  jupyter.intercept({ path: '/api/me' }).reply(403);
  await shell.renewCertificates(node, fingerprint, signal);
  assert.match(installed(), /jupyter_server_config/);
});

test('a new hosts table follows the revocation list, and a renamed container gets a new host certificate', async (t) => {
  const { shell, names, commands, provision, installed } = await container(t);
  await provision();
  installed();
  names.reverse();
  await shell.writeHosts(node, 'table', signal);
  assert.match(commands[0]?.input ?? '', /^SSHKRL\S+\ntable$/);
  assert.equal(installed(), '/etc/ssh/ssh_host_ed25519_key-cert.pub');
});

test('a daemon whose lease expires while it reads the keys installs no files', async (t) => {
  const { shell, commands, installed } = await container(
    t,
    'warm',
    (): boolean => !commands.some(({ command }) => nameOf(command) === 'read-keys'),
  );
  await assert.rejects(shell.provision(node, { expectedFingerprint: null, keepsJupyter: true }, signal), { code: 'REGENT_DEPOSED' });
  assert.equal(installed(), '');
});

test('a daemon whose lease expires between two steps neither starts nor stops Jupyter', async (t) => {
  t.mock.method(AbortSignal, 'timeout', () => signal);
  for (const operation of ['start', 'checkHealth']) {
    let requests = 0;
    const { server, shell } = await container(t, 'serving', () => requests === 0);
    const { handle } = server;
    server.handle = (channel, command) => {
      if (requests > 0 || command.startsWith('/')) requests += 1;
      handle(channel, command);
    };
    const work = operation === 'start' ? shell.startJupyter(node, signal) : shell.checkHealth(node, { mayServe: false }, signal);
    await assert.rejects(work, { code: 'REGENT_DEPOSED' });
    assert.equal(requests, 1);
  }
});
