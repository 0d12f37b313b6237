/** A stopped cluster of the last release on GlusterFS moves to a folder at `up`. The local journey upgrades a running one. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { clusterPaths, readDescription, readFormerDescription, servicesFolder } from '../../../src/modes/local/description.ts';
import { stopService } from '../../../src/modes/local/host/services.ts';
import { command, tryCommand } from '../../../src/util/process.ts';
import { prepareRelease } from '../../servers/hosts/releases.ts';
import { until } from '../../support/deadline.ts';
import { leftovers } from './leftovers.ts';
import { asUser, succeeds } from './lifecycle/etcd-client.ts';
import { listen, main, name, regent, removeCluster, tryRegent } from './test-cluster.ts';

const { run, state } = clusterPaths(name);
const mounted = join(run, 'agents/agent1/storage/share/notebooks');
const [share, incoming] = [join(state, 'storage/share'), join(state, 'storage/share.incoming')];
const sh = (folder: string, script: string) => command('env', [`--chdir=${folder}`, 'bash', '-ec', script], { timeoutMs: 300_000 });

const createFiles = `
  mkdir work; cd work; mkdir many empty locked acl
  for k in $(seq 200); do echo $k >many/$k; done
  head -c 20M /dev/urandom >large; truncate -s 50M sparse; echo end >>sparse
  for file in $'line\\nbreak' $'latin\\xe9' '-n ü *' .hidden outdated deleted locked/in acl/file; do echo old >"./$file"; done
  ln large many/hard; ln -s /etc/shadow absolute; ln -s nowhere dangling; mkfifo pipe
  setfattr -n user.origin -v 'a b' large empty
  chown -hR 1000:1000 .; chown 1234:77 .hidden; chmod 4751 .hidden; chmod 0 locked; chmod 3775 empty
  touch -h -d '2001-02-03 04:05:06.123456789' dangling large empty`;
const listFiles = `
  cd work; find . -printf '%p %y %U:%G %m %T@ %l' '(' -type f -printf ' %s %n' -o -true ')' -printf '\\0' | sort -z | tr '\\0' '\\n' | cat -v
  find . -type f -print0 | sort -z | xargs -0 sha256sum | cat -v; getfattr -d large empty`;

let checkout = '';
let files = '';
const released = (...args: readonly string[]) =>
  tryCommand(join(checkout, 'regent'), [...args, '--name', name], {
    env: { ...process.env, REGENT_CACHE: join(checkout, '.cache') },
    timeoutMs: 900_000,
  });

before(async () => {
  checkout = await prepareRelease('4ac42b21');
  await succeeds(released('up', '--listen', listen));
  await sh(mounted, createFiles);
  await asUser('etcdctl put app/key kept');
  // That release's client refuses ACLs, but a restored or copied brick can have them.
  await sh(
    state,
    'for folder in agents/*/brick/data/notebooks/work/acl; do setfacl -m u:4321:r $folder/file; setfacl -dm g:55:r $folder; done',
  );
  // The first brick misses the last changes, so a copy of that brick would be wrong.
  const cluster = readDescription(name) ?? assert.fail();
  await stopService(servicesFolder(cluster), 'bricks-agent1');
  const [pidFile = ''] = globSync(join(run, 'agents/agent1/run/gluster/vols/share/*.pid'));
  process.kill(Number(readFileSync(pidFile, 'utf8')), 'SIGKILL');
  await sh(
    mounted,
    'echo new and longer >work/outdated; rm work/deleted; mv work/many work/moved; echo saved >work/tmp; mv work/tmp work/moved/1',
  );
  files = await sh(mounted, listFiles);
  await succeeds(released('down'));
});
after(async () => {
  await tryCommand('umount', [join(state, 'storage')]);
  await removeCluster();
});

/** Starts `up`, and kills it once the condition holds. */
async function killUpWhen(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const child = spawn(process.execPath, [main, 'up', '--name', name], { stdio: ['ignore', 'ignore', 'pipe'] });
  const [exit, stderr] = [once(child, 'exit'), text(child.stderr)];
  await until(what, async () => child.exitCode !== null || (await holds()), 300_000, 10).finally(() => child.kill('SIGKILL'));
  assert.deepEqual(await exit, [null, 'SIGKILL'], await stderr);
}

const runs = async (pattern: string) => (await tryCommand('pgrep', ['-f', `^rsync ${pattern}${incoming}`])).exitCode === 0;

test('a move that is killed while it copies or compares leaves the bricks as the share, and no copying process', async () => {
  await killUpWhen('the copy has begun', () => existsSync(join(incoming, 'notebooks/work/large')));
  await until('the copy has ended with its command', async () => !(await runs('.*')));
  await killUpWhen('the comparison has begun', () => runs('.*--dry-run.*'));
  assert.deepEqual([readFormerDescription(name)?.ownShare, existsSync(share)], [undefined, false]);
});

test('without room, up says what is missing, and the last release still serves the bricks', async () => {
  await command('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'small', join(state, 'storage')]);
  const { exitCode, stderr } = await tryRegent('up');
  assert.equal(exitCode, 3, stderr);
  assert.match(stderr, /need \d+ MiB more free space on the disk of .*Free that space/s);
  await command('umount', [join(state, 'storage')]);
  assert.match((await tryRegent('up', '--storage', 'replicated')).stderr, /cannot change in place/);
  await succeeds(released('up'));
  assert.match(await regent('status'), /^Storage +replicated \(GlusterFS, 3 copies/m);
  assert.equal(await sh(mounted, listFiles), files);
  await asUser('echo later >/shared/notebooks/later.txt');
  await regent('down');
});

test('missing bricks stop the start, so that an empty volume never becomes the share', async () => {
  renameSync(join(state, 'agents'), join(state, 'away'));
  const { stderr } = await tryRegent('up').finally(() => renameSync(join(state, 'away'), join(state, 'agents')));
  assert.match(stderr, /held the files of the cluster .* but 3 of 3 are missing/);
});

test('after a kill at the switch, up has every file with its attributes, and runs no GlusterFS', async () => {
  await killUpWhen('the description names the folder', () => readFormerDescription(name)?.ownShare === 'folder');
  // The last step of the switch follows too soon for a kill.
  if (existsSync(share)) renameSync(share, incoming);
  const { exitCode, stderr } = await tryRegent('up');
  assert.equal(exitCode, 0, stderr);
  assert.equal(await sh(join(share, 'notebooks'), listFiles), files);
  assert.match(await sh(join(share, 'notebooks/work'), 'getfacl -n acl acl/file'), /default:group:55:r--.*user:4321:r--/s);
  assert.equal(await sh(join(share, 'notebooks/work'), 'du -m sparse'), '1\tsparse\n');
  assert.equal(
    await asUser('cd /shared/notebooks; cat later.txt work/outdated; etcdctl get app/key'),
    'later\nnew and longer\napp/key\nkept',
  );
  assert.doesNotMatch(await regent('status', '--json'), /glusterd|share-agent/);

  assert.equal(readFileSync(join(state, 'agents/agent2/brick/data/notebooks/later.txt'), 'utf8'), 'later\n');
  await sh('/', /remove them with: (.*)/.exec(stderr)?.[1] ?? assert.fail(stderr));
  assert.doesNotMatch((await tryRegent('up')).stderr, /bricks/);
  assert.ok((await regent('verify')).includes(`storage: ${share} (one copy`));
});

test('the last release refuses the moved cluster, and a start refuses a missing folder', async () => {
  await regent('down');
  assert.match((await released('up')).stderr, /has format "2\+folder"/);
  renameSync(share, `${share}.away`);
  mkdirSync(share);
  assert.match((await tryRegent('up')).stderr, /held the files of the cluster .* but is empty/);
  rmSync(share, { recursive: true });
  renameSync(`${share}.away`, share);
});

test('a purge deletes the folder', async () => {
  await regent('down', '--purge');
  assert.deepEqual([existsSync(state), await leftovers(name)], [false, []]);
});
