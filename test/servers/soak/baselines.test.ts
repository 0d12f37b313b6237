/** The baselines of the benchmarks, on a host that runs the user's own Docker and GlusterFS. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { TestHost, thisCheckout } from '../hosts/test-host.ts';

let host: TestHost;
const user = (action: string): Promise<string> => host.sh(`'${thisCheckout}/test/servers/hosts/user-services.sh' ${action}`);

before(async () => {
  host = await TestHost.start('baselines');
  await host.install();
  await user('start');
  await user('reach');
});
after(() => host.destroy());

for (const [baseline, module, code] of [
  ['Swarm', 'swarm.ts', 'await (await module.startSwarm()).stop()'],
  ['shell script', 'plain-cluster.ts', 'using cluster = new module.PlainCluster(); await cluster.up()'],
])
  test(`the benchmarks' ${baseline} baseline leaves the host unchanged`, async () => {
    const original = await user('state');
    const input = `import * as module from './bench/${module}'; ${code}`;
    await host.sh(`cd '${thisCheckout}'; exec node_modules/.bin/node --input-type=module`, { input, timeoutMs: 300_000 });
    assert.equal(await user('state'), original);
    assert.equal(await user('reach'), 'published port: ok\ncontainer to LAN: ok\nvolume: ok\n');
  });

test('the shell script keeps its volume across a restart, as Regent does', async () => {
  const input = `import { readFileSync, writeFileSync } from 'node:fs';
    import { PlainCluster } from './bench/plain-cluster.ts';
    using cluster = new PlainCluster();
    await cluster.up();
    writeFileSync(cluster.share + '/kept', 'still here', { flush: true });
    await cluster.down();
    await cluster.up();
    process.stdout.write(readFileSync(cluster.share + '/kept'));`;
  const output = await host.sh(`cd '${thisCheckout}'; exec node_modules/.bin/node --input-type=module`, { input, timeoutMs: 600_000 });
  assert.equal(output, 'still here');
});
