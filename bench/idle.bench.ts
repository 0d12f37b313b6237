/**
 * CPU and memory of an entire idle local cluster, with default settings on its own test host. Everything on the host counts, including
 * processes that exit during the sample.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { hierarchies } from '../src/modes/local/host/cgroups.ts';
import { command } from '../src/util/process.ts';
import { TestHost, thisCheckout } from '../test/servers/hosts/test-host.ts';
import type { Row } from './run.ts';

/** Standby Jupyters load, and V8 compacts its heaps, after `up` has returned. */
const settleMs = 50_000;
/** Covers every periodic task except the etcd snapshot, which is taken every 10 minutes. */
const sampleMs = 90_000;

interface Cluster {
  /** The folder of the host's control group, in a hierarchy that accounts CPU time. */
  readonly cgroup: string;
  verify(): Promise<void>;
}

interface Usage {
  readonly cpuPercent: number;
  readonly pssMb: number;
  readonly anonymousMb: number;
  readonly heartbeatMs: number;
}

export default async function measure(): Promise<readonly Row[]> {
  await command(join(thisCheckout, 'regent'), ['image'], { timeoutMs: 900_000 });
  await using hosts = new AsyncDisposableStack();
  const cluster = await startCluster(hosts);
  await delay(settleMs);
  const usage = await sample(cluster);
  // A broken cluster could be cheap.
  await cluster.verify();

  const row = (what: string, field: keyof Usage, digits: number): Row => ({ what, measured: usage[field].toFixed(digits) });
  return [
    row('CPU, % of a core', 'cpuPercent', 1),
    row('Memory (PSS), MB', 'pssMb', 0),
    row('Anonymous memory, MB', 'anonymousMb', 0),
    row('etcd heartbeat, ms', 'heartbeatMs', 0),
  ];
}

async function startCluster(hosts: AsyncDisposableStack): Promise<Cluster> {
  const host = hosts.adopt(await TestHost.start('idle'), (started) => started.destroy());
  const launcher = await host.install();
  const regent = async (verb: string): Promise<void> => {
    const { exitCode, stdout, stderr } = await launcher([verb, '--name', `idle${process.pid.toString(36)}`]);
    if (exitCode !== 0) throw new Error(`${verb} failed:\n${stdout}${stderr}`);
  };
  await regent('up');
  return { cgroup: cgroupOf(host), verify: () => regent('verify') };
}

/** A test host's control group is named after the host. */
function cgroupOf(host: TestHost): string {
  const hostname = readFileSync(host.path('/etc/hostname'), 'utf8').trim();
  const groups = readFileSync(`/proc/${host.pid}/cgroup`, 'utf8').match(new RegExp(`/.*?${hostname}`, 'g')) ?? [];
  for (const { path, version } of hierarchies())
    for (const group of groups) if (existsSync(join(path, group, version === 2 ? 'cpu.stat' : 'cpuacct.usage'))) return join(path, group);
  throw new Error(`no control group accounts the CPU time of ${hostname}`);
}

async function sample({ cgroup }: Cluster): Promise<Usage> {
  const start = { cpuMs: cpuMs(cgroup), atMs: performance.now() };
  await delay(sampleMs);
  const cpuPercent = (100 * (cpuMs(cgroup) - start.cpuMs)) / (performance.now() - start.atMs);
  const memory = readOfEachProcess(cgroup, 'smaps_rollup');
  const totalMb = (field: RegExp): number => memory.matchAll(field).reduce((sum, [, kib]) => sum + (Number(kib) * 1024) / 1e6, 0);
  return {
    cpuPercent,
    pssMb: totalMb(/^Pss: +(\d+)/gm),
    // Unlike PSS, this does not depend on which files other processes of the machine have mapped.
    anonymousMb: totalMb(/^Pss_Anon: +(\d+)/gm),
    heartbeatMs: Number(/ETCD_HEARTBEAT_INTERVAL=(\d+)/.exec(readOfEachProcess(cgroup, 'root/etc/regent/etcd.env'))?.[1]),
  };
}

function cpuMs(cgroup: string): number {
  const version1 = join(cgroup, 'cpuacct.usage');
  if (existsSync(version1)) return Number(readFileSync(version1, 'utf8')) / 1e6;
  return Number(/^usage_usec (\d+)/m.exec(readFileSync(join(cgroup, 'cpu.stat'), 'utf8'))?.[1]) / 1e3;
}

/** Concatenates /proc/PID/FILE over the processes in a control group and below it. */
function readOfEachProcess(cgroup: string, file: string): string {
  const lists = readdirSync(cgroup, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('cgroup.procs'));
  const pids = lists.flatMap((path) => readIfPresent(join(cgroup, path)).match(/\d+/g) ?? []);
  return pids.map((pid) => readIfPresent(`/proc/${pid}/${file}`)).join('');
}

function readIfPresent(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
