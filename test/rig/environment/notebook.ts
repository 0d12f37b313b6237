/** The programs, memory, logins and packages that a notebook has. */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { command } from '../../../src/util/process.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { runCell } from '../../../src/verify/jupyter-probe.ts';
import type { ChaosCluster } from '../../../src/verify/chaos/cluster.ts';
import { cacheDirectory, imageSources } from '../../../src/provision/image/image.ts';
import { pythonOf } from '../../../src/provision/image/wheels.ts';
import { slowTest } from '../../extent.ts';
import { api } from '../lifecycle/notebook-user.ts';
import { login, type GetWorld } from './context.ts';
import { regent } from '../test-cluster.ts';

async function kernel(world: ChaosCluster, t: TestContext): Promise<(code: string) => Promise<string>> {
  const { id } = await api<{ id: string }>(world, 'POST', 'kernels', { name: 'python3' });
  t.after(() => world.outside.ask(`/api/kernels/${id}`, { method: 'DELETE', headers: { authorization: `token ${world.token}` } }));
  return async (code) => (await runCell(`${world.outside.socketUrl}/api/kernels/${id}/channels?token=${world.token}`, code, true)).trim();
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
    assert.match(local, /^\/shared\/home\/python \/shared\/home /);
    assert.equal(await run(remotely), local);
    assert.equal(await run(`!echo sent > /tmp/f && scp -q /tmp/f ${peer}: && cat ~/f && rm ~/f`), 'sent');
  });

  test('an import sees what another container has changed in an installed package', async () => {
    const folder = '/shared/home/python/lib/python3.13/site-packages/changing';
    const read = (): Promise<string> => login(world(), 1, `python -c 'import changing.inner as m; print(m.value)'`);
    const write = (script: string): Promise<string> => login(world(), 2, `set -e; mkdir -p ${folder}; cd ${folder}; ${script}`);
    await write('echo "from . import inner" > __init__.py; echo "value = 1" > inner.py; touch -d yesterday inner.py');
    assert.equal(await read(), '1');
    await write('echo "value = 2" > inner.py');
    assert.equal(await read(), '2');

    const program = `import importlib, os, pkgutil, shutil, sys, traceback, warnings, changing
def write(name, text):
    os.makedirs(os.path.dirname(f"${folder}/{name}"), exist_ok=True)
    with open(f"${folder}/{name}", "w") as file: file.write(text)
write("inner.py", "value = 33"); assert importlib.reload(changing.inner).value == 33
write("space/late.py", "value = 4"); import changing.space.late; assert changing.space.late.value == 4
write("old.py", "import warnings; warnings.warn('old', stacklevel=2)")
with warnings.catch_warnings(record=True) as seen: import changing.old
assert seen[0].filename == "<string>", seen[0].filename
write("bad.py", "1 / 0")
try: import changing.bad
except ZeroDivisionError as error: assert len(traceback.extract_tb(error.__traceback__)) == 2
write("loose.py", "value = 1 is 1")
with warnings.catch_warnings(action="error"): import changing.loose
with warnings.catch_warnings(record=True, action="default") as seen:
    for k in (1, 2): warnings.warn("once"); write(f"new{k}.py", ""); importlib.import_module(f"changing.new{k}")
assert len(seen) == 1 and not os.path.exists("${folder}/__pycache__")
assert {"bad", "inner", "loose", "new1", "new2", "old"} == {found.name for found in pkgutil.iter_modules(changing.__path__)}
os.remove("${folder}/bad.py"); assert importlib.util.find_spec("changing.bad") is None
assert not [entry for entry in os.scandir("/proc/self/fd") if "/share" in os.readlink(entry)]
shutil.rmtree("${folder}"); print(type(changing.__loader__).__module__)`;
    assert.equal(await login(world(), 1, `python -c ${shellQuote(program)}`), 'regent_imports');
  });

  slowTest("Dask's SSHCluster runs a job on all containers", async (t) => {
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
    // The dependencies too: later kernels would map msgpack from the share, and so not survive a remount.
    t.after(() => login(world(), 0, 'pip uninstall --quiet --yes $(pip freeze --path ~/python/lib/*/site-packages)'));
    assert.match(await login(world(), 0, `python -c ${shellQuote(job)}`), /^3 hosts$/m);
    assert.equal(await login(world(), 0, 'find ~/python/lib/*/site-packages/distributed -name __pycache__'), '');
  });
}
