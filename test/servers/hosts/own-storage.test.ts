/** A deployment with `storage`. A folder of this machine stands for the site's file server, which keeps its power. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Job } from '../../../src/domain/jobs/job.ts';
import { until } from '../../support/deadline.ts';
import { notebookOf } from '../../support/job-notebooks.ts';
import { shareFindings, storage } from './own-storage-checks.ts';
import { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';
import { Site } from './site/site.ts';
import { describeExperience, User } from './site/user.ts';
import { sharedFolder } from './test-host.ts';

describe('three servers on a folder that they share', () => {
  const cleanup = new AsyncDisposableStack();
  let cluster: DeployedCluster;
  let client: JupyterClient;

  before(async () => {
    cluster = new DeployedCluster(cleanup.adopt(await Site.start(), (site) => site.destroy()));
    await cluster.withJournals(cluster.deploy({ storage }));
    client = cleanup.use(await cluster.client({ slowdown: 4 }));
  });
  after(() => cleanup.disposeAsync());

  /** Starts the job, and resolves to the statuses of all its runs when that run has ended. */
  async function runJob(): Promise<readonly string[]> {
    await cluster.run('jobs', 'run', 'tally', '--wait');
    const { job } = JSON.parse(await cluster.run('jobs', 'show', 'tally', '--json')) as { job: Job };
    return job.runs.map(({ status }) => status);
  }

  test('a save is a file in that folder, and no Ceph runs', async () => {
    await client.save('saved.txt', 'saved');
    const script = `cat ${sharedFolder}/notebooks/saved.txt; ! pgrep -lx loader`;
    assert.deepEqual(await cluster.site.onAll(script), Array(3).fill('saved'));
  });

  test("saves and a job outlast a power cut of Jupyter's host, which then rejoins", async (t) => {
    const content = notebookOf('with open("tally.txt", "a") as file: file.write("x")');
    await client.request('PUT', '/api/contents/tally.ipynb', { type: 'notebook', content });
    await cluster.run('jobs', 'add', 'tally.ipynb');
    assert.deepEqual(await runJob(), ['succeeded']);

    // The daemon is lost too, so that its successor must read the jobs from the share.
    const { server, status } = await until('a daemon is active', () => cluster.activeDaemon());
    const container = status.containers.find(({ agent }) => agent === server.name) ?? assert.fail();
    if (container.taskId !== status.leader) await cluster.run('switchover', String(container.name));
    const user = new User(cluster.site, client);
    const powerCut = user.worksDuring(async () => {
      await cluster.site.cut(server);
      await user.saved();
      await cluster.healthy();
      assert.deepEqual(await runJob(), ['succeeded', 'succeeded']);
      await server.host.boot();
      await cluster.healthy();
    });
    const experience = await cluster.withJournals(powerCut);
    t.diagnostic(describeExperience(experience));
    assert.ok(experience.jupyters.size >= 2, 'the watch saw Jupyter move');
    assert.equal(await client.read('tally.txt'), 'xx');
    await cluster.run('verify');
  });

  test('a share that fails its test later causes only a warning', async () => {
    assert.deepEqual(await shareFindings(cluster), ['ok share']);
    const { host } = cluster.site.server(2);
    await host.sh(`mount -o remount,bind,ro ${sharedFolder}`);
    assert.deepEqual(await shareFindings(cluster), ['warning share-ownership']);
    const { exitCode, stderr } = await cluster.attempt('deploy', '--yes');
    assert.equal(exitCode, 0, stderr);
    assert.match(stderr, /warning: .*Read-only file system/);
    await host.sh(`mount -o remount,bind,rw ${sharedFolder}`);
  });

  test('undeploy --purge leaves the files', async () => {
    assert.match(await cluster.run('undeploy', '--purge', '--yes'), /was not deleted/);
    assert.equal(await cluster.site.server(1).host.sh(`cat ${sharedFolder}/notebooks/saved.txt`), 'saved');
  });
});
