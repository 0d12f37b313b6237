/**
 * The upkeep service, which repairs a running local cluster's host resources, routes and Calico datastore, and routes its egress.
 *
 * It calls the functions of `up`, under the same lock, so that the desired state has one definition.
 */
import { collectCalico } from '../adapters/calico/collector.ts';
import { createEtcdJsonClient } from '../adapters/clients/etcd-json.ts';
import { endpointUse } from '../adapters/calico/endpoint-use.ts';
import { startCalicoRepair } from '../adapters/calico/repair.ts';
import { createDockerEngine } from '../adapters/docker/engine.ts';
import { type RegentEvent } from '../domain/events/catalog.ts';
import { restartIfCompiled } from '../util/compile-cache.ts';
import { agentLinks } from '../modes/local/agents/agent-links.ts';
import { watchPendingChange } from '../modes/local/apply/watch.ts';
import { completeCalico } from '../modes/local/control-plane/control-plane.ts';
import { readDescription } from '../modes/local/description.ts';
import { scheduleInfraEtcdSnapshots } from '../modes/local/control-plane/infra-etcd-snapshot.ts';
import { certifiedInfraEtcdOf } from '../modes/local/control-plane/infra-etcd.ts';
import { startDiskGuard } from '../modes/local/upkeep/disk-guard.ts';
import { keepEtcdPrioritized } from '../modes/local/host/cpu-priority.ts';
import { startHostReconciler } from '../modes/local/upkeep/host-reconciler.ts';
import { startRouteReconciler } from '../modes/local/network/routes.ts';
import { followEgressPolicy } from '../adapters/egress/router/service.ts';
import { keepReserve } from '../modes/local/share/reserve.ts';
import { shareOf } from '../modes/local/share/share.ts';
import { egressSite } from '../modes/local/upkeep/egress-site.ts';

restartIfCompiled();

const [, , name = '', etcdctl] = process.argv;
const cluster = readDescription(name) ?? fail('usage: upkeep.ts NAME [ETCDCTL], for a running local cluster', 2);
const docker = createDockerEngine(cluster.dockerHost);
const nodes = cluster.agents.map(({ name }) => name);
const linksOf = (node: string): ReturnType<typeof agentLinks> => agentLinks(cluster, node);

keepEtcdPrioritized(cluster.name);
startRouteReconciler(cluster, (why) => fail(why, 1));
startHostReconciler(cluster, report);
watchPendingChange(cluster.name);
startDiskGuard(cluster, report);
const share = shareOf(cluster).folder;
if (share !== null) void keepReserve(cluster, share, report);
if (cluster.egressMode === 'routed') followEgressPolicy(egressSite(cluster), createEtcdJsonClient(cluster.infraEtcd), report);
if (etcdctl !== undefined) scheduleInfraEtcdSnapshots(cluster.stateDir, certifiedInfraEtcdOf(cluster, 'root'), etcdctl);
startCalicoRepair(cluster.infraEtcd, {
  complete: () => completeCalico(cluster),
  isInUse: endpointUse({ nodes, linksOf, containers: cluster.mesos === 'embedded' ? () => docker.list() : null }),
  report,
});
collectCalico(createEtcdJsonClient(cluster.infraEtcd), {
  network: cluster.network,
  nodes,
  linksOf,
  report,
});

function report({ severity, code, sentence }: RegentEvent): void {
  process.stdout.write(`${severity} ${code}: ${sentence}\n`);
}

function fail(why: string, status: number): never {
  process.stderr.write(`${why}\n`);
  process.exit(status);
}
