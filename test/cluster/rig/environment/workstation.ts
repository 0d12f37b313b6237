/** Reaching the cluster from outside: `cp`, `ssh-config`, and nginx on a sub-path. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { tryCommand } from '../../../../src/util/process.ts';
import { faults, observeRoles } from '../../../../src/operations/verify/chaos/faults.ts';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { socketPath } from '../../../../src/modes/local/access/cluster-files.ts';
import { until } from '../../../support/deadline.ts';
import { baseUrl, login, outputOf, type GetWorld } from './context.ts';
import { freePort } from '../../../support/free-ports.ts';
import { main, regent, tryRegent } from '../test-cluster.ts';
import { readStatus } from '../../../../src/modes/local/access/api.ts';

const run = (program: string, ...args: readonly string[]): Promise<string> => outputOf(tryCommand(program, args, { timeoutMs: 120_000 }));

export function workstationTests(world: GetWorld): void {
  test('cp copies a folder with odd names in, for the notebook user, and out again', async () => {
    using scratch = mkdtempDisposableSync(join(tmpdir(), 'regent-cp-'));
    const [source, back] = [join(scratch.path, 'in: $(x)'), join(scratch.path, 'back')];
    const odd = `a [1]*? 'b' "c" \\ {d,e}; é`;
    const files = new Map([odd, '-rf', 'new\nline', 'sub/.hidden', 'a 1xy'].map((file) => [file, randomBytes(1_000)]));
    for (const folder of [join(source, 'sub/empty'), back]) mkdirSync(folder, { recursive: true });
    for (const [file, bytes] of files) writeFileSync(join(source, file), bytes, { mode: 0o750 });
    await regent('cp', source, ':');
    assert.equal(await login(world(), 2, "find /shared/notebooks/in:* -printf '%u:%g\\n' | uniq -c | xargs"), '8 regent:regent');
    await regent('cp', `${world().name}-1:in: $(x)`, `:in: $(x)/${odd}`, back);
    assert.deepEqual(readdirSync(back).toSorted(), [odd, 'in: $(x)']);
    for (const [file, bytes] of files) assert.deepEqual(readFileSync(join(back, 'in: $(x)', file)), bytes, file);
    const { mode, uid } = statSync(join(back, odd));
    assert.deepEqual([mode & 0o777, uid], [0o750, process.getuid?.()]);

    const missing = await tryRegent('cp', ':absent', back);
    assert.equal(missing.exitCode, 1);
    assert.match(missing.stderr, /absent: No such file/);
  });

  test('Jupyter works behind nginx on a sub-path, and the gateway keeps its own routes', async () => {
    using scratch = mkdtempDisposableSync(join(tmpdir(), 'regent-nginx-'));
    const { token, outside } = world();
    const gateway = new URL(outside.url).origin;
    assert.equal(await regent('token', '--url'), `${gateway}${baseUrl}lab?token=${token}`);
    for (const route of ['health', 'ready']) assert.equal((await fetch(`${gateway}/.regent/${route}`)).status, 200);

    const host = `127.0.0.1:${await freePort()}`;
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`).join(' ');
    writeFileSync(
      join(scratch.path, 'nginx.conf'),
      `daemon off; master_process off; pid pid; events {}
      http { access_log off; ${temporary} server { listen ${host}; location ${baseUrl} {
        proxy_pass ${gateway};
        proxy_http_version 1.1;
        proxy_set_header Host $http_host;
        proxy_set_header Upgrade $http_upgrade;
        proxy_set_header Connection $http_connection;
      } } }`,
    );
    const nginx = spawn('nginx', ['-p', scratch.path, '-c', 'nginx.conf', '-e', 'stderr'], { stdio: ['ignore', 'ignore', 'inherit'] });
    await once(nginx, 'spawn');
    try {
      const url = `http://${host}${baseUrl}`;
      const page = await until('nginx answers', () => fetch(`${url}lab?token=${token}`).catch(() => null));
      const script = /<script[^>]* src="([^"]+)"/.exec(await page.text())?.[1] ?? assert.fail('the page has no script');
      const cookie = page.headers.getSetCookie().map((line) => line.split(';')[0]);
      const headers = { cookie: cookie.join('; '), origin: `http://${host}` };
      for (const path of [script, 'api/me']) assert.equal((await fetch(new URL(path, url), { headers })).status, 200, path);
      const started = await fetch(`${url}api/kernels?token=${token}`, { method: 'POST' });
      const kernel = `${host}${started.headers.get('location')}`;
      assert.equal((await runCell(`ws://${kernel}/channels?token=${token}`, 'print(6 * 7)')).trim(), '42');
      assert.equal((await fetch(`http://${kernel}?token=${token}`, { method: 'DELETE' })).status, 204);
    } finally {
      nginx.kill('SIGKILL');
    }
  });

  // Last, because it moves the leader.
  test('with ssh-config, plain ssh, scp and rsync work, and the cluster name follows the leader', async () => {
    using scratch = mkdtempDisposableSync(join(tmpdir(), 'regent ssh%config-'));
    const { name } = world();
    const config = join(scratch.path, 'config');
    const environment = ['-u', 'SUDO_UID', `XDG_CACHE_HOME=${scratch.path}`];
    const text = await run('env', ...environment, process.execPath, main, 'ssh-config', '--name', name);
    writeFileSync(config, `${text}\n`, { mode: 0o600 });
    const ssh = (...args: readonly string[]): Promise<string> => run('ssh', '-F', config, '-o', 'BatchMode=yes', ...args);
    const leader = async (): Promise<string | undefined> =>
      (await readStatus(socketPath(name)))?.containers.find((container) => container.name === `${name}-0`)?.taskId;

    await run('scp', '-F', config, config, `${name}-1:copied`);
    await run('rsync', '-a', '-e', `ssh -F '${config}'`, `${name}:copied`, join(scratch.path, 'synced'));
    assert.equal(readFileSync(join(scratch.path, 'synced'), 'utf8'), `${text}\n`);
    // VS Code forwards a port to its server in the container.
    assert.match(await run('sh', '-c', 'echo | ssh -F "$1" -W 127.0.0.1:22 "$2"', 'sh', config, name), /^SSH-2.0-OpenSSH/);

    const before = await until('there is a leader', leader);
    await login(world(), 0, 'rm copied');
    await faults['move-leader'].inject(await observeRoles(world(), Math.random));
    const after = await until('another container leads', () => leader().then((now) => (now === before ? null : now)), 60_000, 200);
    await until('ssh reaches the new leader', async () => (await ssh(name, 'hostname').catch(String)) === after, 60_000);
  });
}
