/**
 * Which user gets in where: two real containers of the node image, with the certificates that the daemon gives them, log in to each other
 * by name. In a network of their own, as `ports/node-shell.test.ts`.
 */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { openEtcdAuthority, type EtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { openAuthority, type Authority } from '../../src/adapters/ssh/authority.ts';
import { createNodeShell } from '../../src/adapters/ssh/node-shell.ts';
import { renewKeys } from '../../src/adapters/ssh/renewal.ts';
import { renderHostsTable } from '../../src/domain/hosts-table.ts';
import type { Node, NodeShell } from '../../src/ports/node-shell.ts';
import { memorySecrets } from '../memory-secrets.ts';
import { until } from '../patience.ts';
import { noNode, NodeRoot, type RealNode } from './ports/real-node.ts';
import { rerunInNamespace, isInNamespace } from './namespace.ts';

const hourMs = 3_600_000;
const never = new AbortController().signal;

interface Container extends Node {
  readonly real: RealNode;
}

function cases(): void {
  const root = new NodeRoot();
  const secrets = memorySecrets();
  /** What the daemon takes for the time; sshd has the machine's. */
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
    const real = root.start(authority.daemonKeys[0]?.publicKey ?? '', taskId);
    // Their network is one: each listens at its own address, and one of them, where the daemon looks whether it does, at 127.0.0.1.
    for (let leftMs = 20_000; ; leftMs -= 50) {
      try {
        real.inside(
          `test -p /etc/service/sshd/supervise/ok && printf 'ListenAddress %s\\n' ${address} 127.0.0.1 > ` +
            '/etc/ssh/sshd_config.d/address.conf && sv restart sshd',
        );
        break;
      } catch (error) {
        if (leftMs < 0) throw error;
        await pause(50);
      }
    }
    // Without it, every login of the notebook's user prints a warning.
    real.inside('mkdir /shared/home');
    const container = { taskId, address, real };
    await shell.provision(container, { expectedFingerprint: null, keepsJupyter: true }, never);
    return container;
  }

  /** Gives the names in this order, as the daemon does. */
  async function publish(...holders: readonly Container[]): Promise<void> {
    names = holders.map(({ taskId }) => taskId);
    const table = renderHostsTable('c', names, Object.fromEntries(holders.map(({ taskId, address }) => [taskId, address])));
    await Promise.all(holders.map((container) => shell.writeHosts(container, table, never)));
  }

  /** What the user at the other end is called, or why there is none. */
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
  const once = (title: string, run: () => Promise<void> | void): void => void test(title, run);

  const bothLogIn = (): void => {
    assert.equal(logIn(first, 'regent', 'c-1'), 'regent');
    assert.equal(logIn(second, 'root', 'c-0'), 'root');
  };

  once('each user logs in everywhere by name as what it is', () => {
    bothLogIn();
    assert.equal(logIn(second, 'regent', 'c-0'), 'regent');
    assert.equal(logIn(first, 'root', 'c-0'), 'root');
  });

  once('a daemon that has provisioned nothing renews expired certificates, as during a pause', async () => {
    skewMs = -2 * hourMs;
    const { hostKeyFingerprint } = await shell.provision(second, { expectedFingerprint: null, keepsJupyter: true }, never);
    skewMs = 0;
    assert.notEqual(logIn(second, 'root', 'c-0'), 'root');
    const paused = newDaemon();
    await paused.renewCertificates(second, hostKeyFingerprint, never);
    await paused.close();
    await until('sshd has reloaded', () => logIn(first, 'regent', 'c-1') === 'regent');
    bothLogIn();
    await shell.tend(second, { mayServe: true }, never);
  });

  once('the user of notebooks is root nowhere, not even at home', () => {
    for (const to of ['root@c-0', 'root@c-1']) assert.match(logIn(first, 'regent', to), /Permission denied/);
  });

  once('a key and its certificate are worth nothing at another address', () => {
    const copied = first.real
      .inside('base64 -w0 /home/regent/.ssh/id_ed25519; echo; base64 -w0 /etc/ssh/ssh_user_regent-cert.pub')
      .split('\n');
    second.real.inside(
      `cd /tmp && echo ${copied[0]} | base64 -d > k && echo ${copied[1]} | base64 -d > k-cert.pub && chmod 600 k && chown regent k`,
    );
    const options = '-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR -i /tmp/k';
    assert.match(logIn(second, 'regent', 'regent@c-0', options), /Permission denied/);
    assert.equal(logIn({ ...second, address: first.address }, 'regent', 'regent@c-0', options), 'regent', 'else the copy was no good');
  });

  beforeEach(() => publish(first, second));

  once('a host answers to its own names only, and the certificates follow when names move', async () => {
    assert.match(logIn(first, 'regent', 'c-1', '-o HostKeyAlias=c-0'), /Host key verification failed/);
    await publish(second, first);
    assert.equal(first.real.inside('ssh -b 127.61.0.1 -o BatchMode=yes c-0 hostname').trim(), second.taskId);
    bothLogIn();
  });

  once('a container that was replaced is refused at once, as a user and as a host', async () => {
    const heir = 'c-s1-g1-i2';
    names = [first.taskId, heir];
    const table = renderHostsTable('c', names, { [first.taskId]: first.address, [heir]: second.address });
    await shell.writeHosts(first, table, never);
    assert.match(logIn(second, 'regent', 'c-0'), /Permission denied/);
    assert.match(logIn(second, 'root', 'c-0'), /Permission denied/);
    assert.match(logIn(first, 'regent', 'c-1'), /revoked/i);
    assert.equal(logIn(first, 'regent', 'c-0'), 'regent');
    await publish(first, second);
    bothLogIn();
  });

  once('a user who puts a link where the own key was gets nothing of root, and the container goes on', async () => {
    first.real.inside('cd /home/regent/.ssh && mv id_ed25519.pub kept && ln -s /root/.ssh/id_ed25519.pub id_ed25519.pub');
    await shell.provision(first, { expectedFingerprint: null, keepsJupyter: true }, never);
    assert.match(first.real.inside('cat /etc/ssh/ssh_user_regent-cert.pub'), /there is no public key/);
    assert.equal(logIn(first, 'root', 'c-1'), 'root');
    first.real.inside('cd /home/regent/.ssh && mv kept id_ed25519.pub');
    await shell.provision(first, { expectedFingerprint: null, keepsJupyter: true }, never);
    bothLogIn();
  });

  once('certificates are renewed long before they end', async () => {
    const certificate = (): string => second.real.inside('cat /etc/ssh/ssh_user_regent-cert.pub');
    const before = certificate();
    skewMs = 0.4 * hourMs;
    await shell.tend(second, { mayServe: true }, never);
    assert.equal(certificate(), before);
    skewMs = 0.6 * hourMs;
    await shell.tend(second, { mayServe: true }, never);
    assert.notEqual(certificate(), before);
    skewMs = 0;
    await shell.tend(second, { mayServe: true }, never);
    bothLogIn();
  });

  for (const [daemon, returns] of [
    ['a daemon that slept', () => Promise.all([first, second].map((node) => shell.tend(node, { mayServe: true }, never)))],
    [
      'a daemon that is started again',
      () => {
        shell = newDaemon();
        return Promise.all([first, second].map((node) => shell.provision(node, { expectedFingerprint: null, keepsJupyter: true }, never)));
      },
    ],
  ] as const) {
    once(`${daemon} for longer than certificates live gives new ones when it comes back`, async () => {
      skewMs = -2 * hourMs;
      await Promise.all([first, second].map((node) => shell.tend(node, { mayServe: true }, never)));
      assert.match(logIn(first, 'regent', 'c-1'), /expired/);
      skewMs = 0;
      await returns();
      bothLogIn();
    });
  }

  once('all keys are renewed while logins go on, also after an interruption at each step', async () => {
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
      let told = 0;
      const report = (): void => {
        told += 1;
        if (told === stopAfter) controller.abort();
      };
      const renewing = renewKeys({ authority, shell, nodes: () => [first, second], report, signal: controller.signal });
      if (stopAfter < 3) await assert.rejects(renewing, { name: 'AbortError' });
      else await renewing;
      assert.equal(told, stopAfter);
      bothLogIn();
    }
    first.real.inside('touch /run/enough; until [ -e /run/ended ]; do sleep 0.05; done');
    const refused = first.real.inside('cat /run/refused; wc -l < /run/tries');
    // None was refused, and there were some for each of the three.
    assert.match(refused, /^\d+\s*$/);
    assert.ok(Number(refused) >= 3, `${refused.trim()} logins`);
    const standing = [...authority.hostCas, ...authority.userCas, ...authority.daemonKeys.map(({ publicKey }) => publicKey)];
    assert.equal(standing.length, 3);
    for (const key of standing) assert.ok(!before.includes(key));
    // Also for a daemon that comes with the new key only.
    shell.forget(second);
    await shell.provision(second, { expectedFingerprint: null, keepsJupyter: true }, never);
  });
}

if (isInNamespace) {
  describe('logins between containers', cases);
} else {
  test('logins between containers', { skip: noNode, timeout: 900_000 }, (t) => rerunInNamespace(t, import.meta.filename));
}
