/**
 * Files, packages, terminals and logins in real containers of the node image, with the daemon's configuration, and what of them survives a
 * failover. The file runs in its own network namespace.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { script } from '../../../src/adapters/ssh/scripts.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { runCell } from '../../../src/operations/verify/jupyter-probe.ts';
import type { NodeEvent, NodeShell } from '../../../src/ports/node-shell.ts';
import { longCellTimeout, until } from '../../support/deadline.ts';
import { environmentCases, timezone } from './environment-cases.ts';
import { openNotebookShell } from '../../contract/ports/notebook-shell.ts';
import { noNode, NodeRoot, type RealNode } from '../../contract/ports/real-node.ts';
import { rerunInNamespace, isInNamespace } from '../../contract/namespace.ts';
import { saveCases } from './saves.ts';

const address = '127.61.0.1';
const base = `http://${address}:8888`;

interface Session {
  readonly id: string;
  readonly kernel: { readonly id: string };
}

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

  /** Kills the current container, and starts Jupyter in a new one with the same share. */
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
    ({ shell, daemonKey } = await openNotebookShell({ jupyterToken: 'token', timezone }));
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
  const cellIn = async (kernelId: string, code: string): Promise<string> =>
    (await runCell(`${base.replace('http', 'ws')}/api/kernels/${kernelId}/channels?token=token`, code, true, longCellTimeout)).trim();
  const openSession = (path: string): Promise<Session> =>
    api('POST', '/api/sessions', { path, name: path, type: 'notebook', kernel: { name: 'python3' } });
  /** Runs one cell in a new kernel, and returns its output. */
  async function run(code: string, notebook = 'work.ipynb'): Promise<string> {
    const session = await openSession(notebook);
    try {
      return await cellIn(session.kernel.id, code);
    } finally {
      await api('DELETE', `/api/sessions/${session.id}`);
    }
  }

  test('a failed request is logged without the token in its URL', async () => {
    assert.equal((await fetch(`${base}/api/contents/none.txt?content=0&token=token`)).status, 404);
    // The logger writes asynchronously.
    const output = await until('the request is logged', () => {
      const log = node.inside('cat /run/regent/jupyter-log/current');
      return /GET \/api\/contents\/none\.txt/.test(log) ? log : null;
    });
    assert.doesNotMatch(output, /token=token/);
  });

  test('a file is downloaded as it was saved', async () => {
    await api('PUT', '/api/contents/t.txt', { type: 'file', format: 'text', content: 'as it was' });
    const answer = await ask('/files/t.txt');
    assert.equal(answer.status, 200);
    assert.equal(await answer.text(), 'as it was');
  });

  test('a folder that is not empty is deleted', async () => {
    await api('PUT', '/api/contents/full', { type: 'directory' });
    await api('PUT', '/api/contents/full/inside.txt', { type: 'file', format: 'text', content: '' });
    await api('DELETE', '/api/contents/full');
    assert.equal((await ask('/api/contents/full?content=0')).status, 404);
  });

  test('a file is renamed', async () => {
    await api('PUT', '/api/contents/old.txt', { type: 'file', format: 'text', content: 'the same' });
    await api('PATCH', '/api/contents/old.txt', { path: 'new.txt' });
    assert.equal(await (await ask('/files/new.txt')).text(), 'the same');
    assert.equal((await ask('/api/contents/old.txt?content=0')).status, 404);
  });

  test('a terminal runs commands in the notebook folder', async () => {
    const { name } = await api<{ name: string }>('POST', '/api/terminals');
    const terminal = new WebSocket(`${base.replace('http', 'ws')}/terminals/websocket/${name}?token=token`);
    terminal.onopen = () => terminal.send(JSON.stringify(['stdin', 'echo $((6 * 7)) > typing && mv typing typed.txt\r']));
    await until('the command has run', () => existsSync(join(share, 'notebooks/typed.txt')));
    assert.equal(await (await ask('/files/typed.txt')).text(), '42\n');
    terminal.close();
    await api('DELETE', `/api/terminals/${name}`);
  });

  test('each kernel knows its notebook and folder and is a child of the supervisor, whether or not it was preloaded', async () => {
    const notebooks = ['one', 'two', 'three'];
    for (const folder of notebooks) await api('PUT', `/api/contents/${folder}`, { type: 'directory' });
    const code = `import os
parent = open(f"/proc/{os.getppid()}/cmdline").read()
print(os.path.basename(os.getcwd()), os.path.basename(__session__), parent.count("regent-supervisor"))`;
    assert.deepEqual(
      await Promise.all(notebooks.map((name) => run(code, `${name}/${name}.ipynb`))),
      notebooks.map((name) => `${name} ${name}.ipynb 1`),
    );
  });

  test('the spare kernel becomes the next kernel, and is replaced when it dies or the packages of the user change', async () => {
    const spare = (): string => node.inside('pgrep -f "^[^ ]*python -m regent_jupyter.kernels.spare"; true').trim();
    const next = (former: string): Promise<string> =>
      until('there is a new spare kernel', () => (['', former].includes(spare()) ? null : spare()), 30_000, 100);
    const first = await next('');
    node.inside('chpst -u regent:regent /usr/lib/regent/prepare-home');
    assert.equal(await run('import os; print(os.getpid())'), first);
    const second = await next(first);
    node.inside(`kill -KILL ${second}`);
    assert.equal(await run('print(6 * 7)'), '42', 'a kernel starts also without a spare');
    const third = await next(second);
    node.inside('chpst -u regent:regent sh -c "cd /opt/packages/python/lib/python3.*/site-packages; touch new.py; rm new.py"');
    await next(third);
  });

  test('a kernel has numpy, pandas and matplotlib', async () => {
    const code = `import numpy, pandas, matplotlib.pyplot as plot
plot.plot([1, 2]); plot.savefig('p.png')
print(int(numpy.arange(4).sum()), len(pandas.DataFrame({'a': [1]})))`;
    assert.match(await run(code), /^6 1/);
    assert.equal((await ask('/files/p.png')).status, 200);
  });

  test("a container's hostname resolves before the hosts table lists it", async () => {
    const printed = await run('import socket; print(socket.gethostname(), socket.gethostbyname(socket.gethostname()))');
    assert.match(printed, /^contract-s0-g1-i1 \d+\.\d+\.\d+\.\d+$/);
    assert.match(node.inside('hostname -i'), /\d/);
    assert.doesNotMatch(node.inside('cat /etc/hosts'), /contract/);
  });

  test("a user's packages are stored on the share, and take precedence over the image's", async () => {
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

  test("a package's data and configuration for Jupyter are found, and pip sees no broken requirement in the image", async () => {
    const install = `cd /opt/packages/python; mkdir -p share/jupyter/kernels/ours etc/jupyter/labconfig
echo '{"argv": ["python"], "display_name": "Ours", "language": "python"}' > share/jupyter/kernels/ours/kernel.json
echo '{"fromPackage": "found"}' > etc/jupyter/labconfig/page_config.json`;
    assert.equal(
      await run(`import subprocess; print(subprocess.call(["regent-packages", "run", "sh", "-ec", ${JSON.stringify(install)}]))`),
      '0',
    );
    assert.ok('ours' in (await api<{ kernelspecs: object }>('GET', '/api/kernelspecs')).kernelspecs);
    assert.match(await (await ask('/lab')).text(), /"fromPackage": "found"/);
    assert.match(node.inside('/opt/jupyter/bin/python -B -m pip check'), /No broken requirements/);
  });

  test('the disk guard frees the caches, and counts neither the packages nor what the kernel supervisor guards', () => {
    const asUser = (command: string): string => node.inside(`chpst -u regent:regent ${command}`);
    const writtenMib = (): number =>
      Number(node.inside(`bash -c ${shellQuote(script('disk-usage', String(2 ** 50)))}`).split(' ')[1]) / 2 ** 20;
    const large = '/opt/packages/python/large';
    const guarded = '/run/regent/kernels/disk-guarded';
    asUser(`/usr/lib/regent/bin/regent-packages run fallocate -l 40M ${large}`);
    asUser('sh -c "mkdir -p /home/regent/.cache; fallocate -l 40M /home/regent/.cache/large"');
    try {
      assert.equal(writtenMib(), 0);
      asUser(`rm ${guarded}`);
      assert.ok(writtenMib() < 30);
      asUser('fallocate -l 40M /scratch/large');
      assert.ok(writtenMib() > 30);
      assert.equal(node.inside('ls /home/regent/.cache/large 2>/dev/null; cat /run/regent/min-free-disk'), `${2 ** 50}\n`);
    } finally {
      node.inside('rm -f /scratch/large /run/regent/min-free-disk');
      asUser(`touch ${guarded}`);
      asUser(`/usr/lib/regent/bin/regent-packages run rm ${large}`);
    }
  });

  test('pip fails promptly if no package index is reachable', async () => {
    const printed = await run(`import time
began = time.time()
get_ipython().run_line_magic('pip', 'install there-is-no-such-package')
print('took', int(time.time() - began))`);
    assert.match(printed, /this container reaches no index of packages/);
    assert.ok(Number(/took (\d+)/.exec(printed)?.[1]) < 20, printed);
  });

  /** The command with which a user logs in to this container as the same user. */
  const ssh = (user: 'root' | 'regent', options = ''): string =>
    `chpst -u ${user}:${user} ssh -b ${address} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null ${options} ${user}@${address}`;

  test('Jupyter, kernels and logins have less CPU priority than sshd, and the OOM killer takes kernels first, then Jupyter', async () => {
    const priorities = `import os
for pid in os.getpid(), os.getppid(): print(os.getpriority(os.PRIO_PROCESS, pid), int(open(f"/proc/{pid}/oom_score_adj").read()))`;
    assert.equal(await run(priorities), '15 1000\n5 500');
    assert.ok(Number(node.inside('cat /proc/$(cat /etc/service/sshd/supervise/pid)/oom_score_adj')) < 500);
    assert.equal(node.inside('ps -o ni= -p $(cat /etc/service/sshd/supervise/pid)').trim(), '0');
    const logIn = (user: 'root' | 'regent', command: string): string => node.inside(`${ssh(user)} ${command} 2>/dev/null`).trim();
    assert.equal(logIn('root', 'nice'), '0');
    assert.equal(logIn('regent', `'nice; cat /proc/self/oom_score_adj; echo "as  asked"; exit 3' || echo $?`), '10\n1000\nas  asked\n3');
    assert.match(node.inside(`echo 'shopt login_shell; exit' | ${ssh('regent')} -tt 2>/dev/null`), /login_shell\s+on/);
  });

  test("a kernel cannot reach the host's ciphers, even without Docker's filter", async () => {
    // The type is invalid, so that an unfiltered call loads no module.
    const code = 'import socket\ntry: socket.socket(socket.AF_ALG, 255)\nexcept OSError as error: print(type(error).__name__)';
    assert.equal(await run(code), 'PermissionError');
  });

  test("a login has the notebook's home, or a warning and the container's own while the share is unavailable", async () => {
    const logIn = (): string => node.inside(`${ssh('regent', '-o LogLevel=ERROR')} 'echo $HOME $PWD; command -v python3' 2>&1`);
    assert.equal(logIn(), '/shared/home /shared/home\n/opt/packages/python/bin/python3\n');
    node.inside('mv /shared /away');
    try {
      assert.match(logIn(), /^regent: the share is unavailable.*\n\/home\/regent \/home\/regent\n\/opt\/jupyter\/bin\/python3\n$/);
    } finally {
      node.inside('mv /away /shared');
    }
  });

  test('sessions and terminals are reopened in the next container, and checkpointed variables are restored', async () => {
    const idsOf = ({ id, kernel }: Session): readonly string[] => [id, kernel.id];
    const [plain, keeping] = [await openSession('plain.ipynb'), await openSession('keeping.ipynb')];
    const { name } = await api<{ name: string }>('POST', '/api/terminals');
    await cellIn(plain.kernel.id, 'answer = 42');
    await cellIn(keeping.kernel.id, '%load_ext regent');
    await cellIn(keeping.kernel.id, 'twice = lambda x: 2 * x\nfirst = second = [21]\nimport threading; lock = threading.Lock()');
    await cellIn(keeping.kernel.id, 'import regent; regent.save()');
    const list = join(share, '.jupyter/open.json');
    await until('the share lists the terminal', () => existsSync(list) && readFileSync(list, 'utf8').includes(`"id": "terminal/${name}"`));

    await serveFrom('contract-s0-g1-i2');
    assert.deepEqual((await api<readonly Session[]>('GET', '/api/sessions')).map(idsOf), [plain, keeping].map(idsOf));
    // Like JupyterLab, this waits for the kernels without a timeout.
    for (const { kernel } of [plain, keeping])
      await once(new WebSocket(`${base.replace('http', 'ws')}/api/kernels/${kernel.id}/channels?token=token`), 'open');
    assert.equal(await cellIn(plain.kernel.id, 'print("answer" in globals())'), 'False');
    const output = await cellIn(keeping.kernel.id, 'first.append(0); print(twice(second[0]), len(second))');
    assert.match(output, /restored \d variables as of the end of cell \[3\]\nregent: not restored: lock \(.*\)\n42 2$/);
    await api('POST', `/api/kernels/${keeping.kernel.id}/restart`);
    assert.equal(await cellIn(keeping.kernel.id, 'print("twice" in globals())'), 'False', 'a kernel that its user restarts is empty');
    assert.deepEqual(await api('GET', `/api/terminals/${name}`).then((found) => (found as { name: string }).name), name);
    for (const { id } of [plain, keeping]) await api('DELETE', `/api/sessions/${id}`);
    await api('DELETE', `/api/terminals/${name}`);
  });

  test('a killed kernel is reported with its notebook', async () => {
    events.length = 0;
    const { id, kernel } = await openSession('killed.ipynb');
    node.inside(`kill -KILL ${await cellIn(kernel.id, 'import os; print(os.getpid())')}`);
    await until('the kill is reported', () => events.some(({ kind }) => kind === 'kernelEnded'));
    await api('DELETE', `/api/sessions/${id}`);
    // The container cannot see its cgroup, so the cause is unknown.
    assert.deepEqual(events, [{ kind: 'kernelEnded', notebook: 'killed.ipynb', outOfMemory: null }]);
  });

  test('a login uses UTF-8, and an unknown TERM falls back to xterm-256color', async () => {
    const shellOf = (term: string): string =>
      node.inside(`env -i HOME=/root TERM=${term} bash -lc 'echo $TERM; tput -T $TERM cols >/dev/null && echo known'`);
    assert.equal(shellOf('xterm-from-next-year'), 'xterm-256color\nknown\n');
    assert.equal(shellOf('tmux-256color'), 'tmux-256color\nknown\n');
    const greeting = node.inside(`${ssh('root', '-o SendEnv=LANG')} 'locale charmap' 2>/dev/null || true`);
    assert.equal(greeting.trim(), 'UTF-8');
  });

  test('notebook trust, history, settings and packages survive a failover', async () => {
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
    const { id, kernel } = await openSession('work.ipynb');
    assert.match(await cellIn(kernel.id, '%history -g remembered'), /answer = 'remembered'/);
    assert.match(await cellIn(kernel.id, '%history ~1/'), /remembered/);
    assert.equal(
      await cellIn(kernel.id, `import ours; print(ours.where, open(__import__('os').path.expanduser('~/.gitconfig')).read())`),
      'user 1 [user]',
    );
    await api('DELETE', `/api/sessions/${id}`);
    const files = readdirSync(share, { recursive: true }).map(String);
    assert.deepEqual(
      files.filter((file) => /\.(sqlite|db)/.test(file)),
      [],
      'no SQLite in the share',
    );
  });

  const channelsUrl = (kernelId: string): string => `ws://${address}:8888/api/kernels/${kernelId}/channels?token=token`;
  environmentCases({ api, run, inside: (command) => node.inside(command), ssh: ssh('regent'), channelsUrl });
  saveCases({ share, api, inside: (command) => node.inside(command), failOver: () => serveFrom('contract-s0-g3-i3') });
}

if (isInNamespace) {
  describe('a notebook', cases);
} else {
  // Four containers and a dozen kernels take minutes on a busy machine.
  test('a notebook in real containers', { skip: noNode, timeout: 900_000 }, (t) => rerunInNamespace(t, import.meta.filename));
}
