/** Removes a deployment from its hosts. Every step can be interrupted and repeated. */
import { controlHosts, type Secrets } from './deployment.ts';
import type { Part } from './part.ts';
import { lockFleet, type Fleet } from './plan/fleet.ts';
import { installedRecord } from './plan/identify.ts';
import { inParallel, type Artifact, type Server } from './server.ts';
import { transfer } from './steps/supply.ts';

export interface Removal {
  readonly parts: readonly Part[];
  readonly program: readonly Artifact[];
  readonly withData: boolean;
  /** Takes the final etcd snapshot, and resolves to whether there is one. A rejection leaves the cluster running. */
  readonly saveKeys: (servers: readonly Server[]) => Promise<boolean>;
  /** Removes the framework and its containers from Mesos. */
  readonly tearDown: (servers: readonly Server[]) => Promise<void>;
  readonly phase: (title: string, work: () => Promise<unknown>) => Promise<unknown>;
}

export async function undeployFleet(fleet: Fleet, { parts, program, withData, saveKeys, tearDown, phase }: Removal): Promise<void> {
  const { record } = fleet;
  const all = [...fleet.listed, ...fleet.unlisted];
  const installed = all.flatMap((each) => {
    const own = each.facts.isInstalled ? installedRecord(fleet, each) : null;
    return own === null ? [] : { ...each, own };
  });
  const servers = installed.map(({ server }) => server);
  await lockFleet(fleet);
  await inParallel(installed, async ({ server, facts, own }) => {
    for (const artifact of program) if (!facts.artifacts.includes(artifact.path)) await transfer(artifact, server);
    await server.call('open', own, {});
  });

  let withLogs = false;
  if (record !== null && installed.length > 0) {
    if (!withData) await phase('final etcd snapshot', async () => (withLogs = await saveKeys(servers)));
    const members = installed.filter(({ facts }) => record.deployment.hosts.some(({ index }) => index === facts.record?.self));
    const secretsOf = (self: number): Secrets => (controlHosts(record.deployment).some(({ index }) => index === self) ? fleet.secrets : {});
    // The drains and the values of `scale` and `apply` end with the deployment.
    const move = record.move && { step: record.move.step };
    await inParallel(members, ({ server, own }) =>
      server.call('store', { ...record, move, state: 'stopped', serial: record.serial + 1, self: own.self }, secretsOf(own.self)),
    );
    await phase('containers', () => tearDown(servers));
    await phase('services', () => removeParts(servers, parts));
  }
  await phase(withData ? 'programs and data' : 'programs', () => inParallel(all, ({ server }) => server.uninstall({ withData, withLogs })));
}

/** All hosts keep a part until none needs it, so that the share is unmounted while its replicas still run. */
export async function removeParts(servers: readonly Server[], parts: readonly Part[]): Promise<void> {
  await inParallel(servers, (server) => server.call('removeUnknown'));
  for (const { name } of parts.toReversed()) await inParallel(servers, (server) => server.call('remove', name));
}
