/** The programs, memory, logins and packages that a notebook has. */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { command } from '../../../../src/util/process.ts';
import { shellQuote } from '../../../../src/util/shell.ts';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import { cacheDirectory, imageSources } from '../../../../src/host/image/image.ts';
import { pythonOf } from '../../../../src/host/image/wheels.ts';
import { longCellTimeout } from '../../../support/deadline.ts';
import { installSmallWheel } from '../../../support/small-wheel.ts';
import { slow } from '../../../support/tags.ts';
import { api } from '../lifecycle/notebook-user.ts';
import { login, type GetWorld } from './context.ts';
import { regent } from '../test-cluster.ts';

async function kernel(world: ChaosCluster, t: TestContext): Promise<(code: string) => Promise<string>> {
  const { id } = await api<{ id: string }>(world, 'POST', 'kernels', { name: 'python3' });
  t.after(() => world.outside.ask(`/api/kernels/${id}`, { method: 'DELETE', headers: { authorization: `token ${world.token}` } }));
  return async (code) =>
    (await runCell(`${world.outside.socketUrl}/api/kernels/${id}/channels?token=${world.token}`, code, true, longCellTimeout)).trim();
}

export function notebookTests(world: GetWorld): void {
  test('git, rsync, curl, an editor, venv and libgomp work', async () => {
    const script = `set -e; cd "$(mktemp -d)"
      git init -q a; echo kept > a/f; git -C a add f; git -C a -c user.name=n -c user.email=n@example.org commit -qm first
      git clone -q "file://$PWD/a" b; rsync -a b/ c; curl -sS "file://$PWD/c/f"
      nano --version >/dev/null; vi --version >/dev/null
      python -c 'import ctypes, ensurepip; print(ctypes.CDLL("libgomp.so.1").omp_get_num_threads(), ensurepip.version() > "")'
      python -m venv --without-pip v; v/bin/python -c 'import sys; print(sys.prefix.endswith("/v"))'`;
    assert.equal(await login(world(), 1, script), 'kept\n1 True\nTrue');
  });

  test('a kernel fills 100 MiB of shared memory', async (t) => {
    const run = await kernel(world(), t);
    const code = `from multiprocessing.shared_memory import SharedMemory
m = SharedMemory(create=True, size=100 << 20)
for k in range(100): m.buf[k << 20:(k + 1) << 20] = b"x" * (1 << 20)
print(chr(m.buf[-1])); m.close(); m.unlink()`;
    assert.equal(await run(code), 'x');
  });

  test("ssh and scp from a notebook get the notebook's Python and home", async (t) => {
    const run = await kernel(world(), t);
    const peer = `${world().name}-1`;
    const facts = 'import os, sys, ipywidgets; print(sys.prefix, os.environ["HOME"], os.environ.get("https_proxy"))';
    const remotely = `import shlex, subprocess
print(subprocess.check_output(["ssh", "-n", "${peer}", "python3", "-c", shlex.quote('${facts}')], text=True))`;
    const local = await run(facts);
    assert.match(local, /^\/opt\/packages\/python \/shared\/home /);
    assert.equal(await run(remotely), local);
    assert.equal(await run(`!echo sent > /tmp/f && scp -q /tmp/f ${peer}: && cat ~/f && rm ~/f`), 'sent');
  });

  test('what pip or uv installs in one container is at once in the others, also in a running kernel', async (t) => {
    const run = await kernel(world(), t);
    await run('pass');
    await login(world(), 1, installSmallWheel('pip', 'everywhere', 1));
    assert.match(await run('import everywhere; print(everywhere.version, everywhere.__file__)'), /^1 \/opt\/packages\/python\//);
    await login(world(), 2, installSmallWheel('uv pip', 'everywhere', 2));
    assert.equal(await login(world(), 1, 'everywhere'), 'everywhere 2');

    const killed = `regent-packages run sh -c 'rm -r /opt/packages/python/lib/*/site-packages/everywhere; kill -KILL $PPID'`;
    assert.equal(
      await login(world(), 1, `${killed}; /opt/packages/python/bin/python -c 'import everywhere; print(everywhere.version)'`),
      '2',
    );
    assert.match(await run('%pip uninstall --yes everywhere'), /Successfully uninstalled everywhere-2/);
    assert.equal(await login(world(), 2, `python -c 'import importlib.util as u; print(u.find_spec("everywhere"))'`), 'None');
  });

  test('caches and /scratch are on the local disk, and a clone keeps its objects in one pack', async () => {
    const script = `set -e; cd "$(mktemp -d -p /shared/home)"; trap 'rm -rf "$PWD" /scratch/origin' EXIT
      stat -c %m /scratch "$XDG_CACHE_HOME"; pip cache dir; echo "$HF_HOME"
      git init -q /scratch/origin; seq 40 | split -l 1 - /scratch/origin/f; echo 'value = 1' > /scratch/origin/mine.py
      git -C /scratch/origin add .; git -C /scratch/origin -c user.name=n -c user.email=n@example.org commit -qm first
      git init -q; git pull -q /scratch/origin; diff -r -x .git . /scratch/origin; git count-objects -v | grep -E '^(count|packs)'
      python -c 'import mine'; test ! -e __pycache__`;
    const expected = ['/', '/', '/home/regent/.cache/pip', '/shared/home/.cache/huggingface', 'count: 0', 'packs: 1'];
    assert.deepEqual((await login(world(), 1, script)).split('\n'), expected);
  });

  test("Dask's SSHCluster runs a job on all containers", slow, async (t) => {
    using wheels = mkdtempDisposableSync(join(tmpdir(), 'regent-dask-'));
    const download = ['-I', join(imageSources, 'download_wheels.py'), `--dest=${wheels.path}`, 'distributed', 'asyncssh'];
    await command(pythonOf(cacheDirectory()), download, { timeoutMs: 600_000 });
    await regent('cp', wheels.path, ':/tmp');
    await login(world(), 0, `pip install --quiet --no-index --find-links /tmp/${basename(wheels.path)} distributed asyncssh`);
    const hosts = [0, 0, 1, 2].map((k) => `${world().name}-${k}`);
    const job = `import socket
from dask.distributed import Client, SSHCluster
with SSHCluster(${JSON.stringify(hosts)}, scheduler_options={"dashboard": False}) as cluster, Client(cluster) as client:
    client.wait_for_workers(3)
    tasks = [client.submit(socket.gethostname, workers=[worker], pure=False) for worker in client.nthreads()]
    print(len(set(client.gather(tasks))), "hosts")`;
    t.after(() => login(world(), 0, 'pip uninstall --quiet --yes $(pip freeze --path /opt/packages/python/lib/*/site-packages)'));
    assert.match(await login(world(), 0, `python -c ${shellQuote(job)}`), /^3 hosts$/m);
  });
}
