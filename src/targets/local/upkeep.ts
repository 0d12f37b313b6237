/** The upkeep service, which repairs a running local cluster's host resources, routes and Calico datastore. */
import { collectCalico } from '../../adapters/calico/collector.ts';
import { endpointUse } from '../../adapters/calico/endpoint-use.ts';
import { startCalicoRepair } from '../../adapters/calico/repair.ts';
import { createDockerEngine } from '../../adapters/docker/engine.ts';
import { type RegentEvent } from '../../domain/events/catalog.ts';
import { restartIfCompiled } from '../../util/compile-cache.ts';
import { agentLinks } from './agent-links.ts';
import { watchPendingChange } from './apply/watch.ts';
import { completeCalico } from './control-plane.ts';
import { readRig } from './description.ts';
import { keepInfraEtcdCopied } from './infra-etcd-copy.ts';
import { certifiedInfraEtcdOf } from './infra-etcd.ts';
import { keepDisk } from './keep-disk.ts';
import { keepMade } from './keep-made.ts';
import { keepRoutes } from './routes.ts';

restartIfCompiled();

const [, , name = '', etcdctl] = process.argv;
const rig = readRig(name) ?? fail('usage: upkeep.ts NAME [ETCDCTL], for a running local cluster', 2);
const docker = createDockerEngine(rig.dockerHost);
const nodes = rig.agents.map(({ name }) => name);
const linksOf = (node: string): ReturnType<typeof agentLinks> => agentLinks(rig, node);

keepRoutes(rig, (why) => fail(why, 1));
keepMade(rig, report);
watchPendingChange(rig.name);
keepDisk(rig, report);
if (etcdctl !== undefined) keepInfraEtcdCopied(rig.stateDir, certifiedInfraEtcdOf(rig, 'root'), etcdctl);
startCalicoRepair(rig.infraEtcd, {
  complete: () => completeCalico(rig),
  isInUse: endpointUse({ nodes, linksOf, containers: rig.mesos === 'embedded' ? () => docker.list() : null }),
  report,
});
collectCalico(rig.infraEtcd, {
  network: rig.network,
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
