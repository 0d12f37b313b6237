/** Checkpoints with the default settings. The local journey has the crash of a kernel, and image/python/tests/checkpoint the details. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, describe, test } from 'node:test';
import { until } from '../../support/deadline.ts';
import { asUser, docker, idOf, members, succeeds } from './lifecycle/etcd-client.ts';
import { openNotebook } from './operations/variables.ts';
import { openJupyter } from './storage-folder/disk.ts';
import { healthy, regent, removeCluster, topic } from './test-cluster.ts';

const streamRows = `import http.server, threading, requests
class Rows(http.server.BaseHTTPRequestHandler):
    def do_GET(self): self.send_response(200); self.end_headers(); self.wfile.write(b"row\\n" * 5000)
    def log_message(self, *_): pass
server = http.server.HTTPServer(("127.0.0.1", 0), Rows); threading.Thread(target=server.serve_forever, daemon=True).start()
session = requests.Session(); session.trust_env = False
response = session.get(f"http://127.0.0.1:{server.server_port}", stream=True); lines = response.iter_lines(); next(lines)`;

/** Each import inserts a row through native code. */
const inserting = `import sqlite3
with sqlite3.connect("imports.db") as db: db.execute("create table if not exists t (n)"); db.execute("insert into t values (1)")
class Record: pass`;
const countImports = (): Promise<string> =>
  asUser(
    `python3 -c 'import sqlite3; print(*sqlite3.connect("/shared/notebooks/imports.db").execute("select count(*) from t").fetchone())'`,
  );

async function streamTest(): Promise<void> {
  await using jupyter = await openJupyter();
  for (const [index, first] of ['pass', '%load_ext regent'].entries()) {
    const notebook = await openNotebook(jupyter, `stream${index}.ipynb`);
    assert.equal(await notebook.run(first), '');
    assert.equal(/not saved/.test(await notebook.run(streamRows)), first !== 'pass');
    assert.ok('response' in (await notebook.shows('partial')));
    assert.match(await notebook.run('print(1 + len(list(lines)))'), /^5000$/m);
    await jupyter.stopKernel(notebook.id);
  }
}

async function passwordTest(): Promise<void> {
  await using jupyter = await openJupyter();
  const notebook = await openNotebook(jupyter, 'password.ipynb');
  const [socket, password] = [await jupyter.connectToKernel(notebook.id), randomUUID()];
  const send = (channel: string, type: string, content: object): void => {
    const header = { msg_id: randomUUID(), msg_type: type, session: 'test', version: '5.3' };
    socket.send(JSON.stringify({ channel, header, parent_header: {}, metadata: {}, content }));
  };
  socket.on('message', (data: Buffer) => data.includes('"input_request"') && send('stdin', 'input_reply', { value: password }));
  const code = 'from getpass import getpass; password = getpass(); long = "x" * 99_999 + password; other = "y" * 99_999';
  send('shell', 'execute_request', { code, silent: false, allow_stdin: true });
  const problems = await notebook.shows('partial').finally(() => socket.close());
  assert.deepEqual(Object.keys(problems).toSorted(), ['long', 'password']);
  const count = (text: string): Promise<string> => asUser(`grep -rlF ${text} /shared/home/.regent/variables | wc -l`);
  assert.deepEqual([await count(password), await count('yyyyyyyy')], ['0', '1']);
  await jupyter.request('DELETE', '/api/contents/password.ipynb');
  await notebook.isDeleted();
  await jupyter.stopKernel(notebook.id);
}

async function failoverTest(): Promise<void> {
  await using jupyter = await openJupyter();
  await jupyter.save('inserting.py', inserting);
  await jupyter.save('helper.py', 'def answer(): return 1');
  const [keeping, declining] = [await openNotebook(jupyter, 'keeping.ipynb'), await openNotebook(jupyter, 'declining.ipynb')];
  assert.equal(await declining.run('%unload_ext regent\nx = 42'), '');
  assert.equal(await keeping.run('%load_ext autoreload\n%autoreload 2'), '');
  assert.equal(await keeping.run('import inserting; from helper import answer; record = inserting.Record(); x = 42'), '');
  await keeping.shows('saved');
  const killed = idOf((await members())[0]);
  await succeeds(docker('kill', killed));
  await healthy([killed]);
  await until(
    'the kernel is restored',
    () =>
      jupyter.runInKernel(keeping.id, 'pass').then(
        () => true,
        () => false,
      ),
    60_000,
    250,
  );
  assert.equal(await countImports(), '1');
  assert.match(await keeping.run('print(x, answer())'), /restored 4 variables.*\n.*imported again.*inserting.*\n42 1\n$/);
  await jupyter.save('helper.py', 'def answer(): return 22');
  assert.equal(await keeping.run('print(answer())'), '22\n');
  assert.equal(await declining.run('y = 1; print("x" in globals())'), 'False\n');
  await declining.endWith('import os; os._exit(1)');
  assert.equal(await declining.run('print("y" in globals())'), 'False\n');
  await keeping.endWith('exit()');
  assert.equal(await keeping.run('print("x" in globals())'), 'False\n');
  for (const { id } of [keeping, declining]) await jupyter.stopKernel(id);
}

describe('variables', () => {
  after(removeCluster);

  topic('checkpoints', [], () => {
    test('a streamed response keeps all rows, and only a notebook that has opted in is warned', streamTest);
    test('a password is never written, and the checkpoint is deleted with its notebook', passwordTest);
    test('a failover runs none of the code, and keeps %autoreload and an opt-out; exit() starts empty', failoverTest);

    test('a cell that reads one of 400,000 dicts does not wait, and `down` keeps them', async (t) => {
      await using jupyter = await openJupyter();
      const notebook = await openNotebook(jupyter, 'rows.ipynb');
      await notebook.run('rows = [{"n": n} for n in range(400_000)]');
      const start = performance.now();
      assert.equal(await notebook.run('print(rows[0])'), "{'n': 0}\n");
      const tookMs = performance.now() - start;
      t.diagnostic(`rows[0] took ${Math.round(tookMs)} ms`);
      assert.ok(tookMs < 1_000);
      await until(
        'they are saved',
        async () => /"saved", "cell": 2/.test(await asUser(`cat /shared/home/.regent/variables/${notebook.id}.data/status`)),
        60_000,
        250,
      );
      await regent('down');
      await regent('up');
      assert.match(await notebook.run('print(len(rows))'), /^400000$/m);
    });
  });
});
