/** Follows docs/operations/installation.md#docker-compose on a host that has only Docker and Compose. Each test continues from the last. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { followTutorial } from '../../browser/follow-tutorial.ts';
import { capture } from '../../browser/tutorial-steps.ts';
import { openBrowser } from '../../browser/visitor.ts';
import { freePort } from '../../support/free-ports.ts';
import { clusterName } from '../../support/cluster-name.ts';
import { until } from '../../support/deadline.ts';
import { asUser, forwardPort, startDockerHost } from './compose/docker-host.ts';
import type { TestHost } from './test-host.ts';

describe('Docker Compose', { skip: process.getuid?.() !== 0 && 'needs root' }, () => {
  const cleanup = new AsyncDisposableStack();
  // This machine sees the container's processes, so the default name could collide with a cluster of its own.
  const name = clusterName('dc');
  let host: TestHost;
  let jupyterUrl = '';
  let inspectorUrl = '';

  const sh = (script: string): Promise<string> => asUser(host, script);
  const regent = (args: string): Promise<string> =>
    sh(`docker compose exec -T regent regent ${args.replaceAll(/\bregent-(?=\d)/g, `${name}-`)}`);
  const inspect = async (field: string): Promise<string> => (await sh(`docker inspect --format '{{${field}}}' regent-regent-1`)).trim();
  const logSinceStart = async (): Promise<string> => sh(`docker logs --since ${await inspect('.State.StartedAt')} regent-regent-1`);

  /** Starts the container, waits until it is healthy, and resolves to its output. */
  async function up(options = ''): Promise<string> {
    await sh(`docker compose up --wait ${options} || { docker compose logs --tail 60; false; }`);
    return logSinceStart();
  }

  /** Reads a file through the first start's URL and token. */
  async function download(file: string): Promise<string> {
    const response = await fetch(jupyterUrl.replace('/lab?', `/files/${file}?`), { redirect: 'manual' });
    assert.equal(response.status, 200);
    return response.text();
  }

  before(async () => {
    host = await startDockerHost(cleanup);
    for (const variable of ['JUPYTER_PORT', 'INSPECTOR_PORT']) {
      const port = await freePort();
      await forwardPort(cleanup, host, port);
      await sh(`echo ${variable}=${port} >>.env`);
    }
    await sh(`echo 'services: {regent: {environment: {REGENT_NAME: ${name}}}}' >compose.override.yaml`);
    const output = await up();
    jupyterUrl = capture(/^Jupyter +(http\S+)/m, output);
    inspectorUrl = capture(/^Inspector +(http\S+)/m, output);
  });
  after(() => cleanup.disposeAsync());

  test('only the printed addresses are published, and both are on loopback', async () => {
    const published = (await sh('docker port regent-regent-1')).match(/(?<=-> ).+/g);
    assert.deepEqual(new Set(published), new Set([jupyterUrl, inspectorUrl].map((url) => `127.0.0.1:${new URL(url).port}`)));
  });

  test('the tutorial works at the printed URLs, and C1 to C9 hold afterwards', async () => {
    await using browser = await openBrowser();
    await followTutorial(browser, { name, jupyterUrl, inspectorUrl }, (command) => regent(command.replace('./regent ', '')));
    await regent('up --quiet');
    await regent('verify');
  });

  test('a second container on the same volume is refused', async () => {
    await assert.rejects(sh('docker compose run --rm -T regent'), /another container is using this cluster's volume/);
  });

  test('too little memory and missing privileges are refused with the fix', async () => {
    await sh(`echo 'services: {regent: {mem_limit: 1g}}' >small.yaml`);
    await assert.rejects(sh('docker compose -f compose.yaml -f small.yaml run --rm -T regent'), /limited to 1024 MiB.*\n.*mem_limit/);
    await assert.rejects(sh('docker run --rm --pull never regent-regent'), /lacks the capability SYS_ADMIN\n.*compose\.yaml/);
  });

  test('stop takes the final snapshot', async () => {
    await regent('ssh regent-1 -- etcdctl put greeting hello');
    await sh('docker compose stop');
    assert.match(await logSinceStart(), /✓ final etcd snapshot/);
    assert.equal(await inspect('.State.ExitCode'), '0');
  });

  test('an invalid setting ends the container with its message', async () => {
    await assert.rejects(sh('docker compose run --rm -T -e REGENT_NODES=2 regent'), /exit code 2 .*REGENT_NODES: /s);
  });

  test('the next up has the files, the token and the last key', async () => {
    assert.ok((await up()).includes(jupyterUrl));
    assert.match(await download('result.txt'), /^\d+\n$/);
    assert.match(await regent('ssh regent-1 -- etcdctl get greeting'), /^hello$/m);
  });

  test('a killed container recovers with its files and token', async () => {
    await regent(`ssh regent-1 -- 'echo saved | dd of=/shared/notebooks/late.txt conv=fsync'`);
    await sh('docker compose kill');
    await until('the container has exited', async () => (await inspect('.State.Status')) === 'exited', 60_000, 500);
    assert.ok((await up()).includes(jupyterUrl));
    assert.equal(await download('late.txt'), 'saved\n');
  });

  describe('with a newer image and all examples of compose.yaml', () => {
    const version = (): Promise<string> => sh(`docker compose exec -T regent readlink /var/lib/regent/${name}/current`);
    let formerVersion = '';

    before(async () => {
      formerVersion = await version();
      await sh(`echo '// A newer version.' >>src/bin/regent.ts
        sed -Ei '/REGENT_STORAGE/d; s/# (REGENT_|- |command:)/\\1/; s/(REGENT_EGRESS:) [a-z.,]+/\\1 web:8000/' compose.yaml
        mkdir ~/notebooks ~/datasets
        echo 1,2 >~/datasets/sales.csv
        echo 'timezone: Asia/Shanghai' >regent.yaml`);
      await up('--build');
    });

    test('the new version has the old files and keys', async () => {
      assert.notEqual(await version(), formerVersion);
      assert.match(await regent('ssh regent-1 -- cat /shared/notebooks-on-share/late.txt'), /^saved$/m);
      assert.match(await regent('ssh regent-1 -- etcdctl get greeting'), /^hello$/m);
    });

    test("the host's folders and the configuration file are in use", async () => {
      assert.match(await regent(`ssh regent-1 -- 'cp /srv/datasets/sales.csv /shared/notebooks && date +%z'`), /^\+0800$/m);
      assert.equal(await download('sales.csv'), '1,2\n');
      assert.equal(await sh('stat -c %U ~/notebooks/sales.csv'), 'user\n');
    });

    test("a notebook reaches only the listed port of another container in Compose's network", async (t) => {
      const servers = 'echo reached >index.html; python3 -m http.server 8001 & python3 -m http.server 8000';
      await sh(`docker run -d --name web --network regent_default --pull never --entrypoint sh regent-regent -c '${servers}'`);
      t.after(() => sh('docker rm --force web'));
      const get = (port: number): Promise<string> => regent(`ssh regent-1 -- curl -fsS --retry 2 --retry-all-errors http://web:${port}`);
      assert.match(await get(8000), /^reached$/m);
      await assert.rejects(get(8001), /curl: \(7\)/);
    });

    test('with REGENT_STORAGE, a new cluster keeps its files in that volume across a new container', async () => {
      await sh(`docker compose down; docker volume rm regent_state
        sed -i 's|{REGENT_NAME|{REGENT_STORAGE: /srv/regent, REGENT_NAME|' compose.override.yaml`);
      assert.match(await up(), /^Storage +\/srv\/regent\/share$/m);
      await regent(`ssh regent-1 -- 'echo kept >/shared/home/kept.txt'`);
      await up('--force-recreate');
      assert.equal(await sh('docker compose exec -T regent cat /srv/regent/share/home/kept.txt'), 'kept\n');
    });

    test("down -v removes Regent's volumes and nothing else", async () => {
      await sh('docker volume create other; docker compose down -v');
      assert.equal(await sh('docker volume ls --quiet; docker ps --all --quiet'), 'other\n');
      assert.equal(await sh('cat ~/notebooks/sales.csv ~/datasets/sales.csv'), '1,2\n1,2\n');
    });
  });

  test('stop interrupts a first start that is building the node image', async () => {
    await sh('docker compose up --detach');
    await until('the build starts', async () => (await logSinceStart()).includes('etcd from Debian'), 300_000, 1_000);
    await sh('docker compose stop --timeout 60');
    assert.equal(await inspect('.State.ExitCode'), '0');
  });
});
