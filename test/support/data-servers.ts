/** MariaDB and an S3 server for tests, on a machine of their own, and the wheels of their Python clients. */
import { spawn } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { accepts } from '../../src/util/accepts.ts';
import { cacheDirectory } from '../../src/host/image/image.ts';
import { fetchWheels } from '../../src/host/image/wheels.ts';
import { command, exitOf } from '../../src/util/process.ts';
import { Namespace } from '../servers/hosts/site/namespace.ts';
import { until } from './deadline.ts';
import type { Postgres } from './postgres.ts';
import { provideEnvironment, provideFolder } from './python/environment.ts';
import { succeeds } from '../../src/util/attempt.ts';

const lockOf = (name: string): string => join(import.meta.dirname, `../fixtures/database-clients/${name}.txt`);

/** Returns the paths of wheels for the node image. */
export async function clientWheels(lock: 'postgres' | 'mariadb-and-s3'): Promise<readonly string[]> {
  return globSync(join(await fetchWheels(cacheDirectory(), [lockOf(lock)]), '*.whl'));
}

/** Installs rclone from conda-forge, because Debian 12's cannot serve S3. */
async function provideRclone(): Promise<string> {
  const install = `import asyncio, pathlib, sys, rattler
async def main(folder):
    records = await rattler.solve(["conda-forge"], ["rclone>=1.65"], virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(records, folder, cache_dir=folder / "downloads", show_progress=False)
asyncio.run(main(pathlib.Path(sys.argv[1])))`;
  return provideFolder('rclone', 'bin/rclone', async (folder) => {
    const options = { timeoutMs: 900_000 };
    const create = ['create', '--yes', '--quiet', '--prefix', folder, '--override-channels', '--channel=conda-forge', 'rclone'];
    if (await succeeds(command('micromamba', ['--version']))) await command('micromamba', create, options);
    else await command(await provideEnvironment('3.13', [lockOf('conda')]), ['-I', '-c', install, folder], options);
  });
}

/** A network namespace that a veth pair links to this one. It has no route to the containers, so its replies depend on NAT. */
export class DataHost implements AsyncDisposable {
  readonly address = `198.19.${process.pid % 256}.10`;
  readonly #cleanup = new AsyncDisposableStack();
  #folder = '';
  /** The command that runs a program on this host. */
  enter: readonly string[] = [];

  async start(): Promise<void> {
    this.#folder = this.#cleanup.adopt(mkdtempSync('/var/tmp/regent-data-'), (path) => rmSync(path, { recursive: true }));
    const namespace = this.#cleanup.adopt(await Namespace.create(), (own) => own.destroy());
    this.enter = ['nsenter', '--net', `--target=${namespace.pid}`];
    const link = `db${process.pid}`;
    await command('ip', ['link', 'add', link, 'up', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', String(namespace.pid)]);
    this.#cleanup.defer(async () => {
      await command('ip', ['link', 'delete', link]);
    });
    await command('ip', ['address', 'add', this.address.replace(/10$/, '9/30'), 'dev', link]);
    await namespace.sh(`ip address add ${this.address}/30 dev eth0; ip link set eth0 up`);
  }

  /** Starts a program, and waits until it listens. */
  async serve(port: number, argv: readonly string[]): Promise<void> {
    const server = spawn('setpriv', ['--pdeathsig=KILL', ...this.enter, ...argv], { stdio: ['ignore', 'ignore', 'pipe'] });
    const exited = exitOf(server);
    this.#cleanup.defer(async () => {
      server.kill('SIGKILL');
      await exited;
    });
    await until(`${argv[0]} listens`, async () => server.exitCode !== null || accepts(this.address, port), 60_000, 200);
    if (server.exitCode !== null) throw new Error(`${argv[0]} did not start: ${(await exited).stderr}`);
  }

  /** Serves the database `shop` on port 3306. @param sql statements that fill it */
  async startMariaDb(user: string, password: string, sql: string): Promise<void> {
    const options = ['--no-defaults', `--datadir=${this.#folder}/mariadb`, '--skip-name-resolve', '--innodb-log-file-size=4M'];
    await command('mariadb-install-db', [...options, '--force', '--skip-test-db'], { timeoutMs: 300_000 });
    const init = join(this.#folder, 'init.sql');
    writeFileSync(init, `create database shop;\ngrant all on shop.* to ${user} identified by '${password}';\nuse shop;\n${sql}\n`);
    await this.serve(3306, ['mariadbd', ...options, '--user=root', `--socket=${this.#folder}/socket`, `--init-file=${init}`]);
  }

  /** Serves the object `shop/sales.parquet` on port 9000. */
  async startS3(accessKey: string, secretKey: string, parquet: Buffer): Promise<void> {
    const root = join(this.#folder, 's3');
    mkdirSync(join(root, 'shop'), { recursive: true });
    writeFileSync(join(root, 'shop/sales.parquet'), parquet);
    await this.serve(9000, [
      await provideRclone(),
      'serve',
      's3',
      '--config=',
      '--addr=:9000',
      `--auth-key=${accessKey},${secretKey}`,
      root,
    ]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }
}

export const salesSql = "create table sales (item varchar(9), amount int);\ninsert into sales values ('tea', 3), ('rice', 39);";
/** What `print(sales.values.tolist())` shows. */
export const salesRows = "[['tea', 3], ['rice', 39]]\n";

/** Python that opens the connection `postgres` with the variable `password`, and verifies the server's name. */
export const connectPostgres = (host: string, port: number, { user, database, caPem }: Postgres): string => `
import pandas, pathlib, psycopg2, warnings
warnings.filterwarnings("ignore", "pandas only supports SQLAlchemy")
pathlib.Path("/tmp/ca.pem").write_text(${JSON.stringify(caPem)})
postgres = psycopg2.connect(host="${host}", port=${port}, user="${user}", dbname="${database}", password=password,
                            sslmode="verify-full", sslrootcert="/tmp/ca.pem")
`;

export const readPostgres = 'print(pandas.read_sql("select * from sales", postgres).values.tolist())\n';
