/** The clients and mount options of docs/operations/deployment.md#mount-options, against real servers. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { pythonDirectory } from '../../../src/host/image/image.ts';
import { inParallel } from '../../../src/modes/servers/server.ts';
import { testShare } from '../../../src/modes/servers/share-test/run.ts';
import { command } from '../../../src/util/process.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { provideTestEnvironment } from '../../support/python/environment.ts';
import { cephMonitor, nfsServer, startClients, type Client } from './file-systems/guest.ts';
import { thisCheckout } from '../hosts/test-host.ts';

const nfs = (options: string, path = '/share'): string => `mount -t nfs -o ${options} ${nfsServer}:${path}`;
const recommended = {
  'NFS 4': nfs('vers=4.2,hard,actimeo=0'),
  CephFS: `mount -i -t ceph -o name=admin,wsync,recover_session=clean ${cephMonitor}:/`,
};
const unsuitable: Readonly<Record<string, readonly [mount: string, expected: RegExp]>> = {
  'NFS 3 with nolock': [nfs('vers=3,nolock,actimeo=0', '/media/share'), /^locks: .*without nolock/],
  'NFS 4 with its default cache': [nfs('vers=4.2'), /^new-file: .*actimeo=0.*\nrename: .*actimeo=0/],
  'NFS 4 with root_squash': [nfs('vers=4.2,actimeo=0', '/squashed'), /^ownership: .*no_root_squash/],
  'ceph-fuse 16': ['ceph-fuse >/dev/null 2>&1', /^counter: .*kernel's CephFS client/],
};
const pythonTests = [
  'tests/jobs/test_job_files.py',
  'tests/outputs/test_files.py',
  ...['saves', 'checkpoints', 'restores', 'file_operations', 'open_files'].map((topic) => `tests/versions/test_${topic}.py`),
];

describe('three clients of a network file system', () => {
  const cleanup = new AsyncDisposableStack();
  let clients: readonly Client[];
  let python: string;

  before(async () => {
    python = await provideTestEnvironment();
    // This writes the bytecode, which the guest would take minutes to compile.
    const collect = ['-m', 'pytest', '--collect-only', ...pythonTests];
    await command('env', [`--chdir=${pythonDirectory}`, '--unset=PYTHONDONTWRITEBYTECODE', python, ...collect], { timeoutMs: 600_000 });
    const interpreter = (await command(python, ['-c', 'import sys; print(sys.base_prefix)'])).trim();
    assert.notEqual(interpreter, '/usr', 'the guest has its own /usr, so this test needs a Python 3.13 from another folder');
    const sources = ['image', 'test/fixtures'].map((folder) => join(thisCheckout, folder));
    clients = await startClients(cleanup, [interpreter, dirname(dirname(python)), ...sources]);
  });
  after(() => cleanup.disposeAsync());

  async function mountOnAll(t: TestContext, mount: string): Promise<void> {
    t.after(() => inParallel(clients, (client) => client.sh('umount --lazy /mnt')));
    await inParallel(clients, (client) => client.sh(`${mount} /mnt`));
  }

  /** One line for each problem. The timeout allows for emulation on a busy machine. */
  async function problemsWith(t: TestContext, mount: string): Promise<string> {
    await mountOnAll(t, mount);
    const startMs = performance.now();
    const problems = await testShare(clients, '/mnt', 240_000);
    const lines = problems.map(({ property, message, fix }) => `${property}: ${message} ${fix}`).join('\n');
    t.diagnostic(`${Math.round(performance.now() - startMs)} ms ${lines}`);
    assert.equal(await clients[0]?.sh("find /mnt -maxdepth 1 -name '.regent*'"), '');
    return lines;
  }

  for (const [name, [mount, expected]] of Object.entries(unsuitable))
    test(`${name} fails the share test, which names the cure`, async (t) => assert.match(await problemsWith(t, mount), expected));

  for (const [name, mount] of Object.entries(recommended)) {
    test(`${name} passes the share test`, async (t) => assert.equal(await problemsWith(t, mount), ''));

    test(`the Python tests of saves and of the jobs' ledger pass on ${name}`, async (t) => {
      await mountOnAll(t, mount);
      const output = await clients[0]?.sh(`install -d -o 1000 -g 1000 /mnt/home; cd ${shellQuote(pythonDirectory)}
        HOME=/tmp HYPOTHESIS_STORAGE_DIRECTORY=/tmp/hypothesis USER=regent setpriv --reuid=1000 --regid=1000 --clear-groups \
          ${shellQuote(python)} -m pytest -q --tb=short -p no:cacheprovider -k 'not imitated' --basetemp=/mnt/home/tests ${pythonTests.join(' ')}`);
      t.diagnostic(/\d+ passed.*/.exec(output ?? '')?.[0] ?? assert.fail(output));
    });
  }
});
