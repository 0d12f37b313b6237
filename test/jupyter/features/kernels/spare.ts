/** A kernel that was preloaded must not differ from one that was started for its notebook. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KernelClient } from './client.ts';
import type { Fleet } from './fleet.ts';

const observe = `import json, multiprocessing, os, random, resource, signal, subprocess, sys, numpy
def square(n): return n * n
with multiprocessing.Pool(1) as pool: squares = pool.map(square, [2, 3])
with multiprocessing.get_context("spawn").Pool(1) as pool: squares += pool.map(abs, [-5])
status = [line for line in open("/proc/self/status") if line.startswith(("Umask", "SigBlk", "SigIgn", "SigCgt"))]
print(json.dumps({
    "isSpare": "regent_jupyter.kernels.spare" in open("/proc/self/cmdline").read(),
    "random": [hash("text"), random.random(), numpy.random.rand()],
    "same": {
        "environment": {k: v for k, v in os.environ.items() if k != "COLD"}, "cwd": os.getcwd(), "path": sys.path, "status": status,
        "argv": sys.argv[:2], "executable": sys.executable, "flags": str(sys.flags), "squares": squares, "session": __session__,
        "nice": os.nice(0), "oom": open("/proc/self/oom_score_adj").read(), "leader": os.getsid(0) == os.getpid(),
        "files": resource.getrlimit(resource.RLIMIT_NOFILE), "stdin": os.readlink("/proc/self/fd/0"), "names": sorted(globals()),
    },
}))`;

interface Observation {
  readonly isSpare: boolean;
  readonly random: readonly number[];
  readonly same: { readonly environment: Readonly<Record<string, string>> };
}

export function spareCases(current: () => Fleet): void {
  test('a preloaded kernel behaves like one of another kernelspec, which starts cold, and shares no seed', async () => {
    const fleet = current();
    const { container } = fleet.leader;
    await fleet.api('PUT', 'contents/folder', { type: 'directory' });
    container.inside(`echo https_proxy=http://127.0.0.1:3128 > /etc/regent/egress.env
      chpst -u regent env HOME=/shared/home /opt/packages/python/bin/python -m ipykernel install --user --name cold --env COLD 1
      sed -i '/frozen_modules/d' /shared/home/.local/share/jupyter/kernels/cold/kernel.json`);
    const observeKernel = async (kernelspec: string): Promise<Observation> => {
      const client = await KernelClient.start(fleet, 'folder/same.ipynb', kernelspec);
      const printed = await client.run(observe);
      await client.shutDown();
      assert.match(printed, /^{/);
      return JSON.parse(printed) as Observation;
    };
    // The first finds an outdated spare, and the second one that has been waiting or is still loading.
    const [first, second, cold] = [await observeKernel('python3'), await observeKernel('python3'), await observeKernel('cold')];
    assert.deepEqual([first.isSpare, second.isSpare, cold.isSpare], [true, true, false]);
    assert.deepEqual([first.same, second.same], [cold.same, cold.same]);
    assert.equal(first.same.environment['https_proxy'], 'http://127.0.0.1:3128');
    assert.equal(new Set([cold, first, second].flatMap(({ random }) => random)).size, 9);
  });
}
