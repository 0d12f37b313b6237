/**
 * What people who work in a notebook meet, in real containers of the node image with the daemon's own configuration: files, packages,
 * names, terminals, and that what belongs to them is the same in the next container. In a network of its own, as `node-shell.test.ts`.
 */
import assert from 'node:assert/strict';
import { once as awaited } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { openEtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { openAuthority } from '../../src/adapters/ssh/authority.ts';
import { createNodeShell } from '../../src/adapters/ssh/node-shell.ts';
import { runCell } from '../../src/verify/jupyter-probe.ts';
import type { NodeEvent, NodeShell } from '../../src/ports/node-shell.ts';
import { memorySecrets } from '../memory-secrets.ts';
import { patiently, until } from '../patience.ts';
import { noNode, NodeRoot, type RealNode } from './ports/real-node.ts';
import { rerunInNamespace, isInNamespace } from './namespace.ts';
import { saveCases } from './saves.ts';

const address = '127.61.0.1';
const base = `http://${address}:8888`;

function cases(): void {
  const root = new NodeRoot();
  const share = mkdtempSync(join(tmpdir(), 'regent-share-'));
  chmodSync(share, 0o755);
  const never = new AbortController().signal;
  const events: NodeEvent[] = [];
  let shell: NodeShell;
  let node: RealNode;
  let serving = { taskId: 'none', address };
  let daemonKey = '';

  /** A container with Jupyter; the one before is gone, its storage is not. */
  async function serveFrom(taskId: string): Promise<void> {
    await (node as RealNode | undefined)?.end();
    shell.forget(serving);
    serving = { taskId, address };
    node = root.start(daemonKey, taskId, share);
    await shell.provision(serving, { expectedFingerprint: null, keepsJupyter: false }, never);
    shell.watch(serving, (event) => event.kind !== 'kernels' && events.push(event));
    await shell.startJupyter(serving, never);
  }

  before(async () => {
    const authority = await openAuthority('contract', memorySecrets());
    daemonKey = authority.daemonKeys[0]?.publicKey ?? '';
    shell = createNodeShell({
      clusterName: 'contract',
      names: () => [],
      authority,
      etcdAuthority: await openEtcdAuthority('contract', memorySecrets()),
      jupyterToken: 'token',
      cookieSecret: 'cookie',
      snapshotKey: 'a key',
      standby: 'warm',
    });
    await serveFrom('contract-s0-g1-i1');
  });
  after(async () => {
    await shell.close();
    await node.end();
    await root.remove();
    rmSync(share, { recursive: true, force: true });
  });

  const ask = (path: string, init: RequestInit = {}): Promise<Response> =>
    fetch(`${base}${path}`, { ...init, headers: { authorization: 'token token', 'content-type': 'application/json' } });
  const api = async <T>(method: string, path: string, body?: object): Promise<T> => {
    const answer = await ask(path, { method, ...(body === undefined ? {} : { body: JSON.stringify(body) }) });
    const text = await answer.text();
    assert.ok(answer.ok, `${method} ${path}: ${answer.status} ${text}`);
    return (text === '' ? null : JSON.parse(text)) as T;
  };
  const cellIn = async (kernelId: string, code: string, options = patiently): Promise<string> =>
    (await runCell(`${base.replace('http', 'ws')}/api/kernels/${kernelId}/channels?token=token`, code, true, options)).trim();
  /** Runs one cell in a session of its own notebook; what it printed. */
  async function run(code: string, notebook = 'work.ipynb', options = patiently): Promise<string> {
    const session = await api<{ id: string; kernel: { id: string } }>('POST', '/api/sessions', {
      path: notebook,
      name: notebook,
      type: 'notebook',
      kernel: { name: 'python3' },
    });
    try {
      return await cellIn(session.kernel.id, code, options);
    } finally {
      await api('DELETE', `/api/sessions/${session.id}`);
    }
  }
  const once = (title: string, body: () => Promise<void>): void => void test(title, body);

  once('a request that Jupyter refuses is logged without the token in its address', async () => {
    assert.equal((await fetch(`${base}/api/contents/none.txt?content=0&token=token`)).status, 404);
    // What keeps the log writes it down a moment later.
    const said = await until('the request is logged', () => {
      const log = node.inside('cat /run/regent/jupyter-log/current');
      return /GET \/api\/contents\/none\.txt/.test(log) ? log : null;
    });
    assert.doesNotMatch(said, /token=token/);
  });

  once('a file is downloaded as it was saved', async () => {
    await api('PUT', '/api/contents/t.txt', { type: 'file', format: 'text', content: 'as it was' });
    const answer = await ask('/files/t.txt');
    assert.equal(answer.status, 200);
    assert.equal(await answer.text(), 'as it was');
  });

  once('a full folder is deleted', async () => {
    await api('PUT', '/api/contents/full', { type: 'directory' });
    await api('PUT', '/api/contents/full/inside.txt', { type: 'file', format: 'text', content: '' });
    await api('DELETE', '/api/contents/full');
    assert.equal((await ask('/api/contents/full?content=0')).status, 404);
  });

  once('a file is renamed', async () => {
    await api('PUT', '/api/contents/old.txt', { type: 'file', format: 'text', content: 'the same' });
    await api('PATCH', '/api/contents/old.txt', { path: 'new.txt' });
    assert.equal(await (await ask('/files/new.txt')).text(), 'the same');
    assert.equal((await ask('/api/contents/old.txt?content=0')).status, 404);
  });

  once('a terminal runs what is typed, where the notebooks are', async () => {
    const { name } = await api<{ name: string }>('POST', '/api/terminals');
    const terminal = new WebSocket(`${base.replace('http', 'ws')}/terminals/websocket/${name}?token=token`);
    terminal.onopen = () => terminal.send(JSON.stringify(['stdin', 'echo $((6 * 7)) > typing && mv typing typed.txt\r']));
    await until('what was typed is run', () => existsSync(join(share, 'notebooks/typed.txt')));
    assert.equal(await (await ask('/files/typed.txt')).text(), '42\n');
    terminal.close();
    await api('DELETE', `/api/terminals/${name}`);
  });

  once('each kernel knows its notebook and folder and is a child of the supervisor, whether or not it was preloaded', async () => {
    const notebooks = ['one', 'two', 'three'];
    for (const folder of notebooks) await api('PUT', `/api/contents/${folder}`, { type: 'directory' });
    const code = `import os
parent = open(f"/proc/{os.getppid()}/cmdline").read()
print(os.path.basename(os.getcwd()), os.path.basename(__session__), parent.count("regent_supervisor"))`;
    assert.deepEqual(
      await Promise.all(notebooks.map((name) => run(code, `${name}/${name}.ipynb`))),
      notebooks.map((name) => `${name} ${name}.ipynb 1`),
    );
  });

  once('the spare kernel becomes the next kernel, and is replaced when it dies or the packages of the user change', async () => {
    const spare = (): string => node.inside('pgrep -f "^[^ ]*python -m regent_spare_kernel"; true').trim();
    const next = (former: string): Promise<string> =>
      until('there is a new spare kernel', () => (['', former].includes(spare()) ? null : spare()), 30_000, 100);
    const first = await next('');
    node.inside('chpst -u regent:regent /usr/lib/regent/prepare-home');
    assert.equal(await run('import os; print(os.getpid())'), first);
    const second = await next(first);
    node.inside(`kill -KILL ${second}`);
    assert.equal(await run('print(6 * 7)'), '42', 'a kernel starts also without a spare');
    const third = await next(second);
    node.inside('chpst -u regent:regent sh -c "cd /shared/home/python/lib/python3.*/site-packages; touch new.py; rm new.py"');
    await next(third);
  });

  once('a kernel that is restarted has forgotten all, and goes on', async () => {
    const { id } = await api<{ id: string }>('POST', '/api/kernels', { name: 'python3' });
    const isKnown = (): Promise<string> => cellIn(id, 'print("answer" in globals())');
    await cellIn(id, 'answer = 42');
    assert.equal(await isKnown(), 'True');
    await api('POST', `/api/kernels/${id}/restart`);
    assert.equal(await isKnown(), 'False');
    await api('DELETE', `/api/kernels/${id}`);
  });

  once('a kernel has numpy, pandas and matplotlib', async () => {
    const code = `import numpy, pandas, matplotlib.pyplot as plot
plot.plot([1, 2]); plot.savefig('p.png')
print(int(numpy.arange(4).sum()), len(pandas.DataFrame({'a': [1]})))`;
    assert.match(await run(code), /^6 1/);
    assert.equal((await ask('/files/p.png')).status, 200);
  });

  once("a container's own name has its address, before any hosts table names it", async () => {
    const printed = await run('import socket; print(socket.gethostname(), socket.gethostbyname(socket.gethostname()))');
    assert.match(printed, /^contract-s0-g1-i1 \d+\.\d+\.\d+\.\d+$/);
    assert.match(node.inside('hostname -i'), /\d/);
    assert.doesNotMatch(node.inside('cat /etc/hosts'), /contract/);
  });

  once('packages that a user installs are in the share, also newer ones than the image has', async () => {
    const wheel = `import zipfile
def make(name, version):
    info = f'{name}-{version}.dist-info'
    with zipfile.ZipFile(f'{name}-{version}-py3-none-any.whl', 'w') as file:
        file.writestr(f'{name}/__init__.py', f'where = "user {version}"')
        file.writestr(f'{info}/METADATA', f'Metadata-Version: 2.1\\nName: {name}\\nVersion: {version}\\n')
        file.writestr(f'{info}/WHEEL', 'Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n')
        file.writestr(f'{info}/RECORD', '')
make('ours', '1'); make('cycler', '99')
get_ipython().run_line_magic('pip', 'install --no-index ./ours-1-py3-none-any.whl ./cycler-99-py3-none-any.whl')`;
    assert.match(await run(wheel), /Successfully installed cycler-99 ours-1/);
    assert.equal(await run('import ours, cycler; print(ours.where, cycler.where)'), 'user 1 user 99');
  });

  once('where no index of packages is reached, pip says so at once', async () => {
    const printed = await run(`import time
began = time.time()
get_ipython().run_line_magic('pip', 'install there-is-no-such-package')
print('took', int(time.time() - began))`);
    assert.match(printed, /this container reaches no index of packages/);
    assert.ok(Number(/took (\d+)/.exec(printed)?.[1]) < 20, printed);
  });

  once('what runs short of memory ends kernels and terminals first, then Jupyter', async () => {
    const score = async (): Promise<string> =>
      run(`print(open('/proc/self/oom_score_adj').read(), open('/proc/%d/oom_score_adj' % __import__('os').getppid()).read())`);
    assert.match(await score(), /^1000\s+500$/);
    const ofEtcd = Number(node.inside('cat /proc/$(cat /etc/service/sshd/supervise/pid)/oom_score_adj'));
    assert.ok(ofEtcd < 500);
  });

  /** Each user logs in as the same one, by way of its own container's address. */
  const ssh = (user: 'root' | 'regent', options = ''): string =>
    `chpst -u ${user}:${user} ssh -b ${address} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null ${options} ${user}@${address}`;

  once('etcd and sshd have the CPU and the disk before Jupyter, kernels, terminals and logins', async () => {
    assert.equal(await run(`import os; print(os.nice(0), os.getpriority(os.PRIO_PROCESS, os.getppid()))`), '15 5');
    assert.equal(node.inside('ps -o ni= -p $(cat /etc/service/sshd/supervise/pid)').trim(), '0');
    const logIn = (user: 'root' | 'regent', command: string): string => node.inside(`${ssh(user)} ${command} 2>/dev/null`).trim();
    assert.equal(logIn('root', 'nice'), '0');
    assert.equal(logIn('regent', `'nice; cat /proc/self/oom_score_adj; echo "as  asked"; exit 3' || echo $?`), '10\n1000\nas  asked\n3');
    assert.match(node.inside(`echo 'shopt login_shell; exit' | ${ssh('regent')} -tt 2>/dev/null`), /login_shell\s+on/);
  });

  once("a login has the notebook's home, or a warning and the container's own while the share is away", async () => {
    const logIn = (): string => node.inside(`${ssh('regent', '-o LogLevel=ERROR')} 'echo $HOME $PWD; command -v python3' 2>&1`);
    assert.equal(logIn(), '/shared/home /shared/home\n/shared/home/python/bin/python3\n');
    node.inside('mv /shared /away');
    try {
      assert.match(logIn(), /^regent: the share is unavailable.*\n\/home\/regent \/home\/regent\n\/opt\/jupyter\/bin\/python3\n$/);
    } finally {
      node.inside('mv /away /shared');
    }
  });

  once('what is open in a page is open in the next container, too, and variables are back where that was asked for', async () => {
    interface Session {
      readonly id: string;
      readonly kernel: { readonly id: string };
    }
    const open = (path: string): Promise<Session> =>
      api('POST', '/api/sessions', { path, name: path, type: 'notebook', kernel: { name: 'python3' } });
    const idsOf = ({ id, kernel }: Session): readonly string[] => [id, kernel.id];
    const [plain, keeping] = [await open('plain.ipynb'), await open('keeping.ipynb')];
    const { name } = await api<{ name: string }>('POST', '/api/terminals');
    await cellIn(plain.kernel.id, 'answer = 42');
    await cellIn(keeping.kernel.id, '%load_ext regent');
    await cellIn(keeping.kernel.id, 'twice = lambda x: 2 * x\nfirst = second = [21]\nimport threading; lock = threading.Lock()');
    await cellIn(keeping.kernel.id, 'import regent; regent.save()');
    const list = join(share, '.jupyter/open.json');
    await until('it is written down', () => existsSync(list) && readFileSync(list, 'utf8').includes(`"terminals": ["${name}"]`));

    await serveFrom('contract-s0-g1-i2');
    assert.deepEqual((await api<readonly Session[]>('GET', '/api/sessions')).map(idsOf), [plain, keeping].map(idsOf));
    // As the page, which waits for its kernel for as long as that takes.
    for (const { kernel } of [plain, keeping])
      await awaited(new WebSocket(`${base.replace('http', 'ws')}/api/kernels/${kernel.id}/channels?token=token`), 'open');
    assert.equal(await cellIn(plain.kernel.id, 'print("answer" in globals())'), 'False');
    const said = await cellIn(keeping.kernel.id, 'first.append(0); print(twice(second[0]), len(second))');
    assert.match(said, /restored \d variables as of the end of cell \[3\]\nregent: not restored: lock \(.*\)\n42 2$/);
    await api('POST', `/api/kernels/${keeping.kernel.id}/restart`);
    assert.equal(await cellIn(keeping.kernel.id, 'print("twice" in globals())'), 'False', 'a kernel that its user restarts is empty');
    assert.deepEqual(await api('GET', `/api/terminals/${name}`).then((found) => (found as { name: string }).name), name);
    for (const { id } of [plain, keeping]) await api('DELETE', `/api/sessions/${id}`);
    await api('DELETE', `/api/terminals/${name}`);
  });

  once('a kernel that is killed is reported with its notebook', async () => {
    events.length = 0;
    await assert.rejects(run('import os, signal; os.kill(os.getpid(), signal.SIGKILL)', 'greedy.ipynb', { timeoutMs: 25_000 }));
    await until('its end is reported', () => events.some(({ kind }) => kind === 'kernelEnded'));
    // A container without a view of its control groups cannot tell why.
    assert.deepEqual(events, [{ kind: 'kernelEnded', notebook: 'greedy.ipynb', outOfMemory: null }]);
  });

  once('a login reads and writes UTF-8, and a terminal that the image does not know is one it knows', async () => {
    const shellOf = (term: string): string =>
      node.inside(`env -i HOME=/root TERM=${term} bash -lc 'echo $TERM; tput -T $TERM cols >/dev/null && echo known'`);
    assert.equal(shellOf('xterm-from-next-year'), 'xterm-256color\nknown\n');
    assert.equal(shellOf('tmux-256color'), 'tmux-256color\nknown\n');
    const greeting = node.inside(`${ssh('root', '-o SendEnv=LANG')} 'locale charmap' 2>/dev/null || true`);
    assert.equal(greeting.trim(), 'UTF-8');
  });

  once('what belongs to the user is the same in the next container: trust, history, settings, packages', async () => {
    const content = {
      cells: [
        {
          cell_type: 'code',
          id: 'a',
          source: '1',
          metadata: {},
          execution_count: 1,
          outputs: [{ output_type: 'display_data', data: { 'text/html': '<b>1</b>' }, metadata: {} }],
        },
      ],
      metadata: {},
      nbformat: 4,
      nbformat_minor: 5,
    };
    await api('PUT', '/api/contents/trusted.ipynb', { type: 'notebook', content });
    const isTrusted = async (): Promise<boolean> => {
      const { content: read } = await api<{ content: { cells: { metadata: { trusted?: boolean } }[] } }>(
        'GET',
        '/api/contents/trusted.ipynb',
      );
      return read.cells[0]?.metadata.trusted === true;
    };
    assert.equal(await isTrusted(), false);
    await api('POST', '/api/contents/trusted.ipynb/trust');
    assert.equal(await isTrusted(), true);
    await run(`answer = 'remembered'; open(__import__('os').path.expanduser('~/.gitconfig'), 'w').write('[user]')`);
    await serveFrom('contract-s0-g2-i2');
    assert.equal(await isTrusted(), true);
    assert.match(await run(`get_ipython().run_line_magic('history', '-g remembered')`), /answer = 'remembered'/);
    assert.match(await run(`get_ipython().run_line_magic('history', '~1/')`), /remembered/);
    assert.equal(
      await run(`import ours; print(ours.where, open(__import__('os').path.expanduser('~/.gitconfig')).read())`),
      'user 1 [user]',
    );
    const files = readdirSync(share, { recursive: true }).map(String);
    assert.deepEqual(
      files.filter((file) => /\.(sqlite|db)/.test(file)),
      [],
      'no SQLite in the share',
    );
  });

  saveCases({ share, api, inside: (command) => node.inside(command), failOver: () => serveFrom('contract-s0-g3-i3') });
}

if (isInNamespace) {
  describe('a notebook', cases);
} else {
  // Two containers and a dozen kernels, which take minutes where others compute.
  test('a notebook in real containers', { skip: noNode, timeout: 900_000 }, (t) => rerunInNamespace(t, import.meta.filename));
}
