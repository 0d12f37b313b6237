// @tags long
/** Variables of multithreaded libraries, in real containers. libraries.test.ts covers more libraries. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { cacheDirectory } from '../../../src/host/image/image.ts';
import { fetchWheels, pythonOf } from '../../../src/host/image/wheels.ts';
import { command } from '../../../src/util/process.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { noNode } from '../../contract/ports/real-node.ts';
import { until } from '../../support/deadline.ts';
import { ci } from '../../support/tags.ts';
import { KernelClient } from '../features/kernels/client.ts';
import { Fleet } from '../features/kernels/fleet.ts';

const provideWheels = () => fetchWheels(cacheDirectory(), [join(import.meta.dirname, 'variables/common.txt')]);

function cases(): void {
  let fleet: Fleet;
  before(async () => {
    fleet = await Fleet.create();
    for (const wheel of globSync(join(await provideWheels(), '*.whl')))
      await command(pythonOf(cacheDirectory()), ['-m', 'zipfile', '-e', wheel, join(fleet.share, 'libraries')], { timeoutMs: 300_000 });
    await command('chmod', ['-R', 'a+rX', join(fleet.share, 'libraries')]);
    await fleet.serve(await fleet.add());
  });
  after(() => fleet.close());

  async function start(...cells: string[]) {
    const client = await KernelClient.start(fleet);
    const setup =
      "import os, sys; sys.path.append('/shared/libraries'); os.environ.update(OPENBLAS_NUM_THREADS='2', POLARS_MAX_THREADS='2')";
    for (const cell of [setup, ...cells]) assert.doesNotMatch(await client.run(cell), /Error|fork|not saved/);
    return client;
  }

  /** Returns the report of the restore. */
  async function killLeader(client: KernelClient) {
    const { leader } = fleet;
    const next = await fleet.add();
    await leader.container.end();
    fleet.drop(leader);
    await fleet.serve(next);
    await client.connect();
    await until('the kernel has restarted', () => client.restarts === 1, 120_000);
    return client.run('pass');
  }

  function waitForCheckpoint(client: KernelClient, cell: number) {
    const status = () => fleet.leader.container.inside(`head -1 /shared/home/.regent/variables/${client.id}.data/status; true`);
    return until('the checkpoint is complete', () => status().includes(`"saved", "cell": ${cell}`), 120_000);
  }

  test('a planned move keeps Polars frames from read_csv, and names what it cannot keep', async () => {
    const client = await start(
      "import polars as pl; pl.select(n=pl.int_range(100_000), text=pl.lit('row')).write_csv('/tmp/rows.csv')",
      "a, b, c, d, e = (pl.read_csv('/tmp/rows.csv') for _ in range(5)); small = {'k': 1}; log = open('/tmp/log', 'w')",
      'class Broken:\n  def __reduce__(self): return divmod, (1, 0)\nbroken = [a.head(), Broken()]',
    );
    const { saved, unsaved } = JSON.parse(fleet.leader.container.inside('/usr/lib/regent/kernels save 120'));
    assert.deepEqual([saved, Object.keys(unsaved[0].variables)], [[client.id], ['log', 'broken']]);
    await killLeader(client);
    assert.equal(await client.run("print({frame['n'].sum() for frame in (a, b, c, d, e)}, small)"), "{4999950000} {'k': 1}");
    await client.shutDown();
  });

  test('a fitted LightGBM model predicts as before after its leader is killed', async () => {
    const client = await start(
      '%load_ext regent',
      'import lightgbm, numpy; X = numpy.random.rand(500, 4)\nmodel = lightgbm.LGBMClassifier(n_estimators=9, n_jobs=2, verbose=-1).fit(X, X[:, 0] > 0.5)',
      'expected = model.booster_.predict(X)',
    );
    await waitForCheckpoint(client, 4);
    assert.doesNotMatch(await killLeader(client), /not restored/);
    assert.equal(await client.run('print((model.booster_.predict(X) == expected).all())'), 'True');
    await client.shutDown();
  });

  test('the kernel and a thread that multiplies matrices keep running through checkpoints', async () => {
    const compute =
      'def compute():\n  while True: products.append((matrix @ matrix).sum())\nthreading.Thread(target=compute, daemon=True).start()';
    const client = await start(
      `import numpy, threading, time; matrix = numpy.ones((400, 400)); large = numpy.ones(3 << 20); products = []\n${compute}`,
      '%load_ext regent',
      'large += 1',
    );
    await waitForCheckpoint(client, 4);
    for (let round = 0; round < 5; round += 1)
      assert.match(await client.run('products.clear()\nwhile len(products) < 2: time.sleep(0.01)\nprint(products[1])'), /64000000\.0$/);
    await client.shutDown();
  });
}

if (isInNamespace) describe('variables', ci, cases);
else
  test('variables of multithreaded libraries', { skip: noNode, timeout: 900_000, ...ci }, async (t) => {
    await provideWheels();
    await rerunInNamespace(t, import.meta.filename);
  });
