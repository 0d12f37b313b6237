/** Turns the surveyed servers and the target into a plan. Changes no host. */
import { RegentError, UsageError } from '../../../domain/errors.ts';
import { imageArtifactPath } from '../artifact-paths.ts';
import type { Deployment, Host, Secrets } from '../deployment.ts';
import type { ShareMove } from '../from-glusterfs/plan.ts';
import type { Part } from '../part.ts';
import type { HostPaths } from '../paths.ts';
import type { HostRecord } from '../record.ts';
import type { Artifact, Server, Surveyed } from '../server.ts';
import { clockProblems, serverProblems } from './checks.ts';
import type { Fleet } from './fleet.ts';
import { identify, installedRecord } from './identify.ts';
import { preflight, type MissingInstallables } from './preflight.ts';
import { requireNone } from './problems.ts';
import { divideSecrets } from './secrets.ts';
import { firstStage, planStages, type Stage } from './stages.ts';
import { requireChangeable, type Target } from './target.ts';

export interface Plan {
  readonly fleet: Fleet;
  readonly target: Target;
  readonly stages: readonly Stage[];
  /** Every reachable host of any stage, by index. */
  readonly servers: ReadonlyMap<number, Surveyed>;
  /** Listed servers with the remains of an earlier membership, which are removed before they join. */
  readonly stale: readonly { readonly server: Server; readonly record: HostRecord }[];
  readonly supplies: readonly MissingInstallables[];
  readonly secrets: Secrets;
  /** What may be sent to a host. */
  readonly secretsFor: (host: Host) => Secrets;
  readonly lastIndex: number;
  /** `null` unless the files are still on GlusterFS. */
  readonly move: ShareMove | null;
}

/** The deployment that a stage applies. The image changes in the last stage, because new hosts must first run what the others run. */
export function deploymentAt({ fleet, target, stages }: Pick<Plan, 'fleet' | 'target' | 'stages'>, stage: Stage): Deployment {
  const { image } =
    (stage !== stages.at(-1) && fleet.record?.state === 'running' ? fleet.record.settled?.deployment : undefined) ?? target.deployment;
  return { ...target.deployment, image, hosts: stage.hosts, departed: stage.departed };
}

/** The first half of the preflight. The other checks need to know all servers. */
export function requireUsableServers(fleet: Fleet): void {
  const problems = [...fleet.failures, ...serverProblems(fleet)];
  if (problems.length > 0) requireNone([...problems, ...clockProblems(fleet.listed)]);
}

/** @throws {RegentError} with every problem that the preflight finds */
export async function makePlan(
  fleet: Fleet,
  target: Target,
  parts: readonly Part[],
  paths: HostPaths,
  move: ShareMove | null,
): Promise<Plan> {
  const { record } = fleet;
  if (record !== null) requireChangeable(record, target);

  const listed = identify(fleet, target.deployment);
  const added = listed.filter(({ isNew }) => isNew);
  const unlisted = new Map(fleet.unlisted.map((each) => [each.facts.record?.self ?? 0, each]));
  const servers = new Map([...unlisted, ...listed.map((each) => [each.host.index, each] as const)]);
  const hosts = listed.map(({ host }) => host);
  const changes =
    record === null ? [firstStage(hosts)] : planStages({ ...record.deployment, joining: record.joining }, hosts, [...unlisted.keys()]);
  if (record?.settled === null && changes.some(({ joining, leaving }) => joining.length + leaving.length > 0))
    throw new UsageError('the hosts cannot change before the first deploy has finished', {
      next: 'Finish it with the earlier hosts, or start again after `./regent undeploy FILE --purge`.',
    });

  const oldTag = (record?.settled ?? target).deployment.image.tag;
  const needsOldImage =
    oldTag !== target.deployment.image.tag && changes.some(({ joining, leaving }) => joining.length + leaving.length > 0);
  const oldImage: Artifact = { path: imageArtifactPath(oldTag), sizeMib: 0, pack: null };
  const keepsOldImage = needsOldImage && record?.state === 'running';
  const stages = keepsOldImage ? [...changes, { hosts: changes.at(-1)?.hosts ?? [], departed: [], joining: [], leaving: [] }] : changes;
  const deployments = stages.map((stage) => deploymentAt({ fleet, target, stages }, stage));
  const artifacts = [...target.artifacts, ...(keepsOldImage ? [oldImage] : [])];
  const supplies = await preflight({ fleet, servers, deployments, program: target.program, artifacts, parts, paths, move });
  const secrets = await completeSecrets(fleet, target, deployments, parts);

  return {
    fleet,
    target,
    stages,
    servers,
    stale: added.flatMap((each) => [installedRecord(fleet, each) ?? []].flat().map((own) => ({ server: each.server, record: own }))),
    supplies,
    secrets,
    secretsFor: divideSecrets(secrets, parts),
    lastIndex: added.at(-1)?.host.index ?? record?.lastIndex ?? 0,
    move,
  };
}

async function completeSecrets(fleet: Fleet, target: Target, deployments: readonly Deployment[], parts: readonly Part[]): Promise<Secrets> {
  if (fleet.record !== null && Object.keys(fleet.secrets).length === 0)
    throw new RegentError('REGENT_RECORD_DAMAGED', "no control host has the cluster's secrets.json", {
      next: 'No host was changed. Put the file back, or restore a backup onto empty servers.',
    });
  let secrets = { ...Object.fromEntries(Object.entries(fleet.secrets).filter(([name]) => !name.startsWith('file/'))), ...target.secrets };
  for (const deployment of deployments)
    for (const part of parts) secrets = { ...(await part.createSecrets?.(deployment, secrets)), ...secrets };
  return secrets;
}
