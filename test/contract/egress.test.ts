/** Real clients in a real container, through the real proxy, against servers in the test's own namespaces. */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { runCell } from '../../src/operations/verify/jupyter-probe.ts';
import { EgressReconciler, type EgressReconcilerOptions } from '../../src/adapters/egress/reconciler.ts';
import { openEtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { openAuthority } from '../../src/adapters/ssh/authority.ts';
import { createNodeShell } from '../../src/adapters/ssh/node-shell.ts';
import { ConnectionPool } from '../../src/adapters/ssh/pool.ts';
import { isFullRun } from '../support/extent.ts';
import { provideWheels } from '../fixtures/wheels.ts';
import { GitServer } from '../support/git-server.ts';
import { memorySecrets } from '../support/memory-secrets.ts';
import { longCellTimeout, until, within } from '../support/deadline.ts';
import { prepareNamespaces, siteProxy, startSite } from './egress/site.ts';
import { sshCases } from './egress/ssh.ts';
import { rerunInNamespace, isInNamespace } from './namespace.ts';
import { noNode, NodeRoot, type RealNode } from './ports/real-node.ts';

const node = { taskId: 'lab-s0-g1-i1', address: '127.61.0.1' };
const blocked = /Blocked by Regent's egress setting/;
const never = new AbortController().signal;

function cases(): void {
  const root = new NodeRoot();
  const share = mkdtempSync(join(tmpdir(), 'regent-share-'));
  chmodSync(share, 0o755);
  let entries = ['none'];
  let site: Awaited<ReturnType<typeof startSite>>;
  let shell: ReturnType<typeof createNodeShell>;
  let pool: ConnectionPool;
  let container: RealNode;
  let options: EgressReconcilerOptions;
  let reconciler: EgressReconciler;
  let gitServer: GitServer;
  let kernelId = '';

  async function setEgress(value: string): Promise<void> {
    entries = value.split(',');
    await Promise.all(await reconciler.reconcile());
  }

  /** Runs a command as an SSH login of the notebook user does. Resolves to its output, and its status if it failed. */
  async function login(command: string): Promise<string> {
    const script = 'SSH_ORIGINAL_COMMAND=$(cat) HOME=/home/regent chpst -u regent:regent /usr/lib/regent/login 2>&1';
    const { exitCode, stdout } = await (await pool.connection(node, never)).run(script, { stdin: command, signal: never });
    return exitCode === 0 ? stdout.trim() : `${stdout}failed: ${exitCode}`;
  }
  const cell = async (code: string): Promise<string> =>
    (await runCell(`ws://${node.address}:8888/api/kernels/${kernelId}/channels?token=token`, code, true, longCellTimeout)).trim();
  const retriedCell = (code: string): Promise<string> => until('the kernel answers', () => cell(code).catch(() => null), 60_000, 200);
  const python = (code: string): Promise<string> => login(`python3 - <<'EOF'\n${code}\nEOF`);
  const urlopen = (url: string, run = python): Promise<string> =>
    run(`import urllib.request\ntry: print(urllib.request.urlopen('${url}').read().decode())\nexcept OSError as error: print(error)`);
  const pipInstall = (scheme: string): string =>
    `pip install --cert /etc/ssl/certs/ca-certificates.crt --trusted-host index.test -i ${scheme}://index.test/simple hello`;

  before(async () => {
    site = await startSite(share);
    const authority = await openAuthority('lab', memorySecrets());
    const secrets = { jupyterToken: 'token', cookieSecret: 'cookie', snapshotKey: 'a key' };
    const etcdAuthority = await openEtcdAuthority('lab', memorySecrets());
    const common = { clusterName: 'lab', names: () => [], authority, etcdAuthority, standby: 'warm' } as const;
    shell = createNodeShell({ ...common, ...secrets, egress: () => entries });
    pool = new ConnectionPool(authority);
    container = root.start(authority.daemonKeys[0]?.publicKey ?? '', node.taskId, share, node.address);
    gitServer = await GitServer.start(root, '203.0.113.1');
    const { hostKeyFingerprint: fingerprint } = await shell.provision(node, { expectedFingerprint: null, keepsJupyter: false }, never);
    // Provisioning reloads sshd, which refuses connections for a moment.
    await pool.pin(node, fingerprint, never);
    writeFileSync(join(share, 'ca.pem'), site.authority);
    await pool.run(node, 'trusting the site', 'cat /shared/ca.pem > /etc/ssl/certs/ca-certificates.crt', never);
    await pool.run(node, 'publishing', 'cd /shared && sh', never, readFileSync(join(import.meta.dirname, 'egress/publish.sh'), 'utf8'));
    await shell.writeHosts(node, '127.0.0.1 localhost\n10.60.0.2 lab-1 lab-s1-g1-i1\n', never);
    await shell.startJupyter(node, never);
    const created = await fetch(`http://${node.address}:8888/api/kernels?token=token`, { method: 'POST', body: '{}' });
    ({ id: kernelId } = (await created.json()) as { id: string });
    await retriedCell('1');
    options = {
      entries: () => entries,
      upstream: undefined,
      bypass: [],
      readNodes: () => Promise.resolve([{ ...node, fingerprint }]),
      readClosed: () => Promise.resolve(['198.51.100.2', '10.60.0.0/16']),
      privateKeys: () => authority.daemonKeys.map(({ privateKey }) => privateKey),
      install: (each) => shell.reinstall(each, fingerprint, never),
    };
    reconciler = new EgressReconciler(options);
    await setEgress('none');
  });
  after(async () => {
    // They are missing if the setup has failed.
    reconciler?.stop();
    gitServer?.[Symbol.dispose]();
    site.close();
    pool.close();
    await shell.close();
    await container.end();
    await root.remove();
    rmSync(share, { recursive: true, force: true });
  });

  test('with none, every client fails and names the setting', async () => {
    for (const scheme of ['http', 'https']) {
      assert.match(await login(pipInstall(scheme)), blocked);
      assert.match(await urlopen(`${scheme}://data.test/data.txt`), blocked);
      for (const command of [`git clone ${scheme}://git.test/hello.git`, `curl -fsS ${scheme}://data.test/data.txt`])
        assert.match(await login(command), /Blocked by Regent's egress setting: it is none[^]*failed: \d+$/);
    }
    assert.match(await urlopen('https://data.test/data.txt', retriedCell), blocked);
    assert.match(await login('wget https://data.test/data.txt'), blocked);
    assert.match(await login('git clone git@git.test:hello.git'), blocked);
    assert.equal(site.seen.connections, 0);
  });

  test('a DNS lookup fails without waiting for a name server', async () => {
    const server = createSocket('udp4').bind(53);
    let queries = 0;
    await once(
      server.on('message', () => (queries += 1)),
      'listening',
    );
    try {
      assert.equal(
        await python("import socket\ntry: socket.getaddrinfo('data.test', 80)\nexcept socket.gaierror: print('failed')"),
        'failed',
      );
      assert.equal(queries, 0);
    } finally {
      server.close();
    }
  });

  test('other containers and localhost are reached by name, task id and address, even with none', async () => {
    for (const host of ['localhost', 'lab-1', 'lab-s1-g1-i1', '10.60.0.2', '127.0.0.2'])
      assert.equal(await urlopen(`http://${host}/data.txt`), 'some data', host);
    assert.equal(await login('curl -sk https://10.60.0.2/data.txt'), 'some data');
  });

  test('with a list, the running kernel installs a package and reads a URL, and git clones', async () => {
    await setEgress('index.test,*.test:443,data.test:80,git.test:22');
    // On a busy machine, the installation outlasts the client's wait for one cell.
    const printed = await cell(`%${pipInstall('https')}`).catch(String);
    assert.equal(await retriedCell('import hello; print(hello.greeting)'), 'from the index', printed);
    for (const scheme of ['http', 'https']) assert.equal(await urlopen(`${scheme}://data.test/data.txt`, retriedCell), 'some data');
    assert.equal(await login('git clone -q https://git.test/hello.git && cat hello/hello.py'), 'greeting = "from the index"');
    assert.match(await login('ssh -o BatchMode=yes git.test'), /Host key verification failed/);
  });

  sshCases(() => ({ gitServer, share, login, cell: retriedCell, setEgress }));

  test('large bodies arrive intact in both directions', async () => {
    await setEgress('data.test');
    for (const url of ['http://data.test', 'https://data.test']) {
      assert.equal(await login(`curl -sS ${url}/large.bin | cmp - /shared/large.bin`), '');
      assert.equal(await login(`curl -sS -T - ${url}/echo < /shared/large.bin | cmp - /shared/large.bin`), '');
    }
  });

  test('an unlisted host or port is refused by name, also after a redirect', async () => {
    await setEgress('data.test:443');
    assert.match(await urlopen('http://data.test/data.txt'), /egress setting: data.test:80 is not listed/);
    assert.match(await login('git clone https://git.test/hello.git again'), /egress setting: git.test:443 is not listed/);
    assert.match(await login('curl -L https://data.test/redirect?to=https://other.test/'), /egress setting: other.test:443 is not listed/);
    assert.doesNotMatch(await login('curl -fsS https://data.test/missing'), /egress/);
  });

  test('internet opens public addresses, and private ones that are listed', async () => {
    await setEgress('internet');
    assert.equal(await urlopen('https://other.test/data.txt'), 'some data');
    assert.match(await urlopen('https://mirror.test/data.txt'), /egress setting: mirror.test:443 has a private address/);
    assert.match(await urlopen('https://unknown.test/'), /cannot resolve unknown.test/);
    assert.match(await urlopen('https://other.test:444/'), /cannot connect to other.test:444 \(ECONNREFUSED\)/);
    await setEgress('internet,mirror.test');
    assert.equal(await urlopen('https://mirror.test/data.txt'), 'some data');
  });

  test('no value opens loopback, link-local, the host, the control plane or the pool', async () => {
    await setEgress('internet,*.test,0.0.0.0/0,::/0');
    const names = ['loopback', 'metadata', 'host', 'control', 'pool', 'mixed'].map((name) => `${name}.test`);
    const connections = site.seen.connections;
    for (const host of [...names, '169.254.169.254', '2130706433', '0xa9fea9fe', '[::ffff:7f00:1]', '[0:0::1]', '198.51.100.1'])
      for (const request of [`CONNECT ${host}:80`, `GET http://${host}/`])
        assert.match(
          await login(`printf '${request} HTTP/1.1\\r\\n\\r\\n' | nc 127.0.0.1 3128`),
          /^HTTP\/1.1 403 .*no value opens/,
          request,
        );
    assert.equal(site.seen.connections, connections);
    assert.match(await urlopen('http://data.test/redirect?to=http://metadata.test/'), /no value opens/);
  });

  test('malformed requests are refused, and the proxy keeps serving', async () => {
    for (const request of ['GET / HTTP/1.1', 'nonsense', 'CONNECT data.test HTTP/1.1', 'CONNECT a:99999 HTTP/1.1', 'GET ftp://a/ HTTP/1.1'])
      assert.match(await login(`printf '${request}\\r\\n\\r\\n' | nc 127.0.0.1 3128`), /^HTTP\/1.1 400 /, request);
    assert.equal(await urlopen('http://data.test/data.txt'), 'some data');
  });

  test('a change closes only the connections that it no longer allows', async () => {
    const hosts = ['data.test', 'other.test'];
    const [kept, cut] = hosts.map((host) => login(`curl -sNo ${host} https://${host}/endless`)) as [Promise<string>, Promise<string>];
    await until('both downloads run', async () => (await login(`cat ${hosts.join(' ')}`)) === 'started\nstarted', 20_000, 100);
    await setEgress('data.test');
    assert.match(await within('the download fails', cut), /failed/);
    assert.equal(await login('pgrep -cx curl'), '1');
    await setEgress('none');
    assert.match(await within('the download fails', kept), /failed/);
    assert.match(await urlopen('https://data.test/data.txt'), /it is none/);
    await until('no relay is left', async () => (await login('pgrep -cx socat')) === '1', 20_000, 100);
  });

  test("a request waits for the next daemon's proxy, which uses the site's proxy", async () => {
    await setEgress('internet,mirror.test');
    reconciler.stop();
    // A request that reaches the dying proxy is lost with it.
    const connect = () => login('socat /dev/null UNIX-CONNECT:/run/regent/egress.sock');
    await until('the old proxy has gone', async () => /failed: /.test(await connect()), 20_000, 100);
    const waiting = urlopen('https://remote.test/data.txt');
    reconciler = new EgressReconciler({ ...options, upstream: siteProxy, bypass: ['mirror.test'] });
    await setEgress('internet,mirror.test');
    assert.equal(await waiting, 'some data');
    for (const url of ['http://data.test', 'https://mirror.test']) assert.equal(await urlopen(`${url}/data.txt`), 'some data');
    assert.match(await urlopen('https://other.test/'), /egress-proxy answered 403/);
    assert.match(await urlopen('https://control.test/'), /no value opens/);
    assert.deepEqual(site.seen.proxied, ['remote.test:443', 'http://data.test/data.txt', 'other.test:443']);
  });

  test('with direct, a login has no proxy variables', async () => {
    await setEgress('direct');
    assert.equal(await login('env | grep -i _proxy=; curl -s http://203.0.113.1/data.txt'), 'some data');
  });
}

if (isInNamespace) describe('egress', { concurrency: 1 }, cases);
else
  test('egress', { skip: noNode }, async (t) => {
    if (isFullRun) await provideWheels('dask');
    await rerunInNamespace(t, import.meta.filename, prepareNamespaces);
  });
