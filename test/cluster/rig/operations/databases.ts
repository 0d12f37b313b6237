/** Notebooks read real database servers, with clients that know nothing of a proxy. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { planStart } from '../../../../src/modes/local/lifecycle/start-plan.ts';
import type { Output } from '../../../../src/util/output.ts';
import { command } from '../../../../src/util/process.ts';
import { singleQuote } from '../../../../src/util/shell.ts';
import { JupyterClient } from '../../../servers/hosts/site/jupyter-client.ts';
import { clientWheels, connectPostgres, DataHost, readPostgres, salesRows, salesSql } from '../../../support/data-servers.ts';
import { until } from '../../../support/deadline.ts';
import { writeNotebook } from '../../../support/job-notebooks.ts';
import { startPostgres, type Postgres } from '../../../support/postgres.ts';
import { freePort } from '../../../support/free-ports.ts';
import { healthy, listen, main, name, regent, tryRegent } from '../test-cluster.ts';

const host = 'host.regent.internal';
const shell = (script: string): Promise<string> => regent('ssh', `${name}-0`, '--', script);

async function install(wheels: readonly string[]): Promise<void> {
  await regent('cp', ...wheels, `${name}-0:/tmp`);
  await shell('pip install --quiet --no-index --no-compile /tmp/*.whl && rm /tmp/*.whl');
}

/** The short case for the journey. */
export function hostDatabaseTests(): void {
  test("pandas reads PostgreSQL on the host's loopback, and pip's refusal has the command that allows the index", async (t) => {
    const port = await freePort();
    await using postgres = await startPostgres({ port });
    await postgres.sql(salesSql);
    await install(await clientWheels('postgres'));
    t.after(() => regent('apply', '--unset', 'egress'));
    await regent('apply', '--egress', `${host}:${port}`);
    const code = `password = "${postgres.password}"${connectPostgres(host, port, postgres)}${readPostgres}`;
    assert.equal(await shell(`python -c ${singleQuote(code)}`), salesRows.trim());
    const refusal = await shell('! pip download --retries 0 absent 2>&1');
    assert.ok(refusal.includes(`./regent apply --egress ${host}:${port},pypi.org,files.pythonhosted.org --name ${name}`), refusal);
  });
}

export function databaseTests(): void {
  const cleanup = new AsyncDisposableStack();
  const server = cleanup.use(new DataHost());
  let postgres: Postgres;
  let port: number;
  let jupyter: JupyterClient;
  let kernel: string;
  const connect = (password = `"${postgres.password}"`): string => `password = ${password}${connectPostgres(host, port, postgres)}
import pyarrow.fs, pyarrow.parquet, pymysql
mariadb = pymysql.connect(host="${server.address}", user="analyst", password=password, database="shop")
s3 = pyarrow.fs.S3FileSystem(endpoint_override="http://${server.address}:9000",
                             access_key="analyst", secret_key=password, region="us-east-1")
`;
  const read = `${readPostgres}print(pandas.read_sql("select * from sales", mariadb).values.tolist())
print(pyarrow.parquet.read_table("shop/sales.parquet", filesystem=s3).to_pandas().values.tolist())`;
  /** Keeps the AWS library from looking for a cloud's metadata service. */
  const prelude = 'import os; os.environ["AWS_EC2_METADATA_DISABLED"] = "true"\n';

  before(async () => {
    port = await freePort();
    postgres = cleanup.use(await startPostgres({ port }));
    await server.start();
    await postgres.sql(salesSql);
    await server.startMariaDb('analyst', postgres.password, salesSql);
    await install([...(await clientWheels('postgres')), ...(await clientWheels('mariadb-and-s3'))]);
    const toParquet = `import pandas; print(pandas.DataFrame(${salesRows.trim()}, columns=["item", "amount"]).to_parquet().hex())`;
    await server.startS3('analyst', postgres.password, Buffer.from(await shell(`python -c ${singleQuote(toParquet)}`), 'hex'));
    jupyter = cleanup.use(await JupyterClient.open(process.pid, await regent('token', '--url'), { slowdown: 8 }));
    kernel = await jupyter.startKernel();
    cleanup.defer(async () => {
      await regent('apply', '--unset', 'egress');
    });
    cleanup.defer(() => jupyter.stopKernel(kernel).catch(() => undefined));
  });
  after(() => cleanup.disposeAsync());

  test("the gateway's port cannot be opened, not even by another cluster", async () => {
    const entry = listen.replace('127.0.0.1', host);
    assert.throws(() => planStart({ name: `${name}-other`, egress: entry }, { quiet: true } as Output), /is a port of Regent's gateway/);
    const { exitCode, stderr } = await tryRegent('apply', '--egress', entry);
    assert.equal(exitCode, 2);
    assert.match(stderr, /is a port of Regent's gateway/);
  });

  test('a kernel that started under none reads PostgreSQL, MariaDB and Parquet on S3 once they are listed', async () => {
    await regent('apply', '--egress', `${host}:${port},${server.address}:3306,${server.address}:9000`);
    assert.equal(await jupyter.runInKernel(kernel, prelude + connect() + read), salesRows.repeat(3));
  });

  test('a script can use http_proxy, although curl, urllib, requests and ssh connect directly', async () => {
    const url = `http://${server.address}:9000/`;
    const curl = `curl -sS -o /dev/null -w '%{remote_port} %{http_code}\\n' ${url}`;
    assert.match(await shell(`${curl}; ${curl} --noproxy '' --proxy "$http_proxy"`), /^9000 (4\d\d)\n3128 \1$/);
    const code = `import requests, urllib.request
print(urllib.request.proxy_bypass("${server.address}"), requests.utils.get_environ_proxies("${url}"))`;
    assert.equal(await shell(`python -c ${singleQuote(code)}`), 'True {}');
    assert.doesNotMatch(await shell(`ssh -G ${server.address}`), /^proxycommand /m);
  });

  test('a cell that connects to an unlisted port fails with the reason', async () => {
    const output = await shell(`! ipython -c 'import socket; socket.create_connection(("${server.address}", 81))' 2>&1`);
    assert.match(output, /ConnectionRefusedError/);
    assert.match(output, /:81 is not listed\n.*apply --egress \S+:9000,\S+:81 /);
  });

  test("the kernel's open connections survive a killed daemon and a change of leader", async () => {
    const { pid, leader } = await healthy();
    process.kill(pid, 'SIGKILL');
    await until('another daemon is active', async () => (await healthy()).pid !== pid, 120_000);
    await regent('switchover');
    assert.notEqual((await healthy()).leader, leader);
    assert.equal(await jupyter.runInKernel(kernel, read), salesRows.repeat(3));
  });

  test('all three work after the leader is killed', async () => {
    await regent('chaos', 'kill-leader');
    await healthy();
    assert.equal(await jupyter.runCell(prelude + connect() + read), salesRows.repeat(3));
  });

  test('a job reads all three with a secret', async (t) => {
    await command(process.execPath, [main, 'secrets', 'set', 'DB_PASSWORD', '--name', name], { input: postgres.password });
    t.after(() => regent('secrets remove', 'DB_PASSWORD'));
    const toFile = 'import functools; print = functools.partial(print, file=open("sales.txt", "w"), flush=True)\n';
    await shell(writeNotebook('sales.ipynb', prelude + toFile + connect('os.environ["DB_PASSWORD"]') + read));
    await regent('jobs add', 'sales.ipynb', '--schedule', '0 0 29 2 *');
    t.after(() => regent('jobs remove', 'sales'));
    await regent('jobs run', 'sales', '--wait');
    assert.equal(await jupyter.read('sales.txt'), salesRows.repeat(3));

    await shell(writeNotebook('sales.ipynb', `import socket; socket.create_connection(("${server.address}", 82))`));
    const { stdout, stderr } = await tryRegent('jobs run', 'sales', '--wait');
    assert.match(stdout + stderr, /Connection refused \(Blocked by Regent's egress setting: \S+:82 is not listed\)/);
  });

  test("removing an entry closes its connection on the server's side too", async () => {
    const holder = await jupyter.startKernel();
    const count = (): Promise<string> => postgres.sql("select count(*) from pg_stat_activity where application_name = 'holder'");
    await jupyter.runInKernel(holder, `${prelude}os.environ["PGAPPNAME"] = "holder"\n${connect()}`);
    assert.equal(await count(), '1');
    await regent('apply', '--egress', `${server.address}:3306`);
    await until('PostgreSQL has lost the connection', async () => (await count()) === '0');
    assert.equal(await jupyter.runInKernel(holder, 'print(mariadb.query("select * from sales"))'), '2\n');
    await jupyter.stopKernel(holder);
  });
}
