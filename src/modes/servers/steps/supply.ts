/** Gives every host its packages and artifacts. Nothing here restarts a running service. */
import { hasCode } from '../../../api/errors.ts';
import { MachineError, errorMessageOf } from '../../../domain/errors.ts';
import { cephArtifactPath, imageArtifactPath, imageOnHosts } from '../artifact-paths.ts';
import type { Package } from '../part.ts';
import { deploymentAt } from '../plan/plan.ts';
import { inParallel, inSequence, type Artifact, type Server } from '../server.ts';
import type { Session } from './session.ts';

const buildTools: readonly Package[] = [
  { name: 'mmdebstrap', provides: 'mmdebstrap' },
  { name: 'ca-certificates', provides: 'update-ca-certificates' },
  { name: 'debian-archive-keyring', provides: '/usr/share/keyrings/debian-archive-keyring.gpg' },
  // On Ubuntu, mmdebstrap uses Debian's keyring only if it finds gpg.
  { name: 'gpg', provides: 'gpg' },
  { name: 'python3-venv', provides: '/var/lib/dpkg/info/python3-venv.list' },
];

/**
 * Uploads an artifact to a server.
 * @param holder a server to copy from if the workstation lacks the artifact
 */
export async function transfer(artifact: Artifact, server: Server, holder?: Server): Promise<void> {
  const archive = artifact.pack?.() ?? holder?.download(artifact);
  if (archive === undefined)
    throw new MachineError(`neither this workstation nor any host has ${artifact.path}`, { next: 'Check the paths in the configuration.' });
  await server.upload(artifact, archive);
}

export async function supply(session: Session): Promise<void> {
  const { supplies } = session.plan;
  const { onDetail } = session.environment;
  // Large writes to all disks at once would delay a majority of each etcd, which costs leases and causes elections.
  const onEach = session.record.state === 'running' ? inSequence : inParallel;
  await onEach(supplies, async ({ server, facts, packages, program }) => {
    if (packages.length > 0 || facts.hasUnfinishedPackages) {
      onDetail(`${server.label}: installing ${packages.join(' ')}`);
      await server.installPackages(packages);
    }
    for (const artifact of program) await transfer(artifact, server);
  });
  await checkParts(session);

  const holderOf = ({ path }: Artifact): Server | undefined => supplies.find(({ facts }) => facts.artifacts.includes(path))?.server;
  const unbuilt = session.plan.target.artifacts.filter((artifact) => artifact.pack === null && holderOf(artifact) === undefined);
  const builder = session.plan.fleet.listed[0]?.server;
  const ceph = unbuilt.find(({ path }) => path === cephArtifactPath());
  const others = unbuilt.filter((artifact) => artifact !== ceph);
  const built = new Map(others.length === 0 || builder === undefined ? [] : await build(session, builder, others));
  if (ceph !== undefined && builder !== undefined) built.set(ceph, (await buildCeph(session, builder)) ?? ceph);

  await onEach(supplies, async ({ server, facts, artifacts, engines }) => {
    for (const artifact of artifacts) {
      onDetail(`${server.label}: uploading ${artifact.path}`);
      const result = built.get(artifact);
      if (result === undefined) await transfer(artifact, server, holderOf(artifact));
      else if ((result.pack !== null || server !== builder) && !facts.artifacts.includes(result.path))
        await transfer(result, server, builder);
    }
    if (engines.length > 0) await server.installPackages(engines);
  });
}

/** Runs the checks that the preflight cannot, because they need Regent's program on the host. */
async function checkParts(session: Session): Promise<void> {
  const { plan, record } = session;
  const { parts, paths } = session.environment;
  const deployment = deploymentAt(plan, session.stage(plan.stages.length - 1));
  await inParallel(deployment.hosts, async (host) => {
    for (const { name } of parts.filter((part) => part.check !== undefined && part.runsOn({ deployment, host, paths }))) {
      await session.serverOf(host).call('open', { ...record, deployment, self: host.index }, {});
      await session.serverOf(host).call('runHook', name, 'check');
    }
  });
}

/**
 * Builds the missing artifacts, and maps each to its built form. Also updates the plan, because the image's tag depends on the versions
 * that pip picks.
 */
async function build(session: Session, builder: Server, unbuilt: readonly Artifact[]): Promise<ReadonlyMap<Artifact, Artifact>> {
  const { target } = session.plan;
  const image = unbuilt.find(({ path }) => path === imageArtifactPath(target.deployment.image.tag));
  const what = `building ${image === undefined ? 'etcd' : 'the node image'}, which takes a few minutes`;
  session.environment.onDetail(target.buildHere === undefined ? `${builder.label}: ${what}` : what);
  builder.onProgress = (line) => session.environment.onDetail(`${builder.label}: ${line}`);
  const local = await target.buildHere?.();
  const buildThere = (): Promise<string | null> =>
    builder.call('build', image === undefined ? null : target.packages, process.env['GOPROXY'] ?? null);
  const builtTag = local?.tag ?? (await buildOnHost(builder, 'the node image', buildThere));
  const tag = (image && builtTag) ?? target.deployment.image.tag;

  const resultOf = (artifact: Artifact): Artifact => {
    const path = artifact === image ? imageArtifactPath(tag) : artifact.path;
    return local?.artifacts.find((each) => each.path === path) ?? { ...artifact, path };
  };
  const built = new Map(unbuilt.map((artifact) => [artifact, resultOf(artifact)]));
  const deployment = { ...target.deployment, image: imageOnHosts(session.environment.paths, tag) };
  session.plan = { ...session.plan, target: { ...target, deployment, artifacts: target.artifacts.map((each) => built.get(each) ?? each) } };
  return built;
}

/** Resolves to `undefined` if the builder has built it. */
async function buildCeph({ plan: { target }, environment }: Session, builder: Server): Promise<Artifact | undefined> {
  environment.onDetail(`${target.buildCephHere === undefined ? `${builder.label}: ` : ''}building Ceph from Debian's packages`);
  return (await target.buildCephHere?.()) ?? buildOnHost(builder, 'Ceph', () => builder.call('buildCeph').then(() => undefined));
}

async function buildOnHost<Result>(builder: Server, subject: string, work: () => Promise<Result>): Promise<Result> {
  const missing = await builder.findMissing(buildTools.map(({ provides }) => provides));
  const tools = buildTools.filter(({ provides }) => missing.includes(provides)).map(({ name }) => name);
  try {
    if (tools.length > 0) await builder.installPackages(tools);
    return await work();
  } catch (cause) {
    if (hasCode(cause, 'REGENT_HOST_LOST') || hasCode(cause, 'REGENT_USAGE')) throw cause;
    throw new MachineError(`cannot build ${subject}: ${errorMessageOf(cause)}`, {
      cause,
      next: 'If the servers cannot reach its sources, run `./regent image --config FILE` as root here, then deploy again.',
    });
  }
}
