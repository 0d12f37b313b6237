/** With `egress-mode: routed`, every host routes the allowed connections of its own containers. */
import { join } from 'node:path';
import { createEtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { deleteCalicoPolicy } from '../../../adapters/egress/router/calico-policy.ts';
import type { Site } from '../../../adapters/egress/router/site.ts';
import { resolverPort } from '../../../domain/egress/routes.ts';
import { lowMemoryFlags, regentProgram } from '../../../host/program.ts';
import { succeeds } from '../../../util/attempt.ts';
import { settingsOf } from '../deployment.ts';
import type { Part, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { networkUnits } from './certificates.ts';
import { infraEtcdAccess, type InfraEtcdAccess } from './etcd-access.ts';

export interface RouterConfig {
  readonly site: Site;
  readonly etcd: InfraEtcdAccess;
}

export function egressSite({ deployment, host, paths }: Placement): Site {
  const { name, hosts, meshNetwork, pool } = deployment;
  return {
    cluster: name,
    host: host.name,
    runDir: paths.run,
    address: host.meshAddress,
    pool: host.pool,
    networks: [meshNetwork, pool],
    selector: settingsOf(deployment).networkPolicy === 'write' ? `regent-cluster == '${name}'` : null,
    peers: hosts.map(({ address }) => address),
  };
}

export const egress: Part = {
  name: 'egress',
  runsOn: ({ deployment }) => deployment.egressMode === 'routed',
  needs: ({ host }) => ({
    ports: (['tcp', 'udp'] as const).map((protocol) => ({ port: resolverPort, protocol, address: host.meshAddress })),
  }),

  resources(context) {
    const { name, version } = context.deployment;
    const path = join(context.paths.config, 'egress.json');
    const config: RouterConfig = { site: egressSite(context), etcd: infraEtcdAccess(context, 'calico') };
    const program = regentProgram(context.paths.runtime, 'egress-router.ts', [path], lowMemoryFlags);
    const text = serviceFile({ description: `Egress router of ${name}`, program, unit: { After: networkUnits(name) } });
    return {
      files: [{ path, content: JSON.stringify(config) }],
      units: [{ name: unitName(name, 'egress'), text, restartOn: [version, path] }],
    };
  },

  async remove(context) {
    const site = egressSite(context);
    await (await import('../../../adapters/egress/router/router.ts')).removeRouting(site.runDir);
    // During `undeploy`, the infra etcd may have lost its quorum.
    await succeeds(Promise.try(() => deleteCalicoPolicy(createEtcdJsonClient(infraEtcdAccess(context, 'calico'), 1_000), site)));
  },
};
