/** The faults that can make a server read old data. They run on a bare volume and on a deployment. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { closeInput, type PipedProcess } from '../../../servers/hosts/site/namespace.ts';
import { until, within } from '../../../support/deadline.ts';

/** Three hosts, numbered from 0, with a brick and a client each. */
export interface ShareHosts {
  share(host: number): string;
  brick(host: number): string;
  spawn(host: number, argv: readonly string[]): PipedProcess;
  sh(host: number, script: string): Promise<string>;
  /** The brick stays down until `startBrick`. */
  killBrick(host: number): Promise<void>;
  startBrick(host: number): Promise<void>;
  /** Pauses or resumes the host's self-heal daemon. */
  signalHealer(host: number, signal: 'STOP' | 'CONT'): Promise<void>;
  partition(one: number, other: number): Promise<void>;
  reconnect(): Promise<void>;
  cutPower(host: number): Promise<void>;
  boot(host: number): Promise<void>;
}

export const allHosts: readonly number[] = [0, 1, 2];

interface Program extends AsyncDisposable {
  /** Calls a function of user.py. */
  call(name: 'sql' | 'counter' | 'lock' | 'overwrite_end' | 'close', file: string, ...args: readonly (string | number)[]): Promise<number>;
}

export function startProgram(hosts: ShareHosts, host: number): Program {
  const source = readFileSync(join(import.meta.dirname, 'user.py'), 'utf8');
  const child = hosts.spawn(host, ['python3', '-IBS', '-c', source, hosts.share(host)]);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    async call(...request) {
      child.stdin.write(`${JSON.stringify(request)}\n`);
      const line = await within('the program responds', lines.next(), 120_000);
      const { value, error } = JSON.parse(String(line.value)) as { value: number; error?: string };
      if (error !== undefined) throw new Error(error);
      return value;
    },
    [Symbol.asyncDispose]: () => closeInput(child),
  };
}

export async function eventually(hosts: ShareHosts, host: number, script: string): Promise<void> {
  await until(`on host ${host}: ${script}`, () => hosts.sh(host, script).catch(() => null), 120_000, 300);
}

const hasConnections = (hosts: ShareHosts, host: number, count: number): string =>
  `[ $(cat ${hosts.share(host)}/.meta/graphs/active/share-client-?/private | grep -cx 'connected = 1') = ${count} ]`;

export async function awaitConnections(hosts: ShareHosts): Promise<void> {
  for (const host of allHosts) await eventually(hosts, host, hasConnections(hosts, host, 3));
}

export async function awaitHeal(hosts: ShareHosts): Promise<void> {
  await awaitConnections(hosts);
  for (const host of allHosts) await eventually(hosts, host, `! compgen -G '${hosts.brick(host)}/.glusterfs/indices/xattrop/[!x]*'`);
}

const createTable = ['create table t(n)', 'insert into t values (0)'];

/**
 * Restarts a brick during a transaction of host 0. Resolves to whether the brick's host misses one of the later commits.
 *
 * @param whileOpen runs before the connection is closed
 */
export async function restartUnderLock(hosts: ShareHosts, commits: number, whileOpen?: (file: string) => Promise<void>): Promise<boolean> {
  const file = `${randomUUID()}.db`;
  await using writer = startProgram(hosts, 0);
  await using reader = startProgram(hosts, 1);
  await writer.call('sql', file, ...createTable, 'begin immediate');
  await hosts.killBrick(1);
  await hosts.startBrick(1);
  await awaitConnections(hosts);
  await writer.call('sql', file, 'commit');
  await whileOpen?.(file);
  for (let value = 1; value <= commits; value += 1) {
    // The reader returns to its own brick only when the delayed mark of the last commit has been set and healed.
    await delay(1_500);
    await hosts.sh(1, `head -c1 ${hosts.share(1)}/${file}`);
    await awaitHeal(hosts);
    await reader.call('sql', file, 'select n from t');
    await writer.call('sql', file, `update t set n = ${value}`);
    if ((await reader.call('sql', file, 'select n from t')) !== value) return true;
  }
  return false;
}

/** Cuts the power of a host that has synced a file while a brick was down. Resolves to whether that brick's host then reads old data. */
export async function loseWriter(hosts: ShareHosts): Promise<boolean> {
  const file = randomUUID();
  await using writer = startProgram(hosts, 0);
  await writer.call('counter', file, 1, 'close');
  await hosts.killBrick(1);
  await eventually(hosts, 0, hasConnections(hosts, 0, 2));
  for (let value = 2; value <= 20; value += 1) await writer.call('counter', file, value, 'fsync');
  await hosts.cutPower(0);
  await eventually(hosts, 1, hasConnections(hosts, 1, 1));
  await hosts.startBrick(1);
  const read = (host: number): Promise<string> => hosts.sh(host, `cat ${hosts.share(host)}/${file}`);
  const seen = await until('the file is readable', () => read(1).catch(() => null), 120_000, 300);
  await hosts.boot(0);
  await awaitHeal(hosts);
  if (Number(seen) !== 20) return true;
  for (const host of allHosts) assert.equal(Number(await read(host)), 20, `on host ${host}`);
  return false;
}

/** Checks that the bricks are equal after one has lost power right after a write without `fsync`, which a third brick had missed. */
export async function checkUnsyncedWrite(hosts: ShareHosts): Promise<void> {
  const file = randomUUID();
  await using writer = startProgram(hosts, 0);
  await writer.call('counter', file, 1, 'fsync');
  await hosts.killBrick(1);
  await eventually(hosts, 0, hasConnections(hosts, 0, 2));
  await writer.call('counter', file, 2, 'close');
  await hosts.cutPower(2);
  await hosts.startBrick(1);
  await hosts.boot(2);
  await awaitHeal(hosts);
  for (const host of allHosts) assert.equal(Number(await hosts.sh(host, `cat ${hosts.brick(host)}/${file}`)), 2, `brick ${host}`);
}

/** SQLite, or a counter under a lock whose writer ends with that call. */
export type Workload = 'sqlite' | 'fsync' | 'close' | 'unlock';

export interface Tally {
  readonly workload: Workload;
  accesses: number;
  stale: number;
  /** Describes the first stale read, for a comparison with the clients' logs. */
  firstStale?: string;
  /** The number of failed accesses, by their message. */
  readonly errors: Record<string, number>;
  /** The successful writes of each host. */
  readonly writes: number[];
}

function access(program: Program, workload: Workload, file: string, value: number): Promise<number> {
  if (workload !== 'sqlite') return program.call('counter', file, value, workload);
  if (value === 0) return program.call('sql', file, 'select n from t');
  return program.call('sql', file, 'begin immediate', 'select n from t', `update t set n = ${value}`, 'commit');
}

/** In each turn one host raises a counter, and then the others read it. */
async function keepTakingTurns(hosts: ShareHosts, tally: Tally, signal: AbortSignal): Promise<void> {
  // In a shared folder, another workload's changes could bring back a deleted journal: see docs/reference/fault-tolerance.md#glusterfs.
  const folder = randomUUID();
  const file = `${folder}/counter`;
  await hosts.sh(0, `mkdir ${hosts.share(0)}/${folder}`);
  await using cleanup = new AsyncDisposableStack();
  const programs = allHosts.map((host) => cleanup.use(startProgram(hosts, host)));
  if (tally.workload === 'sqlite') await programs[0]?.call('sql', file, ...createTable);
  let acknowledged = 0;
  for (let turn = 1; !signal.aborted; turn += 1) {
    const rotated = [...programs.slice(turn % 3), ...programs.slice(0, turn % 3)];
    for (const [position, program] of (turn % 2 === 0 ? rotated : rotated.toReversed()).entries()) {
      const value = position === 0 ? turn : 0;
      const seen = await access(program, tally.workload, file, value).catch((error: Error) => error.message);
      if (typeof seen === 'string') {
        tally.errors[seen] = (tally.errors[seen] ?? 0) + 1;
        continue;
      }
      tally.accesses += 1;
      const host = programs.indexOf(program);
      if (seen < acknowledged) {
        tally.stale += 1;
        tally.firstStale ??= `${new Date().toISOString()}: host ${host} read ${seen} instead of ${acknowledged} in turn ${turn}`;
      }
      if (value === 0) continue;
      acknowledged = value;
      tally.writes[host] = (tally.writes[host] ?? 0) + 1;
    }
    await delay(50);
  }
  if (tally.workload !== 'sqlite' || tally.stale > 0) return;
  assert.equal(await cleanup.use(startProgram(hosts, 0)).call('sql', file, 'pragma integrity_check'), 'ok');
}

/** Adds up a count over the SQLite workloads. */
export const sqliteTotal = (tallies: readonly Tally[], count: 'accesses' | 'stale'): number =>
  tallies.reduce((sum, tally) => sum + (tally.workload === 'sqlite' ? tally[count] : 0), 0);

/**
 * Repeats a partial partition and a brick's restart, each time for other hosts, until SQLite has made that many accesses, or synced data
 * is read stale. The workloads run at the same time, each in its own folder.
 */
export async function takeTurns(
  hosts: ShareHosts,
  workloads: readonly ['sqlite', ...Workload[]],
  accesses: number,
  onRound?: (tallies: readonly Tally[]) => void,
): Promise<readonly Tally[]> {
  const tallies = workloads.map((workload): Tally => ({ workload, accesses: 0, stale: 0, errors: {}, writes: [0, 0, 0] }));
  const stop = new AbortController();
  const hasFailed = (): boolean =>
    stop.signal.aborted || tallies.some(({ workload, stale }) => stale > 0 && ['sqlite', 'fsync'].includes(workload));
  const injectFaults = async (): Promise<void> => {
    for (let round = 0; !hasFailed() && sqliteTotal(tallies, 'accesses') < accesses; round += 1) {
      await delay(2_000);
      await hosts.partition(round % 3, (round + 1) % 3);
      const before = tallies.flatMap(({ writes }) => writes);
      await delay(12_000);
      const haveAllWritten = (): boolean => tallies.flatMap(({ writes }) => writes).every((count, k) => count > (before[k] ?? 0) + 1);
      await until('every host writes during the partition', () => hasFailed() || haveAllWritten(), 60_000, 200);
      await hosts.reconnect();
      if (hasFailed()) return;
      await awaitConnections(hosts);
      await delay(3_000);
      await hosts.killBrick(round % 3);
      await hosts.startBrick(round % 3);
      await awaitConnections(hosts);
      await delay(3_000);
      onRound?.(tallies);
    }
  };
  const tasks = [injectFaults(), ...tallies.map((tally) => keepTakingTurns(hosts, tally, stop.signal))];
  await Promise.all(tasks.map((task) => task.finally(() => stop.abort())));
  await awaitHeal(hosts);
  return tallies;
}

/** Resolves to the number of requests that the host sends to the bricks for 100 small writes. */
export async function requestsForWrites(hosts: ShareHosts, host: number): Promise<number> {
  const script = `
    cd ${hosts.share(host)}
    sent() { awk '/^msgs_sent/ { sum += $3 } END { print sum }' .meta/graphs/active/share-client-?/private; }
    before=$(sent); dd if=/dev/zero of=${randomUUID()} bs=8k count=100 status=none; echo $(($(sent) - before))`;
  return Number(await hosts.sh(host, script));
}

/** Waits until a write costs about one request for each brick. */
export async function awaitFastWrites(hosts: ShareHosts, host: number): Promise<void> {
  await until(`host ${host} writes at full speed`, async () => (await requestsForWrites(hosts, host)) < 450, 60_000, 1_500);
}
