/** The share's consistency guarantee and its recovery from faults, on a real cluster. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, beforeEach, describe, test } from 'node:test';
import { WebSocket } from 'ws';
import { shellQuote } from '../../../../src/util/shell.ts';
import type { ObservedContainer } from '../../../../src/operations/verify/cluster-view.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import { openChaosCluster } from '../../../../src/modes/local/chaos/cluster.ts';
import { fullPartition } from '../../../../src/operations/verify/chaos/cluster.ts';
import { servicesFolder } from '../../../../src/modes/local/description.ts';
import { servicePid } from '../../../../src/modes/local/host/services.ts';
import { until } from '../../../support/deadline.ts';
import { installSmallWheel } from '../../../support/small-wheel.ts';
import { slow } from '../../../support/tags.ts';
import { agentOf, api, healthyContainers, shell, startKernel } from './notebook-user.ts';
import { saveDuringMove } from './planned-move.ts';
import { contentsTests } from '../environment/contents.ts';
import { notebookTests } from '../environment/notebook.ts';
import { workstationTests } from '../environment/workstation.ts';
import { name, regent, tryRegent } from '../test-cluster.ts';

export function fileTests(): void {
  let world: ChaosCluster;
  let leader: ObservedContainer;
  let second: ObservedContainer;
  let third: ObservedContainer;

  const sh = (container: ObservedContainer, script: string): Promise<string> => shell(world, container, script);
  const python = (container: ObservedContainer, ...lines: readonly string[]): Promise<string> =>
    sh(container, `python3 -I -c ${shellQuote(lines.join('\n'))}`);

  const awaitHealthy = async (): Promise<void> => {
    [leader, second, third] = await healthyContainers(world);
  };

  before(async () => {
    // Cutting off one container's agent must not affect the others.
    await regent('rebalance');
    world = await openChaosCluster(name);
  });
  after(() => world.close());

  describe('without faults', () => {
    before(awaitHealthy);

    test('two containers that commit 20 SQLite increments each reach 40', async () => {
      const connect = 'import sqlite3; db = sqlite3.connect("count.db", timeout=150)';
      await python(leader, connect, 'db.executescript("create table t(n); insert into t values (0)")');
      await Promise.all(
        [second, third].map((container) =>
          python(container, connect, 'for _ in range(20): db.execute("update t set n = n + 1"); db.commit()'),
        ),
      );
      assert.equal(await python(leader, connect, 'print(*db.execute("select n from t").fetchone())'), '40');
    });

    test('a change that keeps the size is visible to a container that has read the file', async () => {
      const changes = [
        'printf new > f',
        'printf new > g; touch -r f g; cp -p g f',
        'printf new > g; mv g f',
        'mv f g; printf new > f',
        'rm f; printf new > f',
        `python3 -I -c 'import mmap; f = open("f", "r+b"); m = mmap.mmap(f.fileno(), 0); m[:] = b"new"; m.flush()'`,
      ];
      for (const change of changes) {
        await sh(second, 'printf old > f');
        assert.equal(await sh(third, 'cat f'), 'old');
        await sh(second, change);
        assert.equal(await sh(third, 'cat f'), 'new', change);
      }
    });

    test('readers in every container get a complete version of a file that Jupyter keeps saving', async () => {
      const save = (version: number): Promise<unknown> =>
        api(world, 'PUT', 'contents/saved.py', { type: 'file', format: 'text', content: `${version}\n`.repeat(3_000) });
      const reader = [
        'while True:',
        '    lines = open("saved.py").read().split()',
        '    assert len(lines) == 3000 and len(set(lines)) == 1, (len(lines), set(lines))',
        '    if lines[0] == "25": print(lines[0]); break',
      ];
      await save(10);
      const saveAll = async (): Promise<void> => {
        for (let version = 11; version <= 25; version += 1) await save(version);
      };
      const [, ...read] = await Promise.all([saveAll(), ...[leader, second, third].map((container) => python(container, ...reader))]);
      assert.deepEqual(read, ['25', '25', '25']);
    });

    notebookTests(() => world);
    contentsTests(() => world);
    workstationTests(() => world);
  });

  describe('under faults', () => {
    beforeEach(awaitHealthy);

    test('every save during a planned move succeeds and reads back', () => saveDuringMove(world));

    test('after a remount, kernels and terminals use their files again, or are reported and restarted', async (t) => {
      await sh(leader, 'mkdir "my work"; printf kept > "my work/data"');
      await sh(second, installSmallWheel('/opt/packages/python/bin/pip', 'compiled', 1));
      const plain = await startKernel(world, 'my work/plain.ipynb');
      const holder = await startKernel(world, 'my work/holder.ipynb');
      assert.equal(await plain('import compiled; x = 42; print(compiled.version)'), '1');
      const holderPid = await holder('import os; held = open("data"); print(os.getpid())');
      const { name: terminalName } = await api<{ name: string }>(world, 'POST', 'terminals', { cwd: 'my work' });
      const terminal = new WebSocket(`${world.outside.socketUrl}/terminals/websocket/${terminalName}?token=${world.token}`);
      t.after(() => terminal.terminate());
      let screen = '';
      terminal.on('message', (data: Buffer) => (screen += String((JSON.parse(data.toString()) as unknown[])[1])));
      await once(terminal, 'open');
      const type = (line: string): void => terminal.send(JSON.stringify(['stdin', `${line}\r`]));
      // The job has a mapping only: no descriptor and no working directory on the share.
      type('cp /bin/sleep job; (cd /; exec "$OLDPWD/job" 600) &');
      await until('the job runs', async () => (await sh(leader, 'pidof job || true')) !== '', 20_000, 100);
      // A save leaves Jupyter's log of earlier versions open.
      const save = (content: string): Promise<unknown> => api(world, 'PUT', 'contents/log.txt', { type: 'file', format: 'text', content });
      await save('before');
      const jupyterPid = (): Promise<string> => sh(leader, 'pgrep -of "regent_standby[.]py"');
      const pidBefore = await jupyterPid();

      const { cluster } = readClusterFiles(name);
      for (const agent of cluster.agents)
        process.kill(servicePid(servicesFolder(cluster), `share-${agent.name}`) ?? assert.fail(), 'SIGKILL');

      await until('the job is reported', () => /regent: process \d+ \('job'\) lost access to '.*my work\/job'/.test(screen), 40_000);
      assert.equal(await plain('print(x, open("data").read())'), '42 kept');
      type('echo "read:$(cat data):$((1 + 1))"');
      assert.equal((await until('the shell answers', () => /read:(\w*):2/.exec(screen)))[1], 'kept');
      const isReported = async (): Promise<boolean> =>
        (await world.parts.daemon())?.decisions.some(
          ({ code, fields }) => code === 'kernel.killed' && fields.notebook.includes('holder.ipynb'),
        ) === true;
      await until('the kernel restart is reported', isReported, 30_000, 200);
      assert.equal(await holder(`import os; print(os.getpid() != ${holderPid}, open("data").read())`), 'True kept');
      const { warnings } = JSON.parse((await tryRegent('verify', '--json')).stdout) as { warnings: string[] };
      assert.equal(warnings.length, 1, warnings.join('\n'));
      assert.match(warnings.join(), /\('job'\) lost access/);
      assert.equal(await jupyterPid(), pidBefore, 'Jupyter was restarted');
      await save('after the remount');
      await sh(leader, 'printf overwritten > log.txt');
      assert.match(JSON.stringify(await api(world, 'GET', 'regent/versions?path=log.txt')), /"bytes":17\b/);
    });

    // The standby that takes over, and its spare kernel, were started before the remount above.
    test('after a leader kill Jupyter serves the last save, although the followers had read the one before', async () => {
      const save = (source: string): Promise<unknown> => {
        const cells = [{ id: 'a', cell_type: 'code', source, metadata: {}, outputs: [], execution_count: null }];
        return api(world, 'PUT', 'contents/rate.ipynb', {
          type: 'notebook',
          content: { cells, metadata: {}, nbformat: 4, nbformat_minor: 5 },
        });
      };
      await sh(leader, installSmallWheel('/opt/packages/python/bin/pip', 'replaced', 1));
      await save('rate = 1');
      for (const follower of [second, third]) assert.match(await sh(follower, 'cat rate.ipynb'), /rate = 1/);
      await save('rate = 2');
      await world.engine.kill(leader.id, 'SIGKILL');
      const served = await until('Jupyter answers', () => api<object>(world, 'GET', 'contents/rate.ipynb').catch(() => null), 60_000, 100);
      assert.match(JSON.stringify(served), /rate = 2/);
      const run = await startKernel(world, 'rate.ipynb');
      assert.match(await run('print(open("rate.ipynb").read())'), /rate = 2/);
      // The replacement is among them, and has only the share to get the package from.
      for (const container of await healthyContainers(world))
        assert.equal(await sh(container, `/opt/packages/python/bin/python -c 'import replaced; replaced.main()'`), 'replaced 1');
    });

    test('a writer whose agent is cut off loses its lock, and cannot write when it returns', async (t) => {
      const lock = ['import fcntl, os, time', 'f = os.open("locked", os.O_RDWR | os.O_CREAT)', 'fcntl.lockf(f, fcntl.LOCK_EX)'];
      const writer = python(
        second,
        ...lock,
        'os.pwrite(f, b"first", 0)',
        'while not os.path.exists("/tmp/resume"): time.sleep(0.1)',
        'try: os.pwrite(f, b"stale", 0)',
        'except OSError: print("refused")',
      ).catch(String);
      await until('the writer has the lock', async () => (await sh(leader, 'cat locked || true')) === 'first');
      // A running daemon could replace the unreachable container, and with it the writer.
      const { pid: daemon } = await until('the daemon answers', () => world.parts.daemon());
      world.parts.signal(daemon, 'SIGSTOP');
      t.after(() => world.parts.signal(daemon, 'SIGCONT'));
      const reconnect = await world.cutOff(fullPartition(await agentOf(world, second)));
      const startMs = performance.now();
      try {
        await python(leader, ...lock, 'os.pwrite(f, b"later", 0)', 'os.fsync(f)');
      } finally {
        await reconnect();
      }
      const blockedMs = Math.round(performance.now() - startMs);
      t.diagnostic(`blocked for ${blockedMs} ms`);
      // Without the keepers, the lock is held until the session times out after 30 s.
      assert.ok(blockedMs < 20_000, `blocked for ${blockedMs} ms`);
      await until('the agent can write again', () => sh(second, 'touch back && touch /tmp/resume').catch(() => null), 60_000, 200);
      assert.equal(await writer, 'refused');
      assert.equal(await sh(third, 'cat locked'), 'later');
    });

    test('chaos mix checks its file workload against the model', slow, async () => {
      const { exitCode, stdout: out, stderr: err } = await tryRegent('chaos', 'mix', '--count', '2', '--seed', '430');
      assert.equal(exitCode, 0, out + err);
      assert.match(err, /SIGKILL to the storage/);
      assert.match(out, /[1-9]\d* file changes .* [1-9]\d* checked reads, [1-9]\d* locked updates/);
    });
  });
}
