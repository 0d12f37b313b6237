/** All hosts write in one folder of the share while faults strike. The hosts share a clock, so their results can be ordered. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { shareMount } from '../../../src/modes/servers/parts/host-storage.ts';
import { hostPaths } from '../../../src/modes/servers/paths.ts';
import { until } from '../../support/deadline.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { Server } from './site/site.ts';

const writer = readFileSync(join(import.meta.dirname, 'share_writer.py'), 'utf8');

/** Runs a command with the user and the view of a container. */
const asNotebook = 'mount --rbind "$0" /mnt && exec setpriv --reuid=1000 --regid=1000 --clear-groups "$@"';

interface Result {
  readonly host: string;
  readonly operation: 'commit' | 'append' | 'create' | 'delete' | 'save' | 'read';
  readonly beganMs: number;
  readonly endedMs: number;
  readonly error?: string;
  readonly token: string;
  readonly number: number;
  readonly saved: Readonly<Record<string, number>>;
}

class ShareWriters implements Disposable {
  readonly #cluster: DeployedCluster;
  readonly #folder: string;
  readonly #results: Result[] = [];
  readonly #running = new Map<Server, ReturnType<Server['host']['spawn']>>();

  private constructor(cluster: DeployedCluster) {
    this.#cluster = cluster;
    this.#folder = join(shareMount(hostPaths(cluster.name)), `writers-${Date.now()}`);
  }

  static async start(cluster: DeployedCluster): Promise<ShareWriters> {
    const writers = new ShareWriters(cluster);
    const { servers } = cluster.site;
    await cluster.site.server(1).host.sh(`mkdir ${writers.#folder}; cd ${writers.#folder}
      for host in ${servers.map(({ name }) => name).join(' ')}; do echo 0 >saved-$host; done
      python3 -c 'import sqlite3; sqlite3.connect("counter.db").execute("create table updates (number, token)")'
      chown -R 1000:1000 .`);
    await writers.awaitSaves(servers);
    return writers;
  }

  #succeeded(operation: Result['operation']): readonly Result[] {
    return this.#results.filter((result) => result.operation === operation && result.error === undefined);
  }

  get commits(): number {
    return this.#succeeded('commit').length;
  }

  /** Starts the writers that a power cut has ended. Resolves to the time until each of these hosts has committed and saved. */
  async awaitSaves(servers: readonly Server[], sinceMs = Date.now()): Promise<number> {
    for (const server of servers) {
      if (this.#running.has(server)) continue;
      const names = this.#cluster.site.servers.map(({ name }) => name);
      const { storage } = hostPaths(this.#cluster.name);
      const python = ['python3', '-I', '-c', writer, this.#folder.replace(storage, '/mnt'), server.name, ...names];
      const child = server.host.spawn(['unshare', '--mount', '--propagation=slave', 'sh', '-c', asNotebook, storage, ...python]);
      this.#running.set(
        server,
        child.on('exit', () => this.#running.delete(server)),
      );
      child.stdin.on('error', () => undefined);
      createInterface({ input: child.stdout }).on('line', (line) => this.#results.push(JSON.parse(line) as Result));
    }
    const first = (operation: Result['operation'], { name }: Server): Result | undefined =>
      this.#succeeded(operation).find(({ host, beganMs }) => host === name && beganMs > sinceMs);
    const isDone = (): boolean => servers.every((server) => first('commit', server) && first('save', server));
    await until(`${servers.map(({ name }) => name).join(', ')} can write`, isDone, 120_000, 100).catch((cause: unknown) => {
      throw new Error(`the last results are ${JSON.stringify(this.#results.slice(-12))}`, { cause });
    });
    return Math.round(Math.max(...servers.map((server) => first('save', server)?.endedMs ?? 0)) - sinceMs);
  }

  /** Stops the writers, and compares every result with the others and with what each host now reads. */
  async check(t: Pick<TestContext, 'diagnostic'>): Promise<void> {
    this[Symbol.dispose]();
    await until('the writers exit', () => this.#running.size === 0, 30_000);
    const [commits, appends, deletions, saves] = (['commit', 'append', 'delete', 'save'] as const).map((each) => this.#succeeded(each));
    const readBack = `cd ${this.#folder}; ls; cat appended; python3 -c '
import sqlite3
database = sqlite3.connect("counter.db")
print(*database.execute("pragma integrity_check").fetchone())
for row in database.execute("select * from updates"): print(*row)'`;
    for (const output of await this.#cluster.site.onAll(readBack)) {
      const lines = new Set(output.split('\n'));
      assert.ok(lines.has('ok'), 'the database is intact');
      assert.deepEqual(
        commits?.filter(({ number, token }) => !lines.has(`${number} ${token}`)),
        [],
        'lost updates',
      );
      assert.deepEqual(
        appends?.filter(({ token }) => !lines.has(token)),
        [],
        'lost appends',
      );
      assert.deepEqual(
        deletions?.filter(({ token }) => lines.has(token)),
        [],
        'deleted files that are back',
      );
    }
    assert.equal(new Set(commits?.map(({ number }) => number)).size, commits?.length, 'each commit has read the one before it');
    const isStale = ({ saved, beganMs }: Result): boolean =>
      saves?.some(({ token, number, endedMs }) => endedMs < beganMs && number > (saved[token] ?? 0)) === true;
    assert.deepEqual(this.#succeeded('read').filter(isStale), [], 'stale reads');
    const errors = this.#results.filter(({ error }) => error !== undefined);
    const kinds = Map.groupBy(errors, ({ error = '' }) => error.replace(/: '.*/, ''));
    t.diagnostic(`${commits?.length} commits, ${appends?.length} appends, ${deletions?.length} deletions, ${saves?.length} saves`);
    t.diagnostic(
      `${this.#succeeded('read').length} reads; errors: ${[...kinds].map(([kind, { length }]) => `${length} x ${kind}`).join('; ')}`,
    );
    const isDenial = (kind: string): boolean => /FileNotFound|ValueError|no such table|malformed/.test(kind);
    assert.deepEqual([...kinds.keys()].filter(isDenial), [], 'a file seemed to be missing or damaged');
  }

  [Symbol.dispose](): void {
    for (const child of this.#running.values()) child.stdin.end();
  }
}

/** Strikes a server, and resolves to the servers that must still be able to write, and to the fault's end. */
type Fault = (cluster: DeployedCluster, victim: Server, others: readonly [Server, Server]) => Promise<Struck>;
type Struck = { readonly working: readonly Server[]; readonly end: () => Promise<unknown> };

const storageUnits = ({ name }: DeployedCluster): string =>
  ['share', 'storage-keeper', 'ceph-mds', 'ceph-osd', 'ceph-mon'].map((unit) => `regent-${name}-${unit}`).join(' ');

export const shareFaults = {
  async 'power cut'({ site }, victim, others) {
    await site.cut(victim);
    return { working: others, end: () => victim.host.boot() };
  },
  async freeze(cluster, victim, others) {
    await victim.host.sh(`systemctl kill --signal=STOP ${storageUnits(cluster)}`);
    return { working: others, end: () => victim.host.sh(`systemctl kill --signal=CONT ${storageUnits(cluster)}`) };
  },
  async crash(cluster, victim, others) {
    await victim.host.sh(`systemctl kill --signal=KILL ${storageUnits(cluster)} || true`);
    return { working: others, end: () => Promise.resolve() };
  },
  async restart(cluster, victim, others) {
    await victim.host.sh(`for unit in ${storageUnits(cluster)}; do systemctl stop $unit; done`);
    return { working: others, end: () => victim.host.sh(`systemctl start ${storageUnits(cluster)}`) };
  },
  async partition({ site }, victim, others) {
    await site.network.partition(victim.name);
    return { working: others, end: () => site.network.heal() };
  },
  async 'partial partition'({ site }, victim, [other, bridge]) {
    await site.network.partition(victim.name, other.name);
    return { working: [bridge], end: () => site.network.heal() };
  },
} satisfies Record<string, Fault>;

export type ShareFault = keyof typeof shareFaults;

/** Strikes the servers in turn, and never repairs anything by hand. */
export async function checkShareUnderFaults(
  cluster: DeployedCluster,
  faults: readonly ShareFault[],
  t: Pick<TestContext, 'diagnostic'>,
  commitsPerFault = 0,
): Promise<void> {
  const { servers } = cluster.site;
  using writers = await ShareWriters.start(cluster);
  for (const [round, fault] of faults.entries()) {
    const [victim, ...others] = [0, 1, 2].map((step) => servers[(round + step) % 3]) as [Server, Server, Server];
    const struckMs = Date.now();
    const { working, end } = await shareFaults[fault](cluster, victim, others);
    // A save that began before the fault has taken effect shows nothing.
    const sinceMs = Date.now();
    const pauseMs = await writers.awaitSaves(working, sinceMs).finally(() => delay(2_000).then(end));
    const endedMs = Date.now();
    await writers.awaitSaves(servers);
    await cluster.storageHealed();
    const healedMs = Date.now() - endedMs;
    await until('the hosts have committed enough', () => writers.commits >= commitsPerFault * (round + 1), 300_000, 200);
    const times = [sinceMs - struckMs, pauseMs, healedMs];
    t.diagnostic(
      `${fault} of ${victim.name}: struck in ${times[0]} ms, saved ${times[1]} ms later, redundant ${times[2]} ms after its end`,
    );
  }
  await writers.check(t);
}
