/** Probes the acceptance conditions without access to the agents: containers are found through Mesos and entered over SSH. */
import { verifyWorld } from '../../acceptance/conditions.ts';
import { staleProcessesIn } from '../../acceptance/stale-processes.ts';
import { starvedIn } from '../../acceptance/starvation.ts';
import { conditionTitles } from '../../acceptance/titles.ts';
import { patient } from '../../acceptance/patience.ts';
import type { ObservedWorld } from '../../acceptance/world.ts';
import { readEndpoints, readPools } from '../../adapters/calico/inventory.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { frameworkTasks } from '../../adapters/mesos/operator.ts';
import { Outside } from '../../adapters/outside.ts';
import { ConnectionPool } from '../../adapters/ssh/pool.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { Verification } from '../../api/routes/diagnostics.ts';
import type { DaemonContext } from '../../daemon/context.ts';
import { wordsOf } from '../../domain/errors.ts';
import type { ExecResult } from '../../ports/container-engine.ts';
import { shellWord } from '../shell-word.ts';
import { controlPlaneOf } from './network-policy.ts';

const commandTimeoutMs = 16_000;
const etcdPatienceMs = 8_000;

export async function verifyFromDaemon(daemon: DaemonContext): Promise<Verification> {
  const { settings } = daemon;
  const pools = await readPools(infraEtcdFrom(settings.infraEtcd, settings)).catch(wordsOf);
  const canReadCalico = typeof pools !== 'string';
  const notChecked = [
    { id: 'C1', what: 'containers that Mesos does not know' },
    {
      id: 'C2',
      what: canReadCalico
        ? "leaked addresses without this cluster's label"
        : `all of it; the daemon cannot read Calico's datastore: ${pools}`,
    },
    { id: 'C6', what: 'the health of the storage servers' },
    {
      id: 'C9',
      what: `ports other than those of the infra etcd, ZooKeeper and ${settings.containerizer === 'mesos' ? 'the Mesos masters' : 'Mesos'}`,
    },
  ];
  const connections = new ConnectionPool(daemon.authority);
  const outside = new Outside(settings.listen, settings.tlsCert);
  try {
    const world = { ...(await observe(daemon, connections)), outside, pool: settings.pool ?? (canReadCalico ? pools.join(',') : '') };
    const ids = Object.keys(conditionTitles).filter((id) => id !== 'C2' || canReadCalico);
    const conditions = await verifyWorld(patient(world, etcdPatienceMs), ids);
    // These come afterwards, because sshd allows ten sessions per connection.
    const [starved, warnings] = await Promise.all([starvedIn(world), staleProcessesIn(world)]);
    return { ok: conditions.every(({ ok }) => ok), conditions, notChecked, starved, warnings };
  } finally {
    connections.close();
    await outside.close();
  }
}

async function observe(daemon: DaemonContext, connections: ConnectionPool): Promise<Omit<ObservedWorld, 'outside' | 'pool'>> {
  const { settings } = daemon;
  const tasks = await frameworkTasks(readMesosAccess(settings), settings.name);
  const addresses = new Map(
    tasks.flatMap(({ containerId, address }) => (containerId === null || address === null ? [] : [[containerId, address]])),
  );
  const isOwn = (address: string): boolean => tasks.some((task) => task.address === address);
  const asRoot = async (address: string, command: string, timeoutMs = commandTimeoutMs): Promise<ExecResult> => {
    if (!isOwn(address)) throw new Error(`no task has the address ${address}`);
    const signal = AbortSignal.timeout(timeoutMs);
    return (await connections.connection({ taskId: address, address }, signal)).run(command, { signal });
  };
  const responding = await Promise.all(
    [...addresses].map(([id, address]) =>
      asRoot(address, 'true').then(
        () => [{ id, names: [], state: 'running' }],
        () => [],
      ),
    ),
  );
  const asUser = ['chpst', '-u', 'regent:regent', 'env', '--chdir=/', 'HOME=/home/regent', 'USER=regent'];
  return {
    name: settings.name,
    size: daemon.facts().size,
    token: daemon.secrets.jupyterToken,
    etcd: daemon.etcd,
    engine: {
      list: () => Promise.resolve(responding.flat()),
      exec: (id, command, options) => asRoot(addresses.get(id) ?? id, [...asUser, ...command].map(shellWord).join(' '), options?.timeoutMs),
    },
    asRoot,
    tasks: () => Promise.resolve(tasks),
    // The network is shared with other workloads, whose addresses are not leaks.
    endpoints: async () =>
      (await readEndpoints(infraEtcdFrom(settings.infraEtcd, settings))).filter(
        (endpoint) => endpoint.cluster === settings.name || endpoint.addresses.some(isOwn),
      ),
    listeners: async () => {
      const { services, neededPorts } = await controlPlaneOf(settings);
      // Inside a container, a loopback address is the container itself.
      return services.filter(({ address, port }) => !neededPorts.includes(port) && !address.startsWith('127.'));
    },
  };
}
