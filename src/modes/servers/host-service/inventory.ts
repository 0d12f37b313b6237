/** What `verify` needs from each host: the containers that really run there (C1), and the ports that they must not reach (C9). */
import { globSync } from 'node:fs';
import { basename, join } from 'node:path';
import { runProgram } from '../run-program.ts';
import { hostServicePort } from './mesh-channel.ts';
import type { Inventory } from '../protocol.ts';
import { installedUnits } from './units.ts';
import type { Placement } from '../part.ts';
import { containersCgroup, dockerHost } from '../parts/engines/layout.ts';
import { Canary, listeningPorts } from '../../../operations/verify/listeners.ts';
import { tryRead } from '../../../util/files.ts';

export async function takeInventory(placement: Placement, signal: AbortSignal): Promise<Inventory> {
  const { name, address, meshAddress } = placement.host;
  const [containers, listeners] = await Promise.all([containersOn(placement), ownListeners(placement)]);
  signal.throwIfAborted();
  const canaries = [address, meshAddress].map(async (each) => {
    const canary = new Canary(each);
    signal.addEventListener('abort', () => canary.close());
    return { ...(await canary.open()), of: `the canary on ${name}` };
  });
  return { containers, listeners: [...listeners, ...(await Promise.all(canaries))] };
}

async function containersOn({ deployment, paths }: Placement): Promise<Inventory['containers']> {
  if (deployment.mesos.kind === 'external') return null;
  if (deployment.mesos.kind === 'embedded') {
    const { createDockerEngine } = await import('../../../adapters/docker/engine.ts');
    return (await createDockerEngine(dockerHost(paths)).list()).map(({ id, names, state }) => ({ id, names, state }));
  }
  // The kernel also knows a container that its agent has forgotten. The Mesos containerizer names each cgroup after the container's UUID.
  return globSync(`/sys/fs/cgroup/{,freezer/}${containersCgroup(deployment)}/*-*-*-*-*`)
    .filter((cgroup) => globSync(join(cgroup, '**/cgroup.procs')).some((file) => Boolean(tryRead(file))))
    .map((cgroup) => ({ id: basename(cgroup), names: [], state: 'running' }));
}

/** A port counts only if a process in one of the cluster's units holds it, so the host's other programs are never probed. */
async function ownListeners(placement: Placement): Promise<Inventory['listeners']> {
  const { host } = placement;
  const sockets = await runProgram('ss', ['-Hltnp']);
  const processes = [...sockets.matchAll(/pid=(\d+)/g)].map(([, pid]) => ({
    pid: Number(pid),
    cgroups: tryRead(`/proc/${pid}/cgroup`)?.split(/[/\n]/) ?? [],
  }));
  // The gateway is public. The host service may hold the canaries of another run, whose ports are released at any time.
  const units = installedUnits(placement).filter(({ name }) => name !== 'gateway' && name !== 'host-service');
  const listeners = units.flatMap(({ name, unit }) => {
    const owners = processes.filter(({ cgroups }) => cgroups.includes(unit)).map(({ pid }) => pid);
    return [host.address, host.meshAddress].flatMap((address) =>
      listeningPorts(sockets, address, owners).map((port) => ({ address, port, of: `${name} on ${host.name}` })),
    );
  });
  return [...listeners, { address: host.meshAddress, port: hostServicePort, of: `host-service on ${host.name}` }];
}
