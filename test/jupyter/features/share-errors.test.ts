/** A share that is reconnecting fails one call and serves the next. strace injects such an error at each lookup in turn. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { tryCommand } from '../../../src/util/process.ts';
import { noNode, NodeRoot } from '../../contract/ports/real-node.ts';
import { ci } from '../../support/tags.ts';

type Check = (exitCode: number | null, stdout: string) => void;
const environment = ['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'PYTHONPATH=/usr/lib/regent/python'];
const lookups = ['%%stat', 'readlink', '/access'];

describe('one failed lookup on the share', { skip: noNode, ...ci }, () => {
  let node: NodeRoot;
  const root = (): string => join(node.folder, 'root');
  const onShare = (path: string): string => join(root(), 'mnt/regent/share', path);
  const read = (path: string): string => readFileSync(onShare(path), 'utf8');
  before(() => {
    node = new NodeRoot();
    // These tests add files to the image, so they use a hard-linked copy.
    execFileSync('cp', ['-al', node.image, root()]);
    execFileSync('sh', ['-c', 'rm -f dev/null; install -m 666 /dev/null dev/null'], { cwd: root() });
  });
  after(() => node.remove());

  function fillShare(script: string): void {
    execFileSync('sh', ['-ec', `rm -rf share; mkdir share; cd share; ${script}; chown -hR 1000:1000 .`], { cwd: onShare('..') });
  }

  /** Runs the command in the image, once for each lookup of these paths and also without an error. */
  async function failEachLookup(
    setup: string,
    paths: string[],
    command: string[],
    check: Check,
    { calls = lookups, error = 'ENOTCONN' } = {},
  ) {
    const trace = join(node.folder, 'trace');
    let injected = 0;
    // strace counts the calls of each process and kind separately.
    for (const call of calls)
      for (let k = 1; ; k += 1, injected += 1) {
        fillShare(setup);
        const fault = [`--trace=${call}`, `--inject=${call}:error=${error}:when=${k}`, ...paths.map((path) => `-P/shared/${path}`)];
        const { exitCode, stdout, stderr } = await tryCommand('strace', [
          '-fo',
          trace,
          ...fault,
          'chroot',
          root(),
          ...environment,
          ...command,
        ]);
        check(exitCode, stdout);
        if (readFileSync(trace, 'utf8').includes('INJECTED')) continue;
        assert.equal(exitCode, 0, stderr);
        break;
      }
    assert.ok(injected > 0, 'no error was injected');
  }

  const makeFolder = ['/usr/lib/regent/users-folder', '755', '/shared/notebooks'];
  const asUser = ['chpst', '-u', 'regent:regent'];
  const prepareHome = [...asUser, '/usr/lib/regent/prepare-home'];
  const operations = readFileSync(join(import.meta.dirname, 'share_operations.py'), 'utf8');
  const python = (...args: string[]): string[] => ['/opt/jupyter/bin/python', '-Bc', operations, ...args];

  test('does not move the notebooks aside, nor a link to them', async () => {
    for (const setup of ['mkdir notebooks', 'mkdir data; ln -s data notebooks'])
      await failEachLookup(`${setup}; echo work > notebooks/a`, ['notebooks'], makeFolder, () => {
        assert.deepEqual([read('notebooks/a'), existsSync(onShare('notebooks.former'))], ['work\n', false]);
      });
  });

  test('is distinguished from a file or an unusable link, which is moved aside', () => {
    for (const setup of [
      'echo x > notebooks',
      ...['nowhere', 'notebooks', '/etc/shadow', '/root/x'].map((to) => `ln -s ${to} notebooks`),
    ]) {
      fillShare(setup);
      execFileSync('chroot', [root(), ...makeFolder]);
      assert.deepEqual([lstatSync(onShare('notebooks')).isDirectory(), readdirSync(onShare('')).length], [true, 2], setup);
    }
  });

  test("does not overwrite the user's settings", async () => {
    const files = ['.bashrc', '.profile', '.ssh/config', 'python/pip.conf'].map((f) => `home/${f}`);
    const setup = `mkdir -p home/.ssh home/python; echo mine | tee ${files.join(' ')}`;
    await failEachLookup(setup, files, prepareHome, () => {
      for (const file of files) assert.equal(read(file), 'mine\n', file);
    });
  });

  test("does not give a login on the share the container's home", async () => {
    const login = [...asUser, 'bash', '-c', 'cd /shared/home && . /etc/profile.d/regent.sh && echo $HOME'];
    await failEachLookup('mkdir home', ['home'], login, (exitCode, stdout) =>
      assert.equal(stdout.trim(), exitCode === 0 ? '/shared/home' : ''),
    );
  });

  test("does not make a save drop the file's attributes", async () => {
    const imagePython = [root(), '/usr/bin/python3', '-BSc'];
    const setup = `printf old > file; chroot ${imagePython.join(' ')} 'import os; os.setxattr("/shared/file", "user.tag", b"kept")'`;
    const check = (): void => {
      assert.equal(
        String(execFileSync('chroot', [...imagePython, 'import os; print(os.getxattr("/shared/file", "user.tag"))'])),
        "b'kept'\n",
      );
    };
    await failEachLookup(setup, ['file'], python('save', '/shared/file'), check, { calls: ['listxattr', 'getxattr'], error: 'ESTALE' });
  });

  test('does not make a new etcd cluster skip an intact snapshot', () => {
    const code = createHmac('sha256', 'key').update('keys').digest('hex').slice(0, 32);
    const name = `20260101T000000Z-r5-ab-${code}.db`;
    fillShare(`mkdir -p .regent/snapshots; printf keys > .regent/snapshots/${name}`);
    execFileSync('chown', ['-R', '0:0', onShare('.regent')]);
    const trace = join(node.folder, 'trace');
    const fault = ['--trace=read', '--inject=read:error=EIO:when=1', `-P${onShare(`.regent/snapshots/${name}`)}`];
    const seed = ['/usr/bin/python3', '-Bsc', operations, 'seed_etcd'];
    const command = ['chroot', root(), ...environment, 'ETCD_INITIAL_CLUSTER=', ...seed];
    assert.equal(String(execFileSync('strace', ['-fo', trace, ...fault, ...command])), 'keys\n[]\n');
    assert.match(readFileSync(trace, 'utf8'), /INJECTED/);
  });

  test('does not make a save replace a link', async () => {
    await failEachLookup('printf old > file; ln -s file link', ['link'], python('save', '/shared/link'), (exitCode) => {
      assert.deepEqual([read('file'), lstatSync(onShare('link')).isSymbolicLink()], [exitCode === 0 ? 'new' : 'old', true]);
    });
  });

  test('does not make an upload succeed without its file', async () => {
    const staged = `.jupyter/staging/chunks-${execFileSync('sha256sum', { input: '/shared/file', encoding: 'utf8' }).slice(0, 64)}`;
    await failEachLookup('printf old > file', [staged], python('upload', '/shared/file'), (exitCode) => {
      assert.equal(read('file'), exitCode === 0 ? 'new' : 'old');
    });
  });
});
