/** Probes C1 to C9 of a deployment from a control host. It runs outside the daemon, so it neither needs nor slows it. */
import { Probes } from '../../../operations/verify/probes.ts';
import type { ClusterView, Listener } from '../../../operations/verify/cluster-view.ts';
import { createCalicoDatastore } from '../../../adapters/calico/datastore.ts';
import { readEndpoints, readPools } from '../../../adapters/calico/inventory.ts';
import { openEtcdAuthority } from '../../../adapters/etcd/authority.ts';
import { createEtcdCluster } from '../../../adapters/etcd/cluster.ts';
import { probeGateway } from '../../../adapters/readiness.ts';
import { openAuthority } from '../../../adapters/ssh/authority.ts';
import { infraEtcdFrom } from '../../../adapters/store/infra-etcd.ts';
import type { Verification } from '../../../api/routes/diagnostics.ts';
import type { DaemonSettings } from '../../../daemon/settings.ts';
import { settingsOf, type Deployment, type Host } from '../deployment.ts';
import { overMesh } from './mesh-channel.ts';
import { HostCall, type Inventory } from '../protocol.ts';
import { surveyHosts } from './survey.ts';
import type { Placement } from '../part.ts';
import { errorMessageOf } from '../../../domain/errors.ts';
import { addressProblems, hostProblems, spaceProblems, type DeploymentStatus } from '../../../domain/monitoring/host-health.ts';
import { isWithin } from '../../../util/ipv4.ts';
import { mesosAgentPort } from '../../../host/mesos.ts';
import { openSshView } from '../../../operations/verify/ssh-view.ts';
import { readToken, withStore } from './stored.ts';
import { runVerification } from '../../../operations/verify/verification.ts';
import { gatewayTokenOf } from '../../../adapters/store/login-key.ts';

/** `inventory` is the error message if the host did not provide one. */
type Inventories = readonly { readonly host: Host; readonly inventory: Inventory | string }[];

const inventoryTimeoutMs = 30_000;

export function verifyDeployment(placement: Placement): Promise<Verification> {
  const { deployment, host: self, paths } = placement;
  return withStore(placement, async (store, settings) => {
    await using opened = new AsyncDisposableStack();
    const takeInventory = async (host: Host): Promise<Inventories[number]> => {
      const call = opened.use(new HostCall(overMesh(paths)(host), 'inventory', null));
      return { host, inventory: await call.next(AbortSignal.timeout(inventoryTimeoutMs)).catch(errorMessageOf) };
    };
    const [survey, inventories] = await Promise.all([
      surveyHosts(deployment, overMesh(paths)),
      Promise.all(deployment.hosts.map(takeInventory)),
    ]);
    const lost = inventories.filter(({ inventory }) => typeof inventory === 'string').map(({ host }) => host);
    const listen = `${deployment.floatingAddress ?? self.address}:${deployment.ports.gateway}`;
    await using overSsh = await openSshView(
      { ...settings, listen },
      {
        authority: await openAuthority(deployment.name, store),
        etcd: opened.adopt(createEtcdCluster(await openEtcdAuthority(deployment.name, store)), (etcd) => etcd.close()),
        size: (await store.load()).commands.size ?? settings.nodes,
        token: await gatewayTokenOf(settings, infraEtcdFrom(settings.infraEtcd, settings), await readToken(store)),
        lostAgents: lost.map(({ name }) => name),
      },
    );
    const cluster: ClusterView = {
      ...overSsh,
      ...(await calicoOf(deployment, settings, lost)),
      engine: deployment.mesos.kind === 'external' ? overSsh.engine : engineOf(inventories, overSsh.engine),
      listeners: async () => listenersOf(deployment, inventories, await overSsh.listeners()),
      parts: { states: async () => replicaStates(deployment, survey) },
    };
    return await runVerification(cluster, {
      isOverSsh: true,
      extraProbes: { C8: await probeGateways(deployment, survey) },
      notChecked: notChecked(deployment, inventories),
      warnings: [...survey.hosts.flatMap((host) => hostProblems(host, survey)), ...spaceProblems(survey)].map(
        ({ message, fix }) => `${message}. ${fix}`,
      ),
    });
  });
}

/**
 * Returns the Calico pool, endpoints and allocations to verify. In the cluster's own Calico, every address that no container has is a leak,
 * unless its host is unreachable.
 */
async function calicoOf(
  { calico, pool }: Deployment,
  settings: DaemonSettings,
  lost: readonly Host[],
): Promise<Partial<ClusterView> & { readonly pool: string }> {
  const servers = infraEtcdFrom(settings.infraEtcd, settings);
  if (calico.kind === 'external') return { pool: (await readPools(servers)).join(',') };
  const isReachable = (address: string): boolean => !lost.some((host) => isWithin(address, host.pool));
  return {
    pool,
    endpoints: async () => (await readEndpoints(servers)).filter(({ addresses }) => addresses.every(isReachable)),
    allocations: async () =>
      (await createCalicoDatastore(servers).allocations(settings.network)).filter(({ address }) => isReachable(address)),
  };
}

function engineOf(inventories: Inventories, overSsh: ClusterView['engine']): ClusterView['engine'] {
  const containers = inventories.flatMap(({ inventory }) => (typeof inventory === 'string' ? [] : (inventory.containers ?? [])));
  return {
    list: async () => containers,
    async exec(id, command, options) {
      // A master may know a Docker container only by the id in its name.
      const names = containers.find((container) => container.id === id)?.names ?? [];
      const alias = (await overSsh.list()).find((known) => names.includes(`mesos-${known.id}`));
      return overSsh.exec(alias?.id ?? id, command, options);
    },
  };
}

function listenersOf({ mesos }: Deployment, inventories: Inventories, configured: readonly Listener[]): readonly Listener[] {
  // The executor of the Mesos containerizer runs inside the container, and connects to its agent.
  const found = inventories.flatMap(({ host, inventory }) =>
    (typeof inventory === 'string' ? [] : inventory.listeners).map((listener) =>
      mesos.kind === 'installed' && listener.port === mesosAgentPort ? { ...listener, openTo: host.name } : listener,
    ),
  );
  return [...new Map([...configured, ...found].map((listener) => [`${listener.address}:${listener.port}`, listener])).values()];
}

function replicaStates(deployment: Deployment, { hosts }: DeploymentStatus): readonly { role: string; state: 'online' | 'offline' }[] {
  return hosts
    .filter(({ isControl }) => isControl && settingsOf(deployment).storage === undefined)
    .map(({ name, report }) => ({ role: `the replica on ${name}`, state: report?.brick?.isOnline === true ? 'online' : 'offline' }));
}

/** Probes every gateway, because the floating address survives a failover only if each of them can serve. */
async function probeGateways({ ports }: Deployment, survey: DeploymentStatus): Promise<Probes> {
  const probes = new Probes();
  const [problem] = addressProblems(survey);
  if (survey.floatingAddress !== null) probes.check(problem === undefined, problem?.message ?? '');
  for (const { name, address } of survey.hosts.filter(({ isControl, report }) => isControl && report !== null)) {
    const { ready, message } = await probeGateway({ listen: `${address}:${ports.gateway}`, tlsCert: '' });
    probes.check(ready, `${name}: ${message}`);
  }
  return probes;
}

function notChecked(deployment: Deployment, inventories: Inventories): Verification['notChecked'] {
  const missing = inventories.flatMap(({ host, inventory }) => (typeof inventory === 'string' ? `${host.name} (${inventory})` : []));
  return [
    ...missing.map((host) => ({ id: 'C1', what: `the containers on ${host}` })),
    ...(deployment.mesos.kind === 'external' ? [{ id: 'C1', what: "containers that the site's Mesos does not know" }] : []),
    ...(deployment.calico.kind === 'external' ? [{ id: 'C2', what: "leaked addresses without this cluster's label" }] : []),
    ...(settingsOf(deployment).storage === undefined ? [] : [{ id: 'C6', what: "the health of the site's storage servers" }]),
    ...(deployment.floatingAddress === null ? [{ id: 'C8', what: "the site's load balancer" }] : []),
    ...missing.map((host) => ({ id: 'C9', what: `the ports of ${host}` })),
  ];
}
