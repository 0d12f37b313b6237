import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readClusterFiles, socketPath } from '../../../src/targets/local/access/cluster-files.ts';
import { startDaemons, stopDaemons } from '../../../src/targets/local/lifecycle/stop-daemons.ts';
import { checkedRequest } from '../../api/conformance.ts';
import { healthy, name, regent, tryRegent } from '../test-cluster.ts';

export function accessTests(): void {
  test("the daemon verifies a local cluster for remote clients, except for Calico's datastore", async () => {
    await healthy();
    const { body } = await checkedRequest(socketPath(name), 'POST /v1/verify');
    assert.equal(body['ok'], true, JSON.stringify(body));
    assert.match(JSON.stringify(body['notChecked']), /"C2","what":"all of it/);
  });

  test('token, ssh and logs work while the daemon is down', async () => {
    const read = (): Promise<string[]> => Promise.all([regent('token', '--url'), regent('ssh', `${name}-1`, 'id -un')]);
    const [url] = await read();
    const { cluster } = readClusterFiles(name);
    await stopDaemons(cluster);
    try {
      assert.deepEqual(await read(), [url, 'regent']);
      assert.match(await regent('logs', 'daemon'), /daemon ended/);
      assert.match((await tryRegent('pause')).stderr, new RegExp(`not responding[^]*regent up --name ${name}`));
    } finally {
      await startDaemons(cluster);
      await healthy();
    }
  });
}
