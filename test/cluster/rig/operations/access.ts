import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readClusterFiles, socketPath } from '../../../../src/modes/local/access/cluster-files.ts';
import { startDaemons, stopDaemons } from '../../../../src/modes/local/lifecycle/stop-daemons.ts';
import { checkedRequest } from '../../../support/api/conformance.ts';
import { startCommandProcess } from '../../../support/api/command-process.ts';
import { assertRunning, assertSections, missingFrom } from '../../../support/report.ts';
import { runSuggestions } from '../../../support/suggestions.ts';
import { slow } from '../../../support/tags.ts';
import { secretsOf, tracesIn } from '../find-secrets.ts';
import { healthy, name, regent, tryRegent } from '../test-cluster.ts';

export function accessTests(): void {
  test("the daemon verifies a local cluster for remote clients, except for Calico's datastore", async () => {
    await healthy();
    const { body } = await checkedRequest(socketPath(name), 'POST /v1/verify');
    assert.equal(body['ok'], true, JSON.stringify(body));
    assert.match(JSON.stringify(body['notChecked']), /"C2","what":"all of it/);
  });

  test('every suggested command works on a local cluster', async () => {
    using commands = startCommandProcess();
    await runSuggestions({ mode: 'up', selection: { name }, agent: 'agent1', run: commands.run });
  });

  test('the report of a local cluster is complete', slow, async () => {
    const report = await regent('report', '-');
    assertRunning(report);
    assert.equal(missingFrom(report), '');
  });

  test('token, ssh, logs and report work while the daemon is down', async () => {
    const read = (): Promise<string[]> => Promise.all([regent('token', '--url'), regent('ssh', `${name}-1`, 'id -un')]);
    const [url] = await read();
    const { cluster } = readClusterFiles(name);
    const { 'backup-history': _, 'failover-history': __, ...secrets } = await secretsOf(name, cluster);
    const planted = join(cluster.logDir, 'planted');
    await stopDaemons(cluster);
    try {
      mkdirSync(planted);
      writeFileSync(join(planted, 'current'), `${Object.values(secrets).join('\n')}\nplanted above\n`);
      const report = await regent('report', '-');
      assertSections(report, { settings: /^nodes +3$/m, doctor: /^ok /m, 'daemon log': /daemon ended/, 'all logs': /planted above/ });
      assert.match(missingFrom(report), /status: the daemon .* is not running/);
      assert.deepEqual(tracesIn(secrets, { report }, []), []);
      assert.deepEqual(await read(), [url, 'regent']);
      assert.match(await regent('logs', 'daemon'), /daemon ended/);
      assert.match((await tryRegent('pause')).stderr, new RegExp(`not responding[^]*regent up --name ${name}`));
    } finally {
      rmSync(planted, { recursive: true, force: true });
      await startDaemons(cluster);
      await healthy();
    }
  });
}
