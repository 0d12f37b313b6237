/** `undeploy`: saves the etcd keys, tears the framework down, and removes the services from every host. */
import { parts } from '../parts.ts';
import { hostPaths } from '../paths.ts';
import { requireNone } from '../plan/problems.ts';
import type { DeploymentRecord } from '../record.ts';
import { inParallel, type Server } from '../server.ts';
import { undeployFleet } from '../undeploy.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import type { Snapshot } from '../../../domain/etcd/snapshots.ts';
import { RelayedApi } from './relayed-api.ts';
import { programArtifacts } from './artifacts.ts';
import type { ClusterFile } from './cluster-file.ts';
import { withServers } from './connect.ts';
import { forgetDeployment } from '../access/cache.ts';
import { saveKeys } from '../../../operations/etcd-operations.ts';
import { exitOnInterrupt } from '../../../util/interrupted.ts';
import { phasesOf, warn, type Output } from '../../../util/output.ts';

const tearDownMs = 60_000;

interface Request {
  readonly purge: boolean;
  readonly force: boolean;
  readonly approve: (hosts: readonly string[]) => Promise<boolean>;
}

export interface Undeployed {
  readonly name: string;
  /** `false` if the hosts had no such cluster. */
  readonly removed: boolean;
  readonly hosts: readonly string[];
  /** The folders that keep the data on every host. */
  readonly kept: readonly string[];
  readonly snapshot: Snapshot | null;
  /** The Debian packages that `deploy` installed, and that stay. */
  readonly packages: readonly string[];
}

/** Removes a deployment from its hosts. Resolves to `null` if the removal is not approved. */
export function removeDeployment(file: ClusterFile, { purge, force, approve }: Request, output: Output): Promise<Undeployed | null> {
  const { name } = file.settings;
  return withServers(file, async (survey) => {
    const fleet = await survey();
    const reached = [...fleet.listed, ...fleet.unlisted];
    if (reached.length === 0) requireNone(fleet.failures);
    if (!force) requireNone(fleet.failures.map(({ message, fix }) => ({ message, fix: `${fix} To skip it, add --force.` })));
    for (const { message } of fleet.failures) warn(output, `skipping ${message}`);
    const hosts = reached.map(({ server }) => server.label);
    if (!(await approve(hosts))) return null;

    exitOnInterrupt(output.err, 'Repeat the command to resume.');
    let snapshot = null as Snapshot | null;
    await undeployFleet(fleet, {
      parts,
      program: programArtifacts(),
      withData: purge,
      phase: phasesOf(output),
      saveKeys: async (servers) => (snapshot = await saveFinalKeys({ record: fleet.record, servers, force, output })) !== null,
      tearDown: (servers) => tearDownCluster({ record: fleet.record, servers, force, output }),
    });

    if (fleet.record !== null) forgetDeployment(name, fleet.record.deployment.id);
    const kept = purge || fleet.record === null ? [] : [hostPaths(name).data];
    const packages = [...new Set(reached.flatMap(({ facts }) => facts.addedPackages))].sort();
    return { name, removed: fleet.record !== null, hosts, kept, snapshot, packages };
  });
}

interface Stop {
  readonly record: DeploymentRecord | null;
  readonly servers: readonly Server[];
  readonly force: boolean;
  /** How the operator forces it. */
  readonly override?: string;
  readonly output: Output;
}

/** @throws {RegentError} `REGENT_KEYS_NOT_SAVED`, unless it is forced */
export function saveFinalKeys(stop: Stop): Promise<Snapshot | null> {
  return finalSnapshot(stop).catch((cause: unknown) => {
    const problem = `cannot save all etcd keys of ${stop.record?.deployment.name}: ${errorMessageOf(cause)}`;
    const next = `Nothing was stopped. Fix the cause, or ${stop.override ?? 'add --force'} and risk the changes since the newest snapshot.`;
    if (!stop.force) throw new RegentError('REGENT_KEYS_NOT_SAVED', problem, { next });
    warn(stop.output, `${problem}. The next deploy recovers them from the members' logs, if it can.`);
    return null;
  });
}

/** @throws {RegentError} `REGENT_FRAMEWORK_LEFT` if containers may remain, unless it is forced */
export function tearDownCluster(stop: Stop): Promise<void> {
  return tearDown(stop).catch((cause: unknown) => {
    const problem = `cannot confirm that Mesos has removed the framework: ${errorMessageOf(cause)}`;
    const override = stop.override ?? 'add --force';
    const next = `Its containers may still run. Repeat the command, or remove the framework in Mesos and ${override}.`;
    // Only an external Mesos can leave containers behind. Regent's own agents stop theirs when they are removed.
    const isExternal = stop.record?.deployment.mesos.kind === 'external';
    if (isExternal && !stop.force) throw new RegentError('REGENT_FRAMEWORK_LEFT', problem, { next });
    if (isExternal || stop.record?.state === 'running') warn(stop.output, problem);
  });
}

/** Takes the final etcd snapshot. A cluster that never finished starting, or is partly removed, has keys to save only if its etcd runs. */
async function finalSnapshot({ record, servers }: Stop): Promise<Snapshot | null> {
  const api = new RelayedApi(servers);
  if (record?.state === 'running') return saveKeys(api, await api.status());
  const status = await new RelayedApi(servers, 0).status().catch(() => null);
  return status?.leader == null ? null : saveKeys(api, status);
}

/** Tears the cluster down. The standbys stop first, because one of them would launch the containers again. */
async function tearDown({ record, servers }: Stop): Promise<void> {
  const active = await new RelayedApi(servers, record?.state === 'running' ? undefined : 0).activeServer();
  await inParallel(
    servers.filter((server) => server !== active),
    (server) => server.call('controlUnit', 'stop', 'daemon'),
  );
  await active.call('tearDown', tearDownMs);
}
