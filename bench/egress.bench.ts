/** A download and small queries from a container, against the same programs in the host's network. The servers are one link away. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { readStatusOf } from '../src/modes/local/access/api.ts';
import { command } from '../src/util/process.ts';
import { DataHost, salesSql } from '../test/support/data-servers.ts';
import { startPostgres } from '../test/support/postgres.ts';
import { regent, spread, withCluster, type OwnCluster } from './own-cluster.ts';
import { describeRatio, ratioOf } from './ratio.ts';
import { roundsOr, takeTurns } from './rounds.ts';
import type { Row } from './run.ts';

const webServer = `const chunk = Buffer.alloc(1e6, 1);
require('node:http').createServer((_, response) => {
  require('node:stream').Readable.from(Array(1000).fill(chunk)).pipe(response.writeHead(200, { 'content-length': 1e9 }));
}).listen(80);`;

const download = `import sys, time, urllib.request
started, size = time.perf_counter(), 0
with urllib.request.urlopen(sys.argv[1]) as response:
    while chunk := response.read(1 << 20): size += len(chunk)
assert size == 10**9
print(1000 * (time.perf_counter() - started))`;

async function measureOn({ name, dockerHost }: OwnCluster): Promise<readonly Row[]> {
  await using server = new DataHost();
  await server.start();
  const { address, enter } = server;
  await server.serve(80, [process.execPath, '-e', webServer]);
  await using postgres = await startPostgres({ port: 5432, address, enter });
  await postgres.sql(salesSql);
  regent('apply', '--name', name, '--egress', address);
  const id = (await readStatusOf(name))?.containers[0]?.containerId ?? assert.fail('no container runs');
  const pid = (await command('docker', ['-H', dockerHost, 'inspect', '--format={{.State.Pid}}', id])).trim();
  // The clients get the proxy variables of a new kernel, if it has any.
  const variables = (await command('cat', [`/proc/${pid}/root/etc/regent/egress.env`])).match(/.+/g) ?? [];
  const sides = [['-i', ...variables, 'nsenter', '--net', `--target=${pid}`], ['-i']];

  const url = `postgres://${postgres.user}:${postgres.password}@${address}/${postgres.database}?sslmode=require`;
  const pgbench = [globSync('/usr/lib/postgresql/*/bin/pgbench')[0] ?? '', '--no-vacuum', '--transactions=1000', '--file=-', url];
  const timeDownload = async (side: readonly string[]): Promise<number> =>
    Number(await command('env', [...side, 'python3', '-I', '-c', download, `http://${address}/`]));
  const timeQueries = async (side: readonly string[]): Promise<number> =>
    1e6 /
    Number(/tps = ([\d.]+)/.exec(await command('env', [...side, ...pgbench], { input: "select * from sales where item = 'tea';" }))?.[1]);

  const rows: Row[] = [];
  for (const [what, limits, time] of [
    ['Download 1 GB', 'egress.download', timeDownload],
    ['1,000 small queries', 'egress.queries', timeQueries],
  ] as const) {
    const [container = [], host = []] = await takeTurns(
      roundsOr(11),
      sides.map((side) => () => time(side)),
    );
    const ratio = ratioOf(container, host);
    const cells = [what, spread(host).text, spread(container).text, describeRatio(ratio)];
    rows.push({ what, measured: `${cells[2]}; from the host ${cells[1]}; ratio ${cells[3]}`, figure: [limits, ratio], cells });
  }
  return rows;
}

export default (): Promise<readonly Row[]> => withCluster(measureOn);
