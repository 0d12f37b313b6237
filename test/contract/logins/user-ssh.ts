/** The user's own ~/.ssh is on the share, and nothing in it affects the logins between containers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Node } from '../../../src/ports/node-shell.ts';
import { singleQuote } from '../../../src/util/shell.ts';
import { until } from '../../support/deadline.ts';
import type { RealNode } from '../ports/real-node.ts';

interface Container extends Node {
  readonly real: RealNode;
}

interface World {
  readonly first: Container;
  readonly second: Container;
  readonly provision: (container: Container) => Promise<unknown>;
}

/** Runs a script in the environment of a login. Returns its output, and its status if it failed. */
async function asUser({ real }: Container, script: string): Promise<string> {
  const login = 'timeout 100 chpst -u regent:regent /usr/lib/regent/login 2>&1 || echo "failed: $?"';
  return (await real.run(`SSH_ORIGINAL_COMMAND=${singleQuote(script)} ${login}`)).trim();
}

const oldConfig = `# Lets SSH libraries log in to the other containers.
IdentityFile /home/regent/.ssh/id_ed25519
CertificateFile /etc/ssh/ssh_user_regent-cert.pub
GlobalKnownHostsFile /etc/ssh/ssh_known_hosts`;

/** Mounts a FUSE file system that never answers, until the process is killed. */
const hangShare = `import ctypes, os, signal
options = f"fd={os.open('/dev/fuse', os.O_RDWR)},rootmode=40000,user_id=0,group_id=0,allow_other"
assert ctypes.CDLL(None).mount(b"hung", b"/mnt/regent/share", b"fuse", 0, options.encode()) == 0
open("/run/hung.pid", "w").write(str(os.getpid()))
signal.pause()`;

export function userSshCases(current: () => World): void {
  const options = (): string => `-o BindAddress=${current().first.address} -o BatchMode=yes`;
  const logIn = (to = 'c-1'): Promise<string> => asUser(current().first, `ssh ${options()} ${to} 'id -un; hostname'`);
  const loggedIn = (): string => `regent\n${current().second.taskId}`;

  test("plain ssh-keygen creates a key on the share, which ssh-add finds in another container, and the cluster's key stays", async () => {
    const { first, second } = current();
    const created = await asUser(first, `rm -rf ~/.ssh; echo | ssh-keygen -q -N '' -C mine >/dev/null && stat -c '%a %n' ~/.ssh ~/.ssh/*`);
    assert.equal(created, '700 /shared/home/.ssh\n600 /shared/home/.ssh/id_ed25519\n644 /shared/home/.ssh/id_ed25519.pub');
    assert.match(await asUser(second, `ssh-agent sh -c 'ssh-add -q && ssh-add -l'`), / mine \(ED25519\)$/);
    assert.equal(await logIn(), loggedIn());
    assert.equal(first.real.inside('grep -rlF "$(sed -n 3p /etc/ssh/ssh_user_regent)" /shared/ || true'), '');
  });

  test('nothing in ~/.ssh breaks a login to a container', async () => {
    const { first, second } = current();
    const everyHost = 'Host *\\n User git\\n Port 2222\\n IdentityFile ~/.ssh/id_ed25519\\n IdentitiesOnly yes\\n ProxyJump localhost:1\\n';
    for (const damage of [
      `printf '${everyHost} StrictHostKeyChecking no\\n' > config`,
      `echo 'no such option' > config; chmod 666 config id_ed25519; chmod 777 .`,
      `echo "@revoked * $(cut -d' ' -f3- /etc/ssh/ssh_known_hosts)" > known_hosts; echo "c-1 $(cat id_ed25519.pub)" >> known_hosts`,
      `echo 'echo noise; exit 1' > rc; echo PATH=/nowhere > environment`,
    ])
      assert.equal(await asUser(first, `cd ~/.ssh && { ${damage}; }; ssh ${options()} c-1 hostname`), second.taskId, damage);

    for (const to of [`regent@${second.taskId}`, `-p 22 ${second.address}`, 'ssh://C-1']) assert.equal(await logIn(to), loggedIn(), to);
    const copies = `echo copied > /tmp/a; scp ${options()} /tmp/a c-1:/tmp/b && rsync -e 'ssh ${options()}' c-1:/tmp/b /tmp/c &&
      echo 'put /tmp/c /tmp/d' | sftp -qb - ${options()} c-1 >/dev/null; ssh ${options()} c-1 cat /tmp/d`;
    assert.equal(await asUser(first, copies), 'copied');
    assert.match(await asUser(first, 'ssh -G c-8'), /^stricthostkeychecking true$/m, 'a name that no container has at the moment');
    assert.equal(await asUser(first, `rm -rf ~/.ssh; ssh ${options()} c-1 hostname`), second.taskId);
  });

  test('an alias in ~/.ssh/config reaches a container', async () => {
    await asUser(current().first, `mkdir -p ~/.ssh; printf 'Host worker\\n HostName c-1\\n' > ~/.ssh/config`);
    assert.equal(await logIn('worker'), loggedIn());
  });

  test('~/.ssh/authorized_keys admits no key', async () => {
    const script = `ssh-keygen -q -N '' -f /tmp/own && tee ~/.ssh/authorized_keys /home/regent/.ssh/authorized_keys < /tmp/own.pub >/dev/null
      ssh -F none ${options()} -i /tmp/own c-0 true`;
    assert.match(await asUser(current().first, script), /Permission denied/);
  });

  test("the user cannot damage the cluster's key through the container's own home", async () => {
    const { first, provision } = current();
    await asUser(first, `yes | ssh-keygen -q -N '' -f /home/regent/.ssh/id_ed25519; rm -rf /home/regent/.ssh/* /home/user/.ssh`);
    await provision(first);
    assert.equal(await logIn(), loggedIn());
    assert.equal(await logIn('worker'), loggedIn());
  });

  test('the lines that 0.4.0 wrote for all hosts are limited to the containers, and the rest of ~/.ssh/config stays', async () => {
    const { first } = current();
    const own = 'User me\nHost work\n  Port 2222';
    const prepare = 'sh /usr/lib/regent/prepare-home; cat ~/.ssh/config';
    const migrated = await asUser(first, `echo '${oldConfig}\n${own}' > ~/.ssh/config; ${prepare}`);
    assert.ok(migrated.endsWith(`\nHost *\n${own}`), migrated);
    assert.equal(await asUser(first, prepare), migrated);
    const settings = await asUser(first, 'ssh -G work 2>/dev/null');
    for (const line of ['user me', 'port 2222', 'identityfile ~/.ssh/id_ed25519']) assert.ok(settings.split('\n').includes(line), line);
    assert.doesNotMatch(settings, /regent_revoked_keys|ssh_user_regent|ssh_known_hosts/);
    assert.equal(`${await asUser(first, `rm ~/.ssh/config; ${prepare}`)}\n${own}`, migrated);
    assert.equal(await asUser(first, `echo '${own}\n${oldConfig}' > ~/.ssh/config; ${prepare}`), `${own}\n${oldConfig}`);
  });

  test('logins between containers work while the share hangs', async (t) => {
    const { first, second } = current();
    for (const { real } of [first, second]) {
      real.inside(`setsid python3 -c ${singleQuote(hangShare)} >/dev/null 2>&1 &`);
      await until('the share hangs', () => real.inside('cat /run/hung.pid 2>/dev/null; true') !== '', 20_000, 50);
      t.after(() =>
        real.inside(`kill $(cat /run/hung.pid); python3 -c 'import ctypes; ctypes.CDLL(None).umount2(b"/mnt/regent/share", 2)'`),
      );
    }
    // This is the login of `regent verify`.
    const command = `ssh ${options()} c-1 /usr/lib/regent/expendable hostname`;
    assert.equal(
      (await first.real.run(`timeout -s KILL 60 chpst -u regent:regent env HOME=/shared/home ${command}`)).trim(),
      second.taskId,
    );
  });
}
