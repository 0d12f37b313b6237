/** SSH logins between two real containers, with the certificates that the daemon issues. The file runs in its own network namespace. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { openEtcdAuthority, type EtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { openAuthority, type Authority } from '../../src/adapters/ssh/authority.ts';
import { createNodeShell } from '../../src/adapters/ssh/node-shell.ts';
import { renewKeys } from '../../src/adapters/ssh/renewal.ts';
import { renderHostsTable } from '../../src/domain/containers/hosts-table.ts';
import type { Node, NodeShell } from '../../src/ports/node-shell.ts';
import { memorySecrets } from '../support/memory-secrets.ts';
import { until } from '../support/deadline.ts';
import { ci } from '../support/tags.ts';
import { userSshCases } from './logins/user-ssh.ts';
import { noNode, NodeRoot, type RealNode } from './ports/real-node.ts';
import { rerunInNamespace, isInNamespace } from './namespace.ts';

const hourMs = 3_600_000;
const never = new AbortController().signal;

interface Container extends Node {
  readonly real: RealNode;
}

function cases(): void {
  const root = new NodeRoot();
  const share = join(root.folder, 'share');
  mkdirSync(share);
  const secrets = memorySecrets();
  /** The offset of the daemon's clock from the machine's, which sshd uses. */
  let skewMs = 0;
  const now = (): number => Date.now() + skewMs;
  let names: readonly string[] = [];
  let authority: Authority;
  let etcdAuthority: EtcdAuthority;
  let shell: NodeShell;
  let first: Container;
  let second: Container;
  const newDaemon = (): NodeShell =>
    createNodeShell({
      clusterName: 'c',
      names: () => names,
      authority,
      etcdAuthority,
      now,
      jupyterToken: 'token',
      cookieSecret: 'cookie',
      snapshotKey: 'a key',
      standby: 'cold',
    });

  async function start(taskId: string, address: string): Promise<Container> {
    // The containers share one network. The health check probes sshd at 127.0.0.1, where only one of them can listen.
    const real = root.start(authority.daemonKeys[0]?.publicKey ?? '', taskId, share, `${address} 127.0.0.1`);
    const container = { taskId, address, real };
    await shell.provision(container, { expectedFingerprint: null, keepsJupyter: true }, never);
    // Without it, every login of the notebook user prints a warning.
    real.inside('install -d -o regent -g regent /shared/home');
    return container;
  }

  /** Assigns the stable names in this order, and writes the hosts tables. */
  async function publish(...holders: readonly Container[]): Promise<void> {
    names = holders.map(({ taskId }) => taskId);
    const table = renderHostsTable('c', names, Object.fromEntries(holders.map(({ taskId, address }) => [taskId, address])));
    await Promise.all(holders.map((container) => shell.writeHosts(container, table, never)));
  }

  /** Returns the remote user name, or ssh's error message. */
  function logIn(from: Container, user: 'root' | 'regent', to: string, options = ''): string {
    const command = `ssh -b ${from.address} -o BatchMode=yes ${options} ${to} id -un`;
    return from.real.inside(`{ ${user === 'root' ? command : `chpst -u regent:regent ${command}`}; } 2>&1 || true`).trim();
  }

  before(async () => {
    authority = await openAuthority('c', secrets, now);
    etcdAuthority = await openEtcdAuthority('c', secrets);
    shell = newDaemon();
    first = await start('c-s0-g1-i1', '127.61.0.1');
    second = await start('c-s1-g1-i1', '127.61.0.2');
    await publish(first, second);
  });
  after(async () => {
    await shell.close();
    await Promise.all([first.real.end(), second.real.end()]);
    await root.remove();
  });

  const bothLogIn = (): void => {
    assert.equal(logIn(first, 'regent', 'c-1'), 'regent');
    assert.equal(logIn(second, 'root', 'c-0'), 'root');
  };

  test('each user logs in to every container by name, as the same user', () => {
    bothLogIn();
    assert.equal(logIn(second, 'regent', 'c-0'), 'regent');
    assert.equal(logIn(first, 'root', 'c-0'), 'root');
  });

  test('a daemon that has provisioned nothing renews expired certificates, as during a pause', async () => {
    skewMs = -2 * hourMs;
    const { hostKeyFingerprint } = await shell.provision(second, { expectedFingerprint: null, keepsJupyter: true }, never);
    skewMs = 0;
    assert.notEqual(logIn(second, 'root', 'c-0'), 'root');
    const paused = newDaemon();
    await paused.renewCertificates(second, hostKeyFingerprint, never);
    await paused.close();
    await until('sshd has reloaded', () => logIn(first, 'regent', 'c-1') === 'regent');
    bothLogIn();
    await shell.checkHealth(second, { mayServe: true }, never);
  });

  test('the notebook user cannot log in as root, not even to its own container', () => {
    for (const to of ['root@c-0', 'root@c-1']) assert.match(logIn(first, 'regent', to), /Permission denied/);
  });

  test('a key and its certificate are rejected from another address', () => {
    const copied = first.real.inside('base64 -w0 /etc/ssh/ssh_user_regent; echo; base64 -w0 /etc/ssh/ssh_user_regent-cert.pub').split('\n');
    second.real.inside(
      `cd /tmp && echo ${copied[0]} | base64 -d > k && echo ${copied[1]} | base64 -d > k-cert.pub && chmod 600 k && chown regent k`,
    );
    const options = '-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR -i /tmp/k';
    assert.match(logIn(second, 'regent', 'regent@c-0', options), /Permission denied/);
    assert.equal(
      logIn({ ...second, address: first.address }, 'regent', 'regent@c-0', options),
      'regent',
      'the copy works from the original address',
    );
  });

  beforeEach(() => publish(first, second));

  test("a host certificate is valid only for its container's names, and is reissued when names move", async () => {
    assert.match(logIn(first, 'regent', 'c-1', '-o HostKeyAlias=c-0'), /Host key verification failed/);
    await publish(second, first);
    assert.equal(first.real.inside('ssh -b 127.61.0.1 -o BatchMode=yes c-0 hostname').trim(), second.taskId);
    bothLogIn();
  });

  test('a container that was replaced is refused at once, as a user and as a host', async () => {
    const replacement = 'c-s1-g1-i2';
    names = [first.taskId, replacement];
    const table = renderHostsTable('c', names, { [first.taskId]: first.address, [replacement]: second.address });
    await shell.writeHosts(first, table, never);
    assert.match(logIn(second, 'regent', 'c-0'), /Permission denied/);
    assert.match(logIn(second, 'root', 'c-0'), /Permission denied/);
    assert.match(logIn(first, 'regent', 'c-1'), /revoked/i);
    assert.equal(logIn(first, 'regent', 'c-0'), 'regent');
    await publish(first, second);
    bothLogIn();
  });

  userSshCases(() => ({
    first,
    second,
    provision: (container) => shell.provision(container, { expectedFingerprint: null, keepsJupyter: true }, never),
  }));

  test("a user who links their public key to root's still gets a certificate for their own", ci, async () => {
    first.real.inside('ln -sf /root/.ssh/id_ed25519.pub /home/regent/.ssh/id_ed25519.pub');
    await shell.provision(first, { expectedFingerprint: null, keepsJupyter: true }, never);
    first.real.inside('ln -sf /etc/ssh/ssh_user_regent.pub /home/regent/.ssh/id_ed25519.pub');
    bothLogIn();
  });

  test('certificates are renewed after half their lifetime', async () => {
    const certificate = (): string => second.real.inside('cat /etc/ssh/ssh_user_regent-cert.pub');
    const before = certificate();
    skewMs = 0.4 * hourMs;
    await shell.checkHealth(second, { mayServe: true }, never);
    assert.equal(certificate(), before);
    skewMs = 0.6 * hourMs;
    await shell.checkHealth(second, { mayServe: true }, never);
    assert.notEqual(certificate(), before);
    skewMs = 0;
    await shell.checkHealth(second, { mayServe: true }, never);
    bothLogIn();
  });

  for (const [daemon, resume] of [
    ['a daemon that was suspended', () => Promise.all([first, second].map((node) => shell.checkHealth(node, { mayServe: true }, never)))],
    [
      'a daemon that was down',
      () => {
        shell = newDaemon();
        return Promise.all([first, second].map((node) => shell.provision(node, { expectedFingerprint: null, keepsJupyter: true }, never)));
      },
    ],
  ] as const) {
    test(`${daemon} for longer than the certificates' lifetime reissues them when it resume`, async () => {
      skewMs = -2 * hourMs;
      await Promise.all([first, second].map((node) => shell.checkHealth(node, { mayServe: true }, never)));
      assert.match(logIn(first, 'regent', 'c-1'), /expired/);
      skewMs = 0;
      await resume();
      bothLogIn();
    });
  }

  test('all keys are renewed without a failed login, even with an interruption at each step', async () => {
    const before = [...authority.hostCas, ...authority.userCas, ...authority.daemonKeys.map(({ publicKey }) => publicKey)];
    first.real.inside(
      `cat > /run/log-in.sh <<'END'
while [ ! -e /run/enough ]; do
  for as in '' 'chpst -u regent:regent'; do
    $as ssh -b 127.61.0.1 -o BatchMode=yes c-1 true </dev/null 2>>/run/refused || echo refused >>/run/refused
    echo >>/run/tries
  done
done
touch /run/ended
END
setsid sh /run/log-in.sh >/dev/null 2>&1 &`,
    );
    for (const stopAfter of [1, 2, 3]) {
      const controller = new AbortController();
      let steps = 0;
      const report = (): void => {
        steps += 1;
        if (steps === stopAfter) controller.abort();
      };
      const renewing = renewKeys({ authority, shell, nodes: () => [first, second], report, signal: controller.signal });
      if (stopAfter < 3) await assert.rejects(renewing, { name: 'AbortError' });
      else await renewing;
      assert.equal(steps, stopAfter);
      bothLogIn();
    }
    first.real.inside('touch /run/enough; until [ -e /run/ended ]; do sleep 0.05; done');
    const refused = first.real.inside('cat /run/refused; wc -l < /run/tries');
    // The output is only the number of attempts, so none was refused.
    assert.match(refused, /^\d+\s*$/);
    assert.ok(Number(refused) >= 3, `${refused.trim()} logins`);
    const current = [...authority.hostCas, ...authority.userCas, ...authority.daemonKeys.map(({ publicKey }) => publicKey)];
    assert.equal(current.length, 3);
    for (const key of current) assert.ok(!before.includes(key));
    // A new connection succeeds with only the new daemon key.
    shell.forget(second);
    await shell.provision(second, { expectedFingerprint: null, keepsJupyter: true }, never);
  });
}

if (isInNamespace) {
  describe('logins between containers', cases);
} else {
  test('SSH logins in real containers', { skip: noNode, timeout: 900_000, ...ci }, (t) => rerunInNamespace(t, import.meta.filename));
}
