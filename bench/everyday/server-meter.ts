/** What a job costs on test hosts, besides time. */
import { readFileSync } from 'node:fs';
import { glusterLayout } from '../../src/modes/servers/parts/gluster/layout.ts';
import { hostPaths } from '../../src/modes/servers/paths.ts';
import { command } from '../../src/util/process.ts';
import type { DeployedCluster } from '../../test/servers/hosts/site/deployed-cluster.ts';
import { requestsSent } from '../share-requests.ts';

export interface Counters {
  /** Sent to the three bricks by the client of Jupyter's host. */
  readonly requests: number;
  /** Clock ticks of CPU time. */
  readonly wireguardTicks: number;
  readonly busyTicks: number;
}

const sum = (values: readonly (string | number | undefined)[]): number => values.reduce<number>((total, each) => total + Number(each), 0);

/** User and system time, from files of the form /proc/PID/stat. */
const ticksIn = (files: readonly string[]): number => sum(files.flatMap((file) => readFileSync(file, 'utf8').split(' ').slice(13, 15)));

/** Resolves to a function that reads the counters, which only grow while no fault strikes. */
export async function meterOf(cluster: DeployedCluster): Promise<() => Counters> {
  const { containers, leader } = await cluster.healthy();
  const agent = containers.find(({ taskId }) => taskId === leader)?.agent;
  const { servers } = cluster.site;
  const { share } = glusterLayout(hostPaths(cluster.name));
  const mounts = servers.filter(({ name }) => name === agent).map(({ host }) => host.path(share));
  const tunnels = await Promise.all(
    servers.map(
      async ({ host }) =>
        (await host.sh('pidof wireguard-go wireguard || true')).match(/\d+/g)?.map((pid) => host.path(`/proc/${pid}/stat`)) ?? [],
    ),
  );
  // Loops at idle priority, which keep the CPUs awake, are not part of a job.
  const processes = await command('ps', ['-e', '-o', 'pid=,cls=']);
  const loops = [...processes.matchAll(/(\d+) +IDL/g)].map(([, pid]) => `/proc/${pid}/stat`);
  return () => {
    // The fields are user, nice, system, idle, iowait, irq and softirq.
    const machine = readFileSync('/proc/stat', 'utf8').split(/\s+/).slice(1, 8);
    return {
      requests: sum(mounts.map(requestsSent)),
      wireguardTicks: ticksIn(tunnels.flat()),
      busyTicks: sum(machine.toSpliced(3, 2)) - ticksIn(loops),
    };
  };
}
